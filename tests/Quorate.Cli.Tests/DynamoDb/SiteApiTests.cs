using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>What clients of an available keyspace see, on three whole servers.</summary>
public sealed class SiteApiTests : IAsyncDisposable
{
    private static readonly DynamoDbSample Kind = new();
    private static readonly (string, string) WriteOne = ("quorate-write", "1");
    private static readonly (string, string) ReadAll = ("quorate-read", "all");

    private readonly KindCluster _cluster = new([Kind], "a", "b", "c");

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Category", "Long")]
    public async Task Every_call_works_and_an_absent_site_shows_in_errors_and_metrics()
    {
        await _cluster.StartAsync(["a", "b", "c"]);
        await Eventually.HoldsAsync(() =>
            _cluster.RunAsync("keyspace create dynamodb --kind dynamodb --sites 3 --write 3"));
        using KindConnection a = _cluster.Connect(Kind, "a");
        await a.DemandAsync(
            "CreateTable",
            $"{{'TableName':'list',{DynamoDbSample.Schema},'Tags':[{{'Key':'quorate:counters','Value':'n'}}]}}");
        await UsesBatchesTransactionsAndPagesAsync(a);
        await RefusesAsync(a);
        await ExpiresItemsAsync(a);
        await CarriesLargeItemsInPiecesAsync(a);

        await _cluster.StopAsync("c");
        Assert.Equal("ThrottlingException", (await a.AskAsync("PutItem", Put("refused"))).Code);
        Assert.Null((await a.DemandAsync("GetItem", On("refused")))["Item"]);
        Assert.Equal("ThrottlingException", (await a.AskAsync("GetItem", On("open"), ReadAll)).Code);
        await a.DemandAsync("DeleteItem", On("1"), WriteOne);
        await Eventually.HoldsAsync(async () =>
        {
            string metrics = await _cluster.MetricsAsync("a");
            Assert.All(
                ["lag_seconds", "lag_changes", "tombstones", "serving"],
                name => Assert.Matches($"quorate_dynamodb_site_{name}{{keyspace=\"dynamodb\",.*}} [1-9]", metrics));
        });

        // The site of c writes the deleted item without having heard of the others.
        await Task.WhenAll(_cluster.StopAsync("a"), _cluster.StopAsync("b"));
        Task starting = _cluster.StartAsync(["c"]);
        await Eventually.HoldsAsync(async () =>
        {
            using KindConnection c = _cluster.Connect(Kind, "c");
            Assert.Null(await Record.ExceptionAsync(() => c.DemandAsync("PutItem", Put("1"), WriteOne)));
        });
        await RefusesAloneAsync();
        await Task.WhenAll(starting, _cluster.StartAsync(["a", "b"]));
        await Eventually.HoldsAsync(async () => Assert.Matches(
            "quorate_dynamodb_site_conflicts_total{.*} [1-9]",
            await _cluster.MetricsAsync("a") + await _cluster.MetricsAsync("b")));
    }

    private static string Key(string sort) => $"'p':{{'S':'p'}},'s':{{'S':'{sort}'}}";

    private static string On(string sort, string more = "") => $"{{'TableName':'list','Key':{{{Key(sort)}}}{more}}}";

    private static string Put(string sort, string more = "") => $"{{'TableName':'list','Item':{{{Key(sort)}{more}}}}}";

    private static string Change(string expression) =>
        On("1", $",'UpdateExpression':'{expression}','ExpressionAttributeValues':{{':x':{{'N':'5'}}}}");

    private static async Task UsesBatchesTransactionsAndPagesAsync(KindConnection a)
    {
        IEnumerable<string> puts = Enumerable.Range(1, 6).Select(i => $"{{'PutRequest':{{'Item':{{{Key($"{i}")}}}}}}}");
        await a.DemandAsync("BatchWriteItem", $"{{'RequestItems':{{'list':[{string.Join(',', puts)}]}}}}");
        await a.DemandAsync(
            "TransactWriteItems",
            $"{{'ClientRequestToken':'t','TransactItems':[{{'Delete':{On("5")}}},{{'Update':{Change("ADD n :x")}}}]}}");
        JsonNode read = await a.DemandAsync("TransactGetItems", $"{{'TransactItems':[{{'Get':{On("1")}}}]}}");
        Assert.Equal("5", (string?)read["Responses"]![0]!["Item"]!["n"]!["N"]);
        read = await a.DemandAsync(
            "BatchGetItem", $"{{'RequestItems':{{'list':{{'Keys':[{{{Key("5")}}},{{{Key("6")}}}]}}}}}}", ReadAll);
        Assert.Equal("6", SortKeys(read["Responses"]!["list"]));
        read = await a.DemandAsync(
            "Query", $"{{{DynamoDbSample.Partition},'ScanIndexForward':false,'Limit':3}}", ReadAll);
        Assert.Equal("643", SortKeys(read["Items"]));
        string start = read["LastEvaluatedKey"]!.ToJsonString();
        read = await a.DemandAsync("Scan", $"{{'TableName':'list','ExclusiveStartKey':{start}}}", ReadAll);
        Assert.Equal("46", SortKeys(read["Items"]));

        static string SortKeys(JsonNode? items) => string.Concat(items!.AsArray().Select(item => item!["s"]!["S"]));
    }

    private async Task RefusesAloneAsync()
    {
        using KindConnection c = _cluster.Connect(Kind, "c");
        (string, string) majority = ("quorate-write", "majority");
        string fails = On("1", ",'ConditionExpression':'attribute_not_exists(p)'");
        RawTableResponse[] responses =
        [
            await c.AskAsync("UpdateItem", Change("SET viewed = :x"), majority),
            await c.AskAsync("DeleteItem", fails, majority),
            await c.AskAsync("TransactGetItems", $"{{'TransactItems':[{{'Get':{On("1")}}}]}}", majority),
        ];
        Assert.All(responses, static response => Assert.Equal("ThrottlingException", response.Code));
        Assert.Null((await c.DemandAsync("GetItem", On("1")))["Item"]!["viewed"]);

        string create = $"{{'TableName':'list',{DynamoDbSample.Schema}}}";
        Assert.Equal("ResourceInUseException", (await c.AskAsync("CreateTable", create)).Code);

        using var output = new StringWriter();
        string[] list = ["site", "list", "--endpoints", _cluster.ClientUrl("c"), "--timeout", "1"];
        Assert.NotEqual(0, await CommandLine.RunAsync(list, output, output));
        Assert.Contains("the member has no leader", output.ToString(), StringComparison.Ordinal);
    }

    private static async Task RefusesAsync(KindConnection a)
    {
        const string Conflicts = "'TableName':'quorate.conflicts'";
        const string Record = "{'table':{'S':'list'},'id':{'S':'1'}}";
        await a.DemandAsync("DescribeTable", $"{{{Conflicts}}}");
        await a.DemandAsync("GetItem", $"{{{Conflicts},'Key':{Record}}}");
        await RefusedAsync("read-only", "PutItem", $"{{{Conflicts},'Item':{Record}}}");
        await RefusedAsync("read-only", "CreateTable", $"{{{Conflicts},{DynamoDbSample.Schema}}}");
        await RefusedAsync("from 1 to 3", "PutItem", Put("x"), ("quorate-write", "4"));
        await RefusedAsync("from 1 to 3", "GetItem", On("x"), ("quorate-read", "0"));
        await RefusedAsync("64-bit integer", "PutItem", Put("x", ",'n':{'N':'1.5'}"));
        await RefusedAsync("Change it with ADD", "UpdateItem", Change("SET n = :x"));

        async Task RefusedAsync(string words, string operation, string json, params (string, string)[] headers)
        {
            RawTableResponse response = await a.AskUntilServedAsync(operation, json, headers);
            Assert.Contains(words, (string?)response.Json["message"], StringComparison.Ordinal);
        }
    }

    private static async Task CarriesLargeItemsInPiecesAsync(KindConnection a)
    {
        string value = new('x', 390_000);
        string[] keys = [.. Enumerable.Range(0, 7).Select(static i => Key($"large{i}"))];
        IEnumerable<string> puts = keys.Select(key => $"{{'PutRequest':{{'Item':{{{key},'v':{{'S':'{value}'}}}}}}}}");
        await a.DemandAsync("BatchWriteItem", $"{{'RequestItems':{{'list':[{string.Join(',', puts)}]}}}}");
        foreach ((string, string) quorum in new[] { ("quorate-read", "1"), ReadAll })
        {
            JsonNode one = await a.DemandAsync("GetItem", On("large6"), quorum);
            JsonNode all = await a.DemandAsync(
                "BatchGetItem", $"{{'RequestItems':{{'list':{{'Keys':[{{{string.Join("},{", keys)}}}]}}}}}}", quorum);
            Assert.Equal(
                Enumerable.Repeat(value, 1 + keys.Length),
                all["Responses"]!["list"]!.AsArray().Append(one["Item"]).Select(item => $"{item!["v"]!["S"]}"));
        }
    }

    private static async Task ExpiresItemsAsync(KindConnection a)
    {
        await a.DemandAsync("PutItem", Put("old", $",'t':{{'N':'{DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 60}'}}"));
        await a.DemandAsync(
            "UpdateTimeToLive", "{'TableName':'list','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}}");
        await Eventually.HoldsAsync(async () =>
            Assert.Null((await a.DemandAsync("GetItem", On("old"), ReadAll))["Item"]));
    }
}
