using System.Text.Json.Nodes;
using Quorate.Client;
using Quorate.Conformance.Tests.Redis;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.TransactionHttp;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary><c>POST /v1/transactions</c> and its clients, on one member without authentication.</summary>
public sealed class TransactionRouteTests(TransactionRouteTests.Server server)
    : IClassFixture<TransactionRouteTests.Server>
{
    private readonly ClusterProcesses _cluster = server.Cluster;

    private Uri Endpoint => _cluster.Servers[0].Endpoint;

    [Fact]
    public async Task A_false_condition_in_any_part_changes_nothing()
    {
        const string Request = """
            {'parts':[{'keyspace':'default','if':[{'key':'c','version':FIRST}],'then':[['put','c','1']]},
              {'keyspace':'a','if':[{'key':'c','modRevision':0},{'key':'c','version':SECOND}],
               'then':[['put','c','1']]}]}
            """;
        Assert.Equal("""[{"part":0,"keyspace":"default","condition":0}]""", await FailuresAsync("7", "0"));
        Assert.Equal("""[{"part":1,"keyspace":"a","condition":1}]""", await FailuresAsync("0", "7"));
        Assert.Equal("[null] [null]", (await PostAsync(Endpoint, Filled("0", "0"))).Summary);
        Assert.Equal("[true,null] [true]", await SummaryAsync(
            "{'parts':[{'keyspace':'a','then':[['delete','c'],['delete','d']]},"
            + "{'keyspace':'default','then':[['delete','c']]}]}"));

        static string Filled(string first, string second) => Request
            .Replace("FIRST", first, StringComparison.Ordinal).Replace("SECOND", second, StringComparison.Ordinal);

        async Task<string> FailuresAsync(string first, string second)
        {
            Answered answer = await PostAsync(Endpoint, Filled(first, second));
            Assert.Equal("409 condition-failed", answer.Summary);
            return answer.Json["failed"]!.ToJsonString();
        }
    }

    [Fact]
    public async Task A_commit_is_visible_although_its_answer_does_not_wait_for_revisions()
    {
        Answered answer = await PostAsync(Endpoint, """
            {'waitForRevisions':false,'parts':[{'keyspace':'default','then':[['put','early','1']]},
              {'keyspace':'a','then':[['put','early','1']]}]}
            """);
        Assert.Equal([true, false], answer.Json["parts"]!.AsArray().Select(part => part!["revision"] is not null));
        Assert.Equal(1, (int)(await GetAsync("a", "early"))!["version"]!);
    }

    [Fact]
    public async Task A_request_with_an_id_takes_effect_once()
    {
        const string Request = """
            {'id':'once','parts':[{'keyspace':'default','then':[['put','i','1']]},
              {'keyspace':'a','if':[{'key':'i','version':0}],'then':[['get','i'],['put','i','1']]}]}
            """;
        Answered first = await PostAsync(Endpoint, Request);
        Assert.Equal(("[null] [null,null]", null), (first.Summary, first.Json["repeated"]));

        // Its condition is false by now. White space, the order of fields and credentials are not part of the content.
        Answered again = await PostAsync(Endpoint, Request
            .Replace("'key':'i','version':0", "'version': 0, 'key': '\\u0069'", StringComparison.Ordinal)
            .Replace("'keyspace':'a'", "'keyspace':'a','token':'any'", StringComparison.Ordinal));
        Assert.Equal((first.Summary, true), (again.Summary, (bool?)again.Json["repeated"]));
        Assert.Equal("422 id-reused", await SummaryAsync(Request.Replace("'1'", "'2'", StringComparison.Ordinal)));
        Assert.Equal(1, (int)(await GetAsync("default", "i"))!["version"]!);

        // A failed request stays failed, even once its condition holds.
        const string Early = "{'id':'early','parts':[{'keyspace':'default','then':[['put','e','1']]},"
            + "{'keyspace':'a','if':[{'key':'e','value':'x'}]}]}";
        Assert.Equal("409 condition-failed", await SummaryAsync(Early));
        _cluster.Run("kv put e x --keyspace a");
        Answered late = await PostAsync(Endpoint, Early);
        Assert.Equal(
            (409, true, 1), (late.Status, (bool?)late.Json["repeated"], (int)late.Json["failed"]![0]!["part"]!));
        Assert.Null(await GetAsync("default", "e"));
    }

    [Fact]
    public async Task A_repeated_request_says_so_if_its_results_were_too_large_to_keep()
    {
        string value = new('v', 100_000);
        await SummaryAsync($"{{'parts':[{{'keyspace':'a','then':[['put','large','{value}']]}}]}}");
        const string Request =
            "{'id':'large','parts':[{'keyspace':'default','then':[['put','l','1']]},"
            + "{'keyspace':'a','then':[['get','large']]}]}";
        Assert.Contains(value, await SummaryAsync(Request), StringComparison.Ordinal);
        Assert.Equal(
            """{"committed":true,"repeated":true,"resultsOmitted":true}""",
            (await PostAsync(Endpoint, Request)).Text.Trim());
    }

    [Theory]
    [InlineData("400 invalid", "{'keyspace':'a','then':[['put','k']]}")]
    [InlineData("400 invalid", "{'keyspace':'a','then':[['put','k','v',{'lease':77}]]}")]
    [InlineData("400 invalid", "{'keyspace':'a','then':[['put','k','v'],['get','k']]}")]
    [InlineData("400 invalid", "{'keyspace':'default','then':[['get','k']]}")]
    [InlineData("400 invalid", "{'keyspace':'objects','then':[['put','k','v']]}")]
    [InlineData("404 keyspace-not-found", "{'keyspace':'nowhere','then':[['get','k']]}")]
    [InlineData("413 too-large", "{'keyspace':'a','then':[['put','k','##']]}")]
    [InlineData("413 too-large", "{'keyspace':'a','then':[['put','k','########']]}")]
    public async Task A_refused_part_changes_nothing(string expected, string part)
    {
        part = part.Replace("#", new string('v', 1 << 20), StringComparison.Ordinal); // Each stands for 1 MiB.
        Assert.Equal(
            expected, await SummaryAsync($"{{'parts':[{{'keyspace':'default','then':[['put','r','1']]}},{part}]}}"));
        Assert.Null(await GetAsync("default", "r"));
    }

    [Fact]
    public async Task A_part_beyond_the_quota_raises_the_alarm_and_changes_nothing()
    {
        _cluster.Run("keyspace create small --quota-bytes 1MB");
        string value = new('v', 1_200_000);
        Assert.Equal("507 no-space", await SummaryAsync(
            $"{{'parts':[{{'keyspace':'a','then':[['put','q','1']]}},"
            + $"{{'keyspace':'small','then':[['put','q','{value}']]}}]}}"));
        Assert.Contains("NOSPACE", _cluster.Run("alarm list --keyspace small"), StringComparison.Ordinal);
        Assert.Equal("507 no-space", await SummaryAsync(
            "{'parts':[{'keyspace':'a','then':[['put','q','1']]},{'keyspace':'small','then':[['put','q','1']]}]}"));
        Assert.Null(await GetAsync("a", "q"));
    }

    [Fact]
    public async Task The_rules_of_ports_hosts_and_origins_apply()
    {
        const string Own = "{'parts':[{'keyspace':'a','then':[['get','p']]}]}";
        const string Other = "{'parts':[{'keyspace':'default','then':[['put','p','1']]}]}";
        foreach (Uri bound in new Uri[] { new($"http://127.0.0.1:{server.Ports[0]}"), new(Endpoint, "keyspaces/a/") })
        {
            Assert.Equal("[null]", (await PostAsync(bound, Own)).Summary);
            Assert.Equal("403 permission-denied", (await PostAsync(bound, Other)).Summary);
        }

        Assert.Equal(421, (await PostAsync(Endpoint, Other, ("Host", "other.example"))).Status);
        Assert.Equal(403, (await PostAsync(Endpoint, Other, ("Origin", "http://other.example"))).Status);
        Assert.Null(await GetAsync("default", "p"));
    }

    [Fact]
    public void The_command_reports_each_outcome_by_its_exit_code()
    {
        const string Create =
            """{"parts":[{"keyspace":"a","if":[{"key":"cli","version":0}],"then":[["put","cli","é"]]}]}""";
        Assert.Contains("\"committed\":true", Run(Create, "--id", "cli").Succeeded(), StringComparison.Ordinal);
        Assert.Contains("\"repeated\":true", Run(Create, "--id", "cli").Succeeded(), StringComparison.Ordinal);
        Tool.Result failed = Run(Create);
        Assert.Equal(
            (3, "condition-failed"), (failed.ExitCode, (string?)JsonNode.Parse(failed.Output)!["error"]!["code"]));
        Assert.EndsWith("\na: parts[0].if[0] is false\n", Run(Create, "-f", "text").Output, StringComparison.Ordinal);
        Assert.StartsWith("Committed by", Run(Create, "--id", "cli", "-f", "text").Output, StringComparison.Ordinal);
        Assert.Equal(2, Run("{").ExitCode);
        Assert.Equal(2, Run("""{"parts":[{"keyspace":"a","then":[["hop"]]}]}""").ExitCode);
        Assert.Equal(3, Run("""{"parts":[{"keyspace":"nowhere","then":[["get","k"]]}]}""").ExitCode);

        Tool.Result Run(string request, params string[] more) =>
            Tool.Run(ServerProcess.Binary, ["transaction", "run", "--endpoints", _cluster.Endpoints, .. more], request);
    }

    [Fact]
    public async Task The_client_commits_to_etcd_Redis_and_Kafka_at_once()
    {
        Tool.Quorate(
            "stream", "create", "orders", "--partitions", "1", "--endpoints", $"kafka://127.0.0.1:{server.Ports[2]}")
            .Succeeded();
        using var redis = new RedisClient(server.Ports[1]);
        using var client = new QuorateClient(Endpoint.OriginalString);
        PendingResult<RecordPosition>? record = null;
        PendingResult<RedisReply>? added = null;
        byte[] binary = [0xFF, 0, 1];
        TransactionResult result = await client.RunTransactionAsync(async transaction =>
        {
            RedisReply state = await transaction.Redis("redis").ReadAsync("HGET", "cart", "state");
            long? offset = await transaction.Kafka("kafka").GetOffsetAsync("billing", "orders", 0);
            if (state.IsNull) { redis.Do("HSET cart state new"); } // This comes between the read and the commit.
            transaction.Etcd("default").Put("order", binary);
            added = transaction.Redis("redis").Execute("HSET", "cart", "state", $"{state} paid", "at", "noon");
            record = transaction.Kafka("kafka").Produce(
                "orders", null, "paid", 0, new Dictionary<string, Blob> { ["h"] = "1" });
            transaction.Kafka("kafka").CommitOffset("billing", "orders", 0, (offset ?? 0) + 1);
        });

        Assert.Equal((true, 2, 1), (result.Committed, result.Runs, added!.Value.AsInt64()));
        Assert.Equal(new("orders", 0, 0), record!.Value);
        Assert.Equal("new paid", redis.Do("HGET cart state"));
        Assert.Equal(
            binary, (await client.Kv.WithSession(new(result.SessionToken)).GetAsync("order"))!.Value.Memory.ToArray());
        Assert.Equal(
            "[1]", await SummaryAsync("{'parts':[{'keyspace':'kafka','then':[['offset','billing','orders',0]]}]}"));
    }

    private async Task<string> SummaryAsync(string request) => (await PostAsync(Endpoint, request)).Summary;

    private async Task<JsonNode?> GetAsync(string keyspace, string key) =>
        (await PostAsync(Endpoint, $"{{'parts':[{{'keyspace':'{keyspace}','then':[['get','{key}']]}}]}}"))
            .Json["parts"]![0]!["results"]![0];

    public sealed class Server : IDisposable
    {
        public Server()
        {
            Cluster = Start(
                1, "--keyspace-listen", $"a=http://127.0.0.1:{Ports[0]}", "--redis-listen", $"127.0.0.1:{Ports[1]}",
                "--kafka-listen", $"127.0.0.1:{Ports[2]}", "--host-whitelist", "127.0.0.1", "--cors",
                "http://shop.example");
            Cluster.Run("keyspace create a");
            Cluster.Run("keyspace create objects --kind s3");
        }

        internal int[] Ports { get; } = ServerProcess.FreePorts(3);

        internal ClusterProcesses Cluster { get; }

        public void Dispose() => Cluster.Dispose();
    }
}
