using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Quorate.Client;
using Shop.Common;

namespace Shop.Orders;

/// <summary>The orders, with a global secondary index for each user's history.</summary>
internal sealed class OrderTable(IAmazonDynamoDB client) : JsonTable<Order>(client, "orders")
{
    private const string ByUser = "by-user";
    private const int PageSize = 8;

    public Task<Order[]> GetLatestAsync(string user) => QueryAsync(new(Name)
    {
        IndexName = ByUser,
        KeyConditionExpression = "#user = :user",
        ExpressionAttributeNames = new() { ["#user"] = "user" },
        ExpressionAttributeValues = new() { [":user"] = new(user) },
        ScanIndexForward = false,
        Limit = PageSize,
    });

    /// <summary>Confirms an order in a transaction, which commits only if the order is still pending.</summary>
    public void Confirm(QuorateTransaction transaction, Order order)
    {
        Dictionary<string, DynamoDbValue> key = new() { ["id"] = order.Id };
        transaction.Tables().Require(
            Name, key, "#status = :status", new() { [":status"] = nameof(OrderStatus.Pending) },
            new() { ["#status"] = "status" });
        transaction.Tables().Update(
            Name, key, "SET #status = :status, country = :country, #total = :total",
            new()
            {
                [":status"] = nameof(OrderStatus.Confirmed),
                [":country"] = order.Country!,
                [":total"] = order.Total!.Value,
            },
            new() { ["#status"] = "status", ["#total"] = "total" });
    }

    protected override CreateTableRequest Definition()
    {
        CreateTableRequest table = base.Definition();
        table.AttributeDefinitions.Add(new("user", ScalarAttributeType.S));
        table.AttributeDefinitions.Add(new("placedAt", ScalarAttributeType.N));
        table.GlobalSecondaryIndexes =
        [
            new()
            {
                IndexName = ByUser,
                KeySchema = [new("user", KeyType.HASH), new("placedAt", KeyType.RANGE)],
                Projection = new() { ProjectionType = ProjectionType.ALL },
            },
        ];
        return table;
    }
}
