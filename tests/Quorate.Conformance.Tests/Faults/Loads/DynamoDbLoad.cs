using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Item = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Items as lists, with single calls and with transactions.</summary>
/// <remarks>The SDK's retry must apply an update once, so the history has one operation for each call.</remarks>
internal sealed class DynamoDbLoad : AwsLoad<AmazonDynamoDBClient>
{
    public const string Table = "lists";
    public const string Append = "SET elements = list_append(if_not_exists(elements, :none), :one)";

    private readonly Recorder _lists;
    private readonly RotatingKeys _keys;

    public DynamoDbLoad(LoadScene scene)
        : base(scene, "DynamoDB") => (_lists, _keys) = (NewHistory("dynamodb", "append"), new(scene, "list", 4));

    protected override IEnumerable<Step> Preparations => [CreateTableAsync];

    protected override Step[] Probes =>
    [
        (tables, random, stop) => AppendAsync(tables, random, maxItems: 1, stop),
        (tables, random, stop) => AppendAsync(tables, random, maxItems: 4, stop),
        (tables, random, stop) => ReadAsync(tables, ListStep.Draw(Scene, _keys, random, 4, writes: false), stop),
    ];

    protected override IEnumerable<Step> FinalReads =>
        _keys.Used.Select<string, Step>(key => (tables, _, stop) => ReadAsync(tables, [new(key)], stop));

    public static Item KeyOf(string list) => new() { ["id"] = new(list) };

    /// <summary>Returns the values for <see cref="Append"/>.</summary>
    public static Item ValuesOf(ListStep step) =>
        new() { [":none"] = new() { L = [], IsLSet = true }, [":one"] = new() { L = [new(step.Text)] } };

    public static string[] ElementsOf(Item? item) =>
        [.. item?.GetValueOrDefault("elements")?.L.Select(static element => element.S) ?? []];

    protected override AmazonDynamoDBClient NewClient(int[] members) =>
        new(Credentials, Addressed(new AmazonDynamoDBConfig(), ServedProtocol.DynamoDb, members));

    private static async Task CreateTableAsync(AmazonDynamoDBClient tables, Random random, CancellationToken stop)
    {
        if ((await tables.ListTablesAsync(stop)).TableNames?.Contains(Table) == true) { return; }
        var request = new CreateTableRequest(Table, [new("id", KeyType.HASH)])
        {
            AttributeDefinitions = [new("id", ScalarAttributeType.S)],
            BillingMode = BillingMode.PAY_PER_REQUEST,
        };
        await tables.CreateTableAsync(request, stop);
    }

    private async Task AppendAsync(AmazonDynamoDBClient tables, Random random, int maxItems, CancellationToken stop)
    {
        ListStep[] steps =
        [
            .. ListStep.Draw(Scene, _keys, random, maxItems, writes: false)
                .Select(step => step with { Value = Scene.NewValue() }),
        ];
        AwsAttempts.Begin();
        Call call = Begin(_lists, new("txn", null, ListStep.ToJson(steps)));
        if (steps is [ListStep only]) { await SendAsync(() => tables.UpdateItemAsync(Single(only), stop), call); }
        else { await SendAsync(() => tables.TransactWriteItemsAsync(Several(), stop), call); }
        call.Succeed();

        UpdateItemRequest Single(ListStep step) => new()
        {
            TableName = Table,
            Key = KeyOf(Scene.Routed(step.Key)),
            UpdateExpression = Append,
            ExpressionAttributeValues = ValuesOf(step),
        };

        TransactWriteItemsRequest Several() => new()
        {
            TransactItems =
            [
                .. steps.Select(Single).Select(static update => new TransactWriteItem
                {
                    Update = new()
                    {
                        TableName = Table,
                        Key = update.Key,
                        UpdateExpression = Append,
                        ExpressionAttributeValues = update.ExpressionAttributeValues,
                    },
                }),
            ],
        };
    }

    private async Task ReadAsync(AmazonDynamoDBClient tables, ListStep[] steps, CancellationToken stop)
    {
        Call call = Begin(_lists, new("txn", null, ListStep.ToJson(steps)));
        if (steps is [ListStep only])
        {
            GetItemResponse response = await SendAsync(() => tables.GetItemAsync(Table, KeyOf(only.Key), stop), call);
            only.Found = ElementsOf(response.Item);
        }
        else
        {
            List<TransactGetItem> gets = [.. steps.Select(
                static step => new TransactGetItem { Get = new() { TableName = Table, Key = KeyOf(step.Key) } })];
            TransactGetItemsResponse response =
                await SendAsync(() => tables.TransactGetItemsAsync(new() { TransactItems = gets }, stop), call);
            for (int at = 0; at < steps.Length; at++) { steps[at].Found = ElementsOf(response.Responses[at]?.Item); }
        }

        call.Succeed(ListStep.ToJson(steps));
    }
}
