using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.DocumentModel;
using Amazon.DynamoDBv2.Model;
using Item = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;

namespace Shop.Common;

/// <summary>A DynamoDB table of records. Their property <c>Id</c> is the partition key.</summary>
internal class JsonTable<T>(IAmazonDynamoDB client, string name)
    where T : class
{
    public string Name => name;

    public async Task CreateAsync()
    {
        try
        {
            await client.CreateTableAsync(Definition());
        }
        catch (ResourceInUseException)
        {
            // Another instance has created it.
        }
    }

    public async Task<T?> FindAsync(string id)
    {
        GetItemResponse found = await client.GetItemAsync(name, new Item { ["id"] = new(id) }, consistentRead: true);
        return found.Item is { Count: > 0 } item ? FromItem(item) : null;
    }

    /// <summary>Reads the whole table, which must be small.</summary>
    public async Task<T[]> ScanAsync() => await client.Paginators.Scan(new ScanRequest(name)).Responses
        .SelectMany(static page => page.Items ?? [])
        .OrderBy(static item => item["id"].S, StringComparer.Ordinal)
        .Select(FromItem)
        .ToArrayAsync();

    public Task PutAsync(T record) => client.PutItemAsync(name, ToItem(record));

    /// <summary>Writes a record unless its id exists.</summary>
    public async Task<bool> TryAddAsync(T record)
    {
        try
        {
            await client.PutItemAsync(new(name, ToItem(record)) { ConditionExpression = "attribute_not_exists(id)" });
            return true;
        }
        catch (ConditionalCheckFailedException)
        {
            return false;
        }
    }

    /// <summary>Returns a conditional write for a transaction.</summary>
    public TransactWriteItem PutIf(T record, string condition, Item? values = null) => new()
    {
        Put = new()
        {
            TableName = name,
            Item = ToItem(record),
            ConditionExpression = condition,
            ExpressionAttributeValues = values,
        },
    };

    protected virtual CreateTableRequest Definition() => new()
    {
        TableName = name,
        BillingMode = BillingMode.PAY_PER_REQUEST,
        KeySchema = [new("id", KeyType.HASH)],
        AttributeDefinitions = [new("id", ScalarAttributeType.S)],
    };

    protected async Task<T[]> QueryAsync(QueryRequest query) =>
        [.. ((await client.QueryAsync(query)).Items ?? []).Select(FromItem)];

    private static Item ToItem(T record) => Document.FromJson(Json.Write(record)).ToAttributeMap();

    private static T FromItem(Item item) => Json.Read<T>(Document.FromAttributeMap(item).ToJson());
}
