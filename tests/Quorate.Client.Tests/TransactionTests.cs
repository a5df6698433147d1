using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>What a transaction across keyspaces sends, and what it makes of the answers.</summary>
public sealed class TransactionTests : IDisposable
{
    private const string Committed = "200 {'committed':true,'parts':[{'results':[null],'session':'1:9'}]}";
    private const string FirstFailed = "409 {'failed':[{'part':0,'condition':0}]}";

    private readonly ScriptedTransport _servers = new();

    public void Dispose() => _servers.Dispose();

    [Fact]
    public async Task Reads_become_conditions_and_the_callback_runs_again_under_a_new_id()
    {
        using QuorateClient client = Client(Found(5), FirstFailed, Found(7), Committed);

        TransactionResult result = await client.RunTransactionAsync(async transaction =>
            transaction.Etcd("a").Put("k", $"after {(await transaction.Etcd("a").GetAsync("k"))!.ModRevision}"));

        Assert.Equal((true, 2, "1:9"), (result.Committed, result.Runs, result.SessionToken));
        Assert.Equal("[{'keyspace':'a','then':[['get','k']]}]", Parts(0));
        Assert.Equal("[{'keyspace':'a','if':[{'key':'k','modRevision':7}],'then':[['put','k','after 7']]}]", Parts(3));
        Assert.NotEqual((string?)Request(1)["id"], (string?)Request(3)["id"]);

        static string Found(int revision) =>
            "200 {'committed':true,'parts':[{'results':[{'value':'v','createRevision':1,"
            + $"'modRevision':{revision},'version':1,'lease':'0'}}]}}]}}";
    }

    [Fact]
    public async Task A_false_requirement_ends_the_transaction()
    {
        using QuorateClient client = Client(FirstFailed);
        PendingResult<bool>? deleted = null;

        TransactionResult result = await client.RunTransactionAsync(transaction =>
        {
            Assert.Throws<ArgumentException>(() => transaction.Etcd("a").Require(Compare.Exists("k")));
            transaction.Etcd("a").Require(Compare.Missing("k"));
            deleted = transaction.Etcd("a").Delete("other");
            return Task.CompletedTask;
        });

        Assert.Equal((false, 1, false), (result.Committed, result.Runs, deleted!.HasValue));
        Assert.Equal("[{'keyspace':'a','if':[{'key':'k','createRevision':0}],'then':[['delete','other']]}]", Parts(0));
    }

    [Fact]
    public async Task An_unknown_outcome_is_sent_again_unchanged_to_another_endpoint()
    {
        using QuorateClient client =
            Client(Error(503), Error(429), "502 <html>", "200 {'committed':true,'resultsOmitted':true}");

        TransactionResult result = await client.RunTransactionAsync(Put);

        Assert.Equal((true, 1, "*"), (result.Committed, result.Runs, result.SessionToken));
        Assert.NotNull(Request(0)["id"]);
        Assert.Equal(4, _servers.All.Count);
        Assert.Single(_servers.All.Select(static asked => asked.Request).Distinct());
        Assert.NotEqual(_servers.All[0].Endpoint, _servers.All[1].Endpoint);
    }

    [Theory]
    [InlineData(503, 8, true)]
    [InlineData(503, 10, false)]
    [InlineData(429, 10, true)]
    public async Task An_unknown_outcome_is_sent_again_only_while_the_cluster_knows_its_id(
        int status, int minutes, bool isSentAgain)
    {
        FakeTime time = _servers.Time;
        _servers.OnCall = (_, number) =>
        {
            if (number == 0) { time.Advance(TimeSpan.FromMinutes(minutes)); }
            byte[] body = """{"committed":true}"""u8.ToArray();
            return Task.FromResult<object>(TransactionRpc.AnswerOf(number == 0 ? status : 200, body));
        };
        using QuorateClient client = _servers.Client(static options => options.CallTimeout = TimeSpan.FromHours(1));

        Exception? failure = await Record.ExceptionAsync(() => client.RunTransactionAsync(Put));

        Assert.Equal(isSentAgain ? null : typeof(OutcomeUnknownException), failure?.GetType());
        Assert.Equal(isSentAgain ? 2 : 1, _servers.All.Count);
    }

    [Fact]
    public async Task A_refused_transaction_is_sent_again_only_after_the_time_that_the_server_names()
    {
        _servers.OnCall = static (_, number) => Task.FromResult<object>(TransactionRpc.AnswerOf(
            number == 0 ? 429 : 200, """{"committed":true}"""u8.ToArray(), retryAfter: TimeSpan.FromSeconds(3)));
        using QuorateClient client = _servers.Client(static options => options.CallTimeout = TimeSpan.FromHours(1));

        Task running = client.RunTransactionAsync(Put);
        _servers.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Single(_servers.All);
        _servers.Time.Advance(TimeSpan.FromSeconds(3));
        await running;
        Assert.Equal(2, _servers.All.Count);
    }

    [Theory]
    [InlineData(429, typeof(UnavailableException))]
    [InlineData(507, typeof(RefusedException))]
    [InlineData(400, typeof(RefusedException))]
    [InlineData(401, typeof(AccessDeniedException))]
    public async Task A_refusal_means_that_nothing_happened_unless_an_unknown_outcome_came_before(
        int status, System.Type type)
    {
        using (QuorateClient client = Client(Error(status)))
        {
            var refusal = (QuorateException)await Assert.ThrowsAsync(type, () => client.RunTransactionAsync(Put));
            Assert.Equal((Outcome.NothingHappened, "Because."), (refusal.Outcome, refusal.Message));
        }

        using QuorateClient doubting = Client(Error(503), Error(status));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => doubting.RunTransactionAsync(Put));
    }

    [Fact]
    public async Task The_id_of_the_caller_covers_all_requests_and_follows_the_epoch()
    {
        using QuorateClient client = Client(
            "422 {'error':{'code':'stale-epoch','message':'Old.','epoch':7}}", Error(503),
            "422 {'error':{'code':'already-committed','message':'Done.'}}");

        AlreadyCommittedException done = await Assert.ThrowsAsync<AlreadyCommittedException>(
            () => client.TransactAsync(Put, new() { Id = "order" }));

        Assert.Equal(("order", "order"), (done.Id, (string?)Request(2)["idempotencyKey"]));
        Assert.Equal((null, 7), ((int?)Request(0)["epoch"], (int?)Request(2)["epoch"]));
        Assert.NotEqual((string?)Request(0)["id"], (string?)Request(1)["id"]);
        Assert.Throws<ArgumentException>(() => new TransactionOptions { Id = (string?)Request(0)["id"] });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_call_with_an_id_that_writes_nothing_asks_for_an_earlier_commit(bool aborts)
    {
        using QuorateClient client = Client("200 {'committed':true}");

        await Assert.ThrowsAsync<AlreadyCommittedException>(() => client.TransactAsync(
            async transaction =>
            {
                if (aborts) { transaction.Abort("sold out"); }
            },
            new() { Id = "order" }));

        Assert.Equal("""{"idempotencyKey":"order","ageMs":0}""", Request(0).ToJsonString());
    }

    [Theory]
    [InlineData(Committed, 8, true)]
    [InlineData(FirstFailed, 8, false)]
    [InlineData("400 {}", 8, null)]
    [InlineData(FirstFailed, 10, null)]
    public async Task A_generated_id_is_resolved_by_its_own_request_while_the_cluster_knows_it(
        string answer, int minutes, bool? expected)
    {
        using QuorateClient client = Client(Error(503), Error(400), answer);
        string id = (await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.TransactAsync(Put))).Id!;
        using QuorateClient other = _servers.Client();
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => other.ResolveAsync(id, _servers.Time.GetUtcNow()));
        _servers.Time.Advance(TimeSpan.FromMinutes(minutes));

        if (expected is null) { await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.ResolveAsync(id)); }
        else { Assert.Equal(expected, await client.ResolveAsync(id)); }

        Assert.Equal(minutes < 9 ? 3 : 2, _servers.All.Count);
        Assert.Single(_servers.All.Select(static asked => asked.Request).Distinct());
    }

    [Fact]
    public async Task The_age_of_an_id_counts_from_its_earliest_unresolved_call()
    {
        using QuorateClient client = Client(Error(503), Error(400), Error(503), Error(400), "200 {'committed':true}");
        for (int call = 0; call < 2; call++)
        {
            OutcomeUnknownException unknown = await Assert.ThrowsAsync<OutcomeUnknownException>(
                () => client.TransactAsync(Put, new() { Id = "order" }));
            Assert.Equal("order", unknown.Id);
            _servers.Time.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.True(await client.ResolveAsync("order"));
        Assert.Equal(2, (int)Request(4)["ageMs"]! / 60_000);
    }

    [Fact]
    public async Task Redis_and_Kafka_parts_have_the_documented_form()
    {
        using QuorateClient client = Client(
            "200 {'committed':true,'parts':[{'results':[['a',{'base64':'/w=='}]]}]}",
            "200 {'committed':true,'parts':[{'results':[{'error':'WRONGTYPE'}]},"
            + "{'results':[{'topic':'t','partition':2,'offset':8},null,"
            + "{'topic':'u','partition':0,'offset':0}]}]}");
        (PendingResult<RedisReply>? reply, PendingResult<RecordPosition>? record) = (null, null);
        QuorateTransaction? ended = null;

        await client.RunTransactionAsync(async transaction =>
        {
            RedisPart redis = (ended = transaction).Redis("r");
            await Assert.ThrowsAsync<ArgumentException>(() => redis.ReadAsync("DEL", "k"));
            reply = redis.Execute("INCR", (await redis.ReadAsync("LRANGE", "l", "0", "-1")).AsList()[1].AsBlob());
            KafkaPart kafka = transaction.Kafka("k");
            kafka.LogIn("u", "p");
            kafka.RequireOffset("g", "in", 0, null);
            record = kafka.Produce("t", null, "v", 2, new Dictionary<string, Blob> { ["h"] = "x" });
            kafka.CommitOffset("g", "in", 0, 1);
            kafka.Partitioner = KafkaPartitioner.Crc32;
            kafka.Produce("u", "k", null);
        });

        Assert.Equal(
            "[{'keyspace':'r','if':[{'read':['LRANGE','l','0','-1'],'equals':['a',{'base64':'/w=='}]}],"
            + "'then':[['INCR',{'base64':'/w=='}]]},{'keyspace':'k','user':'u','password':'p',"
            + "'if':[{'group':'g','topic':'in','partition':0,'offset':null}],"
            + "'then':[['produce','t',null,'v',{'partition':2,'headers':{'h':'x'}}],['commit','g','in',0,1],"
            + "['produce','u','k',null,{'partitioner':'crc32'}]]}]",
            Parts(1));
        Assert.Equal(("WRONGTYPE", new RecordPosition("t", 2, 8)), (reply!.Value.Error, record!.Value));
        Assert.Throws<InvalidOperationException>(() => ended!.Redis("r").Execute("DEL", "k"));
    }

    [Fact]
    public async Task A_stale_receipt_ends_the_transaction_without_another_run()
    {
        using QuorateClient client = Client("409 {'failed':[{'part':0,'operation':0}]}");

        TransactionResult result = await client.RunTransactionAsync(transaction =>
        {
            QueuePart queues = transaction.Queues("q");
            queues.Acknowledge("r"u8.ToArray());
            queues.Publish("x", "k", "body", new()
            {
                Mandatory = true,
                Headers = new Dictionary<string, object> { ["s"] = "text", ["n"] = 5, ["b"] = new byte[] { 255 } },
                Priority = 3,
                Expiration = TimeSpan.FromSeconds(2),
            });
            return Task.CompletedTask;
        });

        Assert.Equal((false, 1), (result.Committed, result.Runs));
        Assert.Equal(
            "[{'keyspace':'q','if':[],'then':[['ack','r'],['publish','x','k','body',{'mandatory':true,"
            + "'headers':{'s':'text','n':5,'b':{'base64':'/w=='}},'priority':3,'expiration':'2000'}]]}]",
            Parts(0));
    }

    [Fact]
    public async Task A_DynamoDB_read_requires_the_named_attributes_to_be_unchanged()
    {
        using QuorateClient client = Client(
            "200 {'committed':true,'parts':[{'results':[{'id':{'S':'a'},'n':{'N':'1.5'},'other':{'NULL':true}}]}]}",
            Committed);

        await client.RunTransactionAsync(async transaction =>
        {
            DynamoDbPart tables = transaction.DynamoDb("d");
            Dictionary<string, DynamoDbValue> item = (await tables.GetAsync("t", new() { ["id"] = "a" }, "n", "m"))!;
            Assert.Equal("n", Assert.Single(item).Key);
            Assert.Throws<InvalidOperationException>(item["n"].AsString);
            tables.Put("t", new()
            {
                ["id"] = new byte[] { 255 },
                ["n"] = item["n"].AsNumber() + 1,
                ["tags"] = DynamoDbValue.FromJson("""{"SS":["x"]}"""),
            });
        });

        Assert.Equal(
            "[{'keyspace':'d','if':[{'TableName':'t','Key':{'id':{'S':'a'}},"
            + "'ConditionExpression':'attribute_exists(#k) AND #a0 = :a0 AND attribute_not_exists(#a1)',"
            + "'ExpressionAttributeValues':{':a0':{'N':'1.5'}},"
            + "'ExpressionAttributeNames':{'#k':'id','#a0':'n','#a1':'m'}}],'then':[['put',{'TableName':'t',"
            + "'Item':{'id':{'B':'/w=='},'n':{'N':'2.5'},'tags':{'SS':['x']}}}]]}]",
            Parts(1));
    }

    private static string Error(int status) => $"{status} {{'error':{{'code':'any','message':'Because.'}}}}";

    private static Task Put(QuorateTransaction transaction)
    {
        transaction.Etcd("a").Put("k", "v");
        return Task.CompletedTask;
    }

    // Each answer is a status and a body, with single quotes for double ones. The last one stays.
    private QuorateClient Client(params string[] answers)
    {
        int before = _servers.All.Count;
        _servers.OnCall = (_, number) =>
        {
            string answer = answers[Math.Min(number - before, answers.Length - 1)].Replace('\'', '"');
            int status = int.Parse(answer[..3], provider: null);
            return Task.FromResult<object>(TransactionRpc.AnswerOf(status, Encoding.UTF8.GetBytes(answer[4..])));
        };
        return _servers.Client(static options => options.Rules = new RetryRules { MostPauses = 3 });
    }

    private JsonNode Request(int number) => JsonNode.Parse(((BytesValue)_servers.All[number].Request).Value.Span)!;

    private string Parts(int number) => Request(number)["parts"]!.ToJsonString().Replace('"', '\'');
}
