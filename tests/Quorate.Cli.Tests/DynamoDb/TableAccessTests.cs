using System.Text;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.DynamoDb.Door.Api;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>Access keys, signatures and the rights on tables, on whole servers.</summary>
public sealed class TableAccessTests
{
    private const string There = " --keyspace dynamodb";
    private const string AsRoot = There + " --user root:secret";
    private const string Table = "'TableName':'list'";
    private const string Key = Table + ",'Key':{'p':{'S':'a'},'s':{'S':'b'}}";
    private const string Item = "'Item':{'p':{'S':'a'},'s':{'S':'b'}}";
    private const string Unrecognized = "UnrecognizedClientException";

    private readonly DynamoDbSample _kind = new();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_request_needs_a_fresh_signature_of_a_valid_key_over_its_body_and_its_operation()
    {
        await using var cluster = new KindCluster([_kind], "a");
        string audit = cluster.PathOf("audit.jsonl");
        cluster.Settings = [(SettingKeys.AuditLog, audit), (SettingKeys.HostWhitelist, "127.0.0.1")];
        await cluster.CreateAsync();
        using KindConnection client = await ProtectAsync(cluster);
        UserLogin key = client.User!;
        string signed = Encoding.UTF8.GetString(RawDynamoDb.Request("GetItem", RawDynamoDb.Bytes($"{{{Key}}}"), key));
        (string Old, string New, string Expected)[] changes =
        [
            ("\"b\"", "\"c\"", "InvalidSignature"), (".GetItem", ".DeleteItem", "InvalidSignature"),
            (";x-amz-target", "", "IncompleteSignature"), ("/dynamodb/", "/s3/", "IncompleteSignature"),
            (key.Name, "unknown", Unrecognized), ("127.0.0.1", "localhost", "MisdirectedRequest"),
        ];
        foreach ((string old, string changed, string expected) in changes)
        {
            await client.SendAsync(Encoding.UTF8.GetBytes(signed.Replace(old, changed, StringComparison.Ordinal)));
            Assert.Contains(expected, (await client.ReceiveAsync()).Text, StringComparison.Ordinal);
        }

        Assert.Equal("InvalidSignatureException", await CodeAsync(client, ("x-amz-date", "20200101T000000Z")));
        Assert.Equal("", await CodeAsync(client));

        // Only the console may send a password, and a large body is not read for an unknown client.
        using KindConnection other = cluster.Connect(_kind, "a");
        string password = "Basic " + Convert.ToBase64String("root:secret"u8);
        Assert.Equal("IncompleteSignatureException", await CodeAsync(other, ("authorization", password)));
        await other.SendAsync(RawDynamoDb.Request("PutItem", new byte[1_000_000])[..1000]);
        Assert.Equal(400, (await other.ReceiveAsync()).Status);

        Assert.Contains(key.Name, await cluster.RunAsync("dynamodb key list" + AsRoot), StringComparison.Ordinal);
        await cluster.RunAsync($"dynamodb key delete {key.Name}{AsRoot}");
        Assert.Equal(Unrecognized, await CodeAsync(client));
        await Eventually.TrueAsync(() => File.ReadAllText(audit).Contains("key-delete", StringComparison.Ordinal));
        Assert.Contains("InvalidSignatureException", await File.ReadAllTextAsync(audit), StringComparison.Ordinal);
        Assert.DoesNotContain(key.Password, await File.ReadAllTextAsync(audit), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Every_operation_checks_the_rights_on_its_table()
    {
        await using var cluster = new KindCluster([_kind], "a");
        await cluster.CreateAsync();
        using KindConnection client = await ProtectAsync(cluster);
        (string Operation, string Needs, string Fields)[] requests = await RequestsAsync(client);
        Assert.Equal(
            [
                "DescribeEndpoints", "DescribeLimits", "ListBackups", "ListContributorInsights", "ListExports",
                "ListGlobalTables", "ListImports", "ListStreams", "ListTables",
            ],
            TableOperations.All.Select(static one => one.Name).Except(requests.Select(one => one.Operation)).Order());
        await cluster.RunAsync("user add app:a" + AsRoot, "role add app" + AsRoot, "user grant-role app app" + AsRoot);
        client.User = await CreateKeyAsync(cluster, "app");
        foreach (string grant in (string[])["readwrite other", "read list", "write list"])
        {
            await cluster.RunAsync($"role grant-permission app {grant}{AsRoot}");
            string[] has = grant.Split(' ') is [var right, "list"] ? [right, "either"] : [];
            foreach (string listing in (string[])["ListTables", "ListStreams"])
            {
                bool isListed = $"{await client.DemandAsync(listing, "{}")}".Contains("list", StringComparison.Ordinal);
                Assert.Equal((listing, has.Length > 0), (listing, isListed));
            }

            List<string> wrong = [];
            foreach ((string operation, string needs, string fields) in requests)
            {
                string code = (await client.AskUntilServedAsync(operation, $"{{{fields}}}")).Code;
                if (code == "AccessDeniedException" == has.Contains(needs)) { wrong.Add($"{operation} {fields}"); }
            }

            Assert.True(wrong.Count == 0, $"With {grant}: {string.Join('\n', wrong)}");
        }
    }

    [Theory]
    [InlineData("--sites 3", true)]
    [InlineData("--replicas 3", false)]
    [Trait("Category", "Long")]
    public async Task A_member_that_is_alone_authenticates_what_needs_no_quorum(string layout, bool hasSites)
    {
        await using var cluster = new KindCluster([_kind], "a", "b", "c");
        int port = new Uri(cluster.UrlOf(_kind, "a")).Port;
        SettingKey consistency = SettingKeys.All.Single(static key => key.Flag == "dynamodb-consistency");
        cluster.Settings = [(consistency, hasSites ? $"{port}:write=1" : $"{port}:read=any")];
        await cluster.StartAsync(["a", "b", "c"]);
        await cluster.RunAsync(
            $"keyspace create dynamodb --kind dynamodb {layout}{(hasSites ? " --accept-write-loss" : "")}");
        using KindConnection client = await ProtectAsync(cluster);
        await Task.WhenAll(cluster.StopAsync("b"), cluster.StopAsync("c"));

        // The member can then no longer prove that its users are recent.
        NodeRuntime node = cluster.NodeOf("a");
        await Eventually.TrueAsync(async () =>
        {
            ReadResult read = await node.ReadAsync(
                node.Keyspaces.Find("dynamodb")!.Shard, ReadLevel.Bounded(TimeSpan.FromSeconds(1)), new(true));
            read.View?.Dispose();
            return read.View is null;
        });
        Assert.Equal("", await CodeAsync(client));
        if (!hasSites) { return; }
        await client.DemandAsync("PutItem", $"{{{Table},{Item}}}");
        client.User = new(client.User!.Name, "wrong");
        Assert.Equal("InvalidSignatureException", await CodeAsync(client));
    }

    // A consistent keyspace refuses a number of sites, which shows where the rule applies.
    [Fact]
    [Trait("Category", "Long")]
    public async Task The_consistency_of_a_port_follows_its_connections_to_other_members()
    {
        await using var cluster = new KindCluster([_kind], "a", "b", "c");
        SettingKey consistency = SettingKeys.All.Single(static key => key.Flag == "dynamodb-consistency");
        cluster.Settings = [(consistency, $"{new Uri(cluster.UrlOf(_kind, "a")).Port}:read=2")];
        await cluster.CreateAsync(replicas: 1);
        using KindConnection a = cluster.Connect(_kind, "a"), c = cluster.Connect(_kind, "c");
        foreach (string holder in new[] { "b", "a", "b" })
        {
            await cluster.PlaceAsync((new ShardId(await cluster.ShardOfAsync(_kind)), holder));
            Assert.Equal("ValidationException", await CodeAsync(a));
            Assert.Equal("ResourceNotFoundException", await CodeAsync(c));
        }
    }

    private static async Task<string> CodeAsync(KindConnection client, params (string, string)[] headers) =>
        (await client.AskUntilServedAsync("GetItem", $"{{{Key}}}", headers)).Code;

    private static async Task<UserLogin> CreateKeyAsync(KindCluster cluster, string user)
    {
        JsonNode key = JsonNode.Parse(await cluster.RunAsync($"dynamodb key create {user} --format json{AsRoot}"))!;
        return new($"{key["accessKeyId"]}", $"{key["secretAccessKey"]}");
    }

    private static async Task<(string, string, string)[]> RequestsAsync(KindConnection root)
    {
        const string Arn = "'ResourceArn':'arn:aws:dynamodb:us-east-1:000000000000:table/list'";
        const string Condition = ",'ConditionExpression':'attribute_exists(p)'";
        const string Streams = Table + ",'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_IMAGE'}";
        JsonNode table = await root.DemandAsync("UpdateTable", $"{{{Streams}}}");
        string stream = $"'StreamArn':'{table["TableDescription"]!["LatestStreamArn"]}'";
        JsonNode shards = (await root.DemandAsync("DescribeStream", $"{{{stream}}}"))["StreamDescription"]!["Shards"]!;
        string shard = $"{stream},'ShardId':'{shards[0]!["ShardId"]}','ShardIteratorType':'TRIM_HORIZON'";
        JsonNode iterator = await root.DemandAsync("GetShardIterator", $"{{{shard}}}");
        return
        [
            ("GetItem", "read", Key), ("Query", "read", DynamoDbSample.Partition), ("Scan", "read", Table),
            ("BatchGetItem", "read", "'RequestItems':{'list':{'Keys':[{'p':{'S':'a'},'s':{'S':'b'}}]}}"),
            ("TransactGetItems", "read", "'TransactItems':[{'Get':{" + Key + "}}]"),
            ("PutItem", "write", $"{Table},{Item}"), ("PutItem", "both", $"{Table},{Item}{Condition}"),
            ("UpdateItem", "both", Key + ",'ReturnValues':'ALL_NEW'"),
            ("DeleteItem", "write", Key), ("DeleteItem", "both", Key + ",'ReturnValues':'ALL_OLD'"),
            ("BatchWriteItem", "write", "'RequestItems':{'list':[{'PutRequest':{" + Item + "}}]}"),
            ("TransactWriteItems", "write", "'TransactItems':[{'Delete':{" + Key + "}}]"),
            ("TransactWriteItems", "both", "'TransactItems':[{'Delete':{" + Key + Condition + "}}]"),
            ("DescribeStream", "read", stream), ("GetShardIterator", "read", shard),
            ("GetRecords", "read", $"'ShardIterator':'{iterator["ShardIterator"]}'"),
            ("DescribeTable", "either", Table), ("DescribeTimeToLive", "either", Table),
            ("DescribeContinuousBackups", "either", Table), ("ListTagsOfResource", "either", Arn),
            ("DescribeContributorInsights", "either", Table), ("DescribeKinesisStreamingDestination", "either", Table),
            ("GetResourcePolicy", "either", Arn),
            (
                "UpdateContinuousBackups", "write",
                Table + ",'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':false}"),
            ("TagResource", "write", Arn + ",'Tags':[{'Key':'a','Value':'b'}]"),
            ("UntagResource", "write", Arn + ",'TagKeys':['a']"),
            ("UpdateTimeToLive", "write", Table + ",'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}"),
            ("CreateTable", "write", $"{Table},{DynamoDbSample.Schema}"), ("UpdateTable", "write", Streams),
            ("DeleteTable", "write", Table),
        ];
    }

    // Creates the table, enables authentication, and returns a client with a key of root.
    private async Task<KindConnection> ProtectAsync(KindCluster cluster)
    {
        KindConnection client = cluster.Connect(_kind, "a");
        await new Ledger(_kind).BeginAsync(client);
        await Eventually.TrueAsync(async () =>
            $"{(await client.DemandAsync("DescribeTable", $"{{{Table}}}"))["Table"]!["TableStatus"]}" == "ACTIVE");
        await _kind.RequireLoginAsync(client, user => cluster.Admin("a", _kind, user), isRequired: true);
        client.User = await CreateKeyAsync(cluster, "root");
        return client;
    }
}
