// The messages between the services. Amounts of money are in cents.
namespace Shop;

internal sealed record User(string Id, string Name, string Country);

internal sealed record Product(string Id, string Name, long Price);

internal sealed record Line(string Product, int Quantity)
{
    public const int MaxQuantity = 100;
    public const int MaxLines = 20;
}

internal sealed record Quote(long Total);

internal sealed record Charge(string User, long Amount);

/// <summary>The message that carries a confirmed order through the queues of its last two steps.</summary>
internal sealed record Parcel(string Order, string Country, Line[] Lines)
{
    public const string PackQueue = "orders.pack";
    public const string DispatchQueue = "orders.dispatch";
}

internal enum OrderStatus
{
    Pending,
    Confirmed,
    Cancelled,
}

/// <summary>The event that reports an order's outcome. It is delivered at least once.</summary>
internal sealed record OrderEnded(string Order, string User, OrderStatus Status, string? Reason)
{
    public const string Topic = "order-events";
}
