using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>A repeated request whose coordinator has changed. Single quotes stand for double quotes.</summary>
[Trait("Category", "Long")]
public sealed class TransactionIdTests : IAsyncDisposable
{
    private const string Pay = "{'keyspace':'redis','then':[['INCRBY','paid',10]]}";
    private const string Key = "{'p':{'S':'1'},'s':{'S':'1'}}";

    private static readonly KindSample[] Kinds =
        [.. KindSample.All.Where(static kind => kind.Name is "redis" or "kafka" or "dynamodb")];

    private readonly KindCluster _cluster = new(Kinds, "a") { Shards = 4 };
    private readonly HttpClient _http = new();

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _cluster.DisposeAsync();
    }

    [Fact]
    public async Task An_id_commits_once_although_its_table_topic_or_keyspace_is_created_again()
    {
        await _cluster.CreateAsync();
        using KindConnection tables = _cluster.Connect(Kind("dynamodb"), "a");
        await CreateTableAsync(tables, "orders");
        await CreateTableAsync(tables, "totals");
        await StreamAsync("create", "orders", "--partitions", "1");
        await _cluster.AddAsync("team");
        string put = $"{{'keyspace':'dynamodb','then':[['put',{{'TableName':'orders','Item':{Key}}}]]}},{Pay}";
        const string Produce = $"{{'keyspace':'kafka','then':[['produce','orders','k','v']]}},{Pay}";
        const string Lock = $"{{'keyspace':'team','then':[['put','k','v']]}},{Pay}";
        string native = $"{{'ClientRequestToken':'t','TransactItems':[{{'Put':{{'TableName':'orders','Item':{Key}}}}},"
            + $"{{'Update':{{'TableName':'totals','Key':{Key},'UpdateExpression':'ADD n :n',"
            + "'ExpressionAttributeValues':{':n':{'N':'1'}}}}]}";

        // Requests with other coordinators may have the same id.
        foreach (string parts in new[] { put, Produce, Lock }) { Assert.Null((await PostAsync(parts))["error"]); }
        await tables.DemandAsync("TransactWriteItems", native);

        // A new table or topic can have its key in the same shard by chance.
        for (int round = 0; round < 3; round++)
        {
            await tables.DemandAsync("DeleteTable", "{'TableName':'orders'}");
            await CreateTableAsync(tables, "orders");
            await StreamAsync("delete", "orders", "--yes");
            await StreamAsync("create", "orders", "--partitions", $"{round + 2}");
            Assert.True((bool?)(await PostAsync(put))["repeated"]);
            Assert.True((bool?)(await PostAsync(Produce))["repeated"]);
            await tables.DemandAsync("TransactWriteItems", native);
        }

        await Eventually.HoldsAsync(() => _cluster.RunAsync("keyspace delete team --yes"));
        await _cluster.AddAsync("team");
        Assert.Equal("outcome-lost", $"{(await PostAsync(Lock))["error"]?["code"]}");
        JsonNode paid = await PostAsync("{'keyspace':'redis','then':[['GET','paid']]}");
        Assert.Equal("30", $"{paid["parts"]![0]!["results"]![0]}");
        JsonNode total =
            await tables.DemandAsync("GetItem", $"{{'TableName':'totals','Key':{Key},'ConsistentRead':true}}");
        Assert.Equal("1", $"{total["Item"]!["n"]!["N"]}");
    }

    [Fact]
    public async Task An_id_commits_once_although_its_keyspace_is_converted()
    {
        await using var cluster = new KindCluster([Kind("redis")], "a");
        await cluster.CreateAsync();
        const string Tip = "{'keyspace':'other','then':[['INCRBY','tips',1]]}";
        Assert.Null((await PostAsync(Pay, cluster))["error"]);

        // The refused request leaves a claim without an outcome.
        await cluster.RunAsync("keyspace create other --kind redis", "keyspace update other --quota-bytes 1");
        Assert.NotNull((await PostAsync(Tip, cluster))["error"]);
        await cluster.RunAsync("keyspace update redis --shards 2", "keyspace update other --shards 2 --quota-bytes 0");

        Assert.True((bool?)(await PostAsync(Pay, cluster))["repeated"]);
        foreach (bool? isRepeated in new bool?[] { null, true })
        {
            JsonNode answer = await PostAsync(Tip, cluster);
            Assert.Equal((null, isRepeated), (answer["error"]?.ToJsonString(), (bool?)answer["repeated"]));
        }
    }

    [Fact]
    public async Task A_request_appends_to_every_shard_once_with_an_offset_and_a_deep_item()
    {
        await _cluster.CreateAsync();
        using KindConnection tables = _cluster.Connect(Kind("dynamodb"), "a");
        await CreateTableAsync(tables, "orders");
        await StreamAsync("create", "orders", "--partitions", "7");
        string deep = Enumerable.Range(0, 31).Aggregate("{'S':'x'}", static (inner, _) => $"{{'M':{{'m':{inner}}}}}");
        IEnumerable<string> records = Enumerable.Range(0, 7).Select(static number => $"'partition':{number}")
            .Concat(["'partitioner':'murmur2'", "'partitioner':'crc32'"])
            .Select(static option => $"['produce','orders','foobar','v',{{{option}}}]");
        string parts = $"{{'keyspace':'kafka','then':[{string.Join(',', records)},['commit','g','orders',0,1]]}},"
            + $"{{'keyspace':'dynamodb','then':[['put',{{'TableName':'orders','Item':{Key[..^1]},'d':{deep}}}}}]]}}";
        foreach (bool? isRepeated in new bool?[] { null, true })
        {
            JsonNode answer = await PostAsync(parts);
            Assert.Equal((null, isRepeated), (answer["error"]?.ToJsonString(), (bool?)answer["repeated"]));
            Assert.Equal(
                "0:0 1:0 2:0 3:0 4:0 5:0 6:0 0:1 6:1 :",
                string.Join(' ', answer["parts"]![0]!["results"]!.AsArray()
                    .Select(static one => $"{one?["partition"]}:{one?["offset"]}")));
        }

        JsonNode refusal = await PostAsync(
            $"{{'keyspace':'dynamodb','then':[['delete',{{'TableName':'orders','Key':{Key},'ReturnValues':''}}]]}}");
        Assert.Contains("Add a \"get\"", $"{refusal["error"]!["message"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restore_of_an_etcd_keyspace_keeps_the_ids_of_the_transactions_that_it_keeps()
    {
        await using var lost = new KindCluster([], "a");
        await Task.WhenAll(lost.CreateAsync(), _cluster.StartAsync(["a"], hasKindPorts: false));
        foreach (string keyspace in (string[])["newest", "earlier"])
        {
            await lost.AddAsync(keyspace);
            await lost.RunAsync($"role add reader --keyspace {keyspace}"); // Users and roles replace other rows.
            Assert.Null((await PostAsync(PutIn(keyspace), lost))["error"]);
            await lost.RunAsync($"snapshot save {lost.PathOf(keyspace)} --keyspace {keyspace}");
        }

        await _cluster.RunAsync(
            $"restore {lost.PathOf("newest")} --keyspace newest",
            $"restore {lost.PathOf("earlier")} --keyspace earlier --revision 1");
        Assert.True((bool?)(await PostAsync(PutIn("newest")))["repeated"]);
        JsonNode again = await PostAsync(PutIn("earlier"));
        Assert.True((bool?)again["committed"]);
        Assert.Null(again["repeated"]);

        static string PutIn(string keyspace) => $"{{'keyspace':'{keyspace}','then':[['put','k','v']]}}";
    }

    private static KindSample Kind(string name) => Kinds.Single(kind => kind.Name == name);

    private static Task CreateTableAsync(KindConnection tables, string name) => Eventually.HoldsAsync(
        () => tables.DemandAsync("CreateTable", $"{{'TableName':'{name}',{DynamoDbSample.Schema}}}"));

    private async Task StreamAsync(params string[] words)
    {
        using var output = new StringWriter();
        string[] line = ["stream", .. words, "--endpoints", _cluster.UrlOf(Kind("kafka"), "a"), "--timeout", "120"];
        Assert.True(await CommandLine.RunAsync(line, output, output) == 0, output.ToString());
    }

    // It repeats the request while the answer asks for that.
    private async Task<JsonNode> PostAsync(string parts, KindCluster? cluster = null)
    {
        var url = new Uri($"{(cluster ?? _cluster).ClientUrl("a")}/v1/transactions");
        string text = "";
        await Eventually.TrueAsync(
            async () =>
            {
                using var body = new StringContent($"{{'id':'order-1','parts':[{parts}]}}".Replace('\'', '"'));
                using HttpResponseMessage response = await _http.PostAsync(url, body);
                text = await response.Content.ReadAsStringAsync();
                return (int)response.StatusCode is not (429 or 503);
            },
            "an outcome", () => text);
        return JsonNode.Parse(text)!;
    }
}
