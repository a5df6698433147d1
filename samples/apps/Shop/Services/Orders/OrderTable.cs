using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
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
