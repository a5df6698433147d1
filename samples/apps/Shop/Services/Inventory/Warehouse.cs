using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Shop.Common;

namespace Shop.Inventory;

internal sealed record Stock(string Id, int Available, int Packed = 0);

/// <summary>The stock that an idempotency key holds. A released reservation has no lines.</summary>
internal sealed record Reservation(string Id, Line[] Held);

/// <summary>Changes the stock and the reservation in one DynamoDB transaction, so each change happens once.</summary>
internal sealed class Warehouse(IAmazonDynamoDB client)
{
    public const string StockTable = "inventory";

    private readonly JsonTable<Stock> _stock = new(client, StockTable);
    private readonly JsonTable<Reservation> _reservations = new(client, "inventory-reservations");

    public async Task CreateAsync(Stock[] initial)
    {
        await _stock.CreateAsync();
        await _reservations.CreateAsync();
        await Task.WhenAll(initial.Select(_stock.TryAddAsync));
    }

    public Task<Stock[]> GetStockAsync() => _stock.ScanAsync();

    /// <summary>Reserves all lines or none.</summary>
    /// <returns>Null if the lines are reserved, or the reason why they are not.</returns>
    public async Task<string?> ReserveAsync(string key, Line[] lines)
    {
        int? failed = await TransactAsync(
        [
            _reservations.PutIf(new(key, lines), "attribute_not_exists(id)"),
            .. lines.Select(line => Take(line.Product, line.Quantity)),
        ]);
        return failed switch
        {
            null => null,
            0 => (await _reservations.FindAsync(key))!.Held is [] ? "The reservation was released." : null,
            int index => $"There is not enough stock of '{lines[index - 1].Product}'.",
        };
    }

    /// <summary>Returns the reserved stock. If the reservation has not arrived yet, this prevents it.</summary>
    public async Task ReleaseAsync(string key)
    {
        var released = new Reservation(key, []);
        if (await _reservations.TryAddAsync(released)) { return; }

        Reservation reservation = (await _reservations.FindAsync(key))!;
        await TransactAsync(
        [
            _reservations.PutIf(released, "size(held) > :zero", new() { [":zero"] = new() { N = "0" } }),
            .. reservation.Held.Select(line => Take(line.Product, -line.Quantity)),
        ]);
    }

    private TransactWriteItem Take(string product, int quantity) => new()
    {
        Update = new()
        {
            TableName = _stock.Name,
            Key = new() { ["id"] = new(product) },
            UpdateExpression = "SET available = available - :quantity",
            ConditionExpression = "available >= :quantity",
            ExpressionAttributeValues = new() { [":quantity"] = new() { N = $"{quantity}" } },
        },
    };

    // Returns the index of the first write whose condition failed, or null if the transaction committed.
    private async Task<int?> TransactAsync(List<TransactWriteItem> writes)
    {
        try
        {
            await client.TransactWriteItemsAsync(new() { TransactItems = writes });
            return null;
        }
        catch (TransactionCanceledException e)
        {
            int index = e.CancellationReasons.FindIndex(static reason => reason.Code != "None");
            if (index < 0 || e.CancellationReasons[index].Code != "ConditionalCheckFailed") { throw; }
            return index;
        }
    }
}
