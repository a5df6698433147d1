namespace Shop.Orders;

/// <summary>A row of the orders table, and the state of its saga. <c>PlacedAt</c> is in Unix milliseconds.</summary>
internal sealed record Order(string Id, string User, Line[] Lines, long PlacedAt, string? TraceId)
{
    public OrderStatus Status { get; init; }

    public string? Country { get; init; }

    public long? Total { get; init; }

    /// <summary>The number of the parcel, once the confirmed order has been dispatched.</summary>
    public string? Tracking { get; init; }

    /// <summary>Why the order was cancelled, or what a pending order is waiting for.</summary>
    public string? Reason { get; init; }
}
