using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Server.Tests.Transactions;

/// <summary>Transactions that only read. Single quotes stand for double quotes.</summary>
[Trait("Category", "Slow")]
public sealed class ReadOnlyTransactionTests(ReadOnlyTransactionTests.Members members)
    : IClassFixture<ReadOnlyTransactionTests.Members>
{
    private const string Offset = "{'group':'g','topic':'list','partition':0,'offset':1}";

    private static readonly string[] Names = ["a", "b"];

    // Each keyspace has a write, a condition that then holds, and reads that reach all its shards.
    private static readonly (string Keyspace, string Write, string Condition, string Reads)[] Samples =
    [
        ("default", "['put','k','v']", "{'key':'k','value':'v'}", "['get','k'],['get','none']"),
        (
            "redis", "['SET','k','v'],['SADD','set','m']", "{'read':['GET','k'],'equals':'v'}",
            $"['SMEMBERS','set'],['EVAL_RO','return redis.call(\\'GET\\',KEYS[1])',1,'k'],{Each("['GET','k#']")}"),
        ("kafka", "['produce','list','k','v'],['commit','g','list',0,1]", Offset, "['offset','g','list',0]"),
        (
            "dynamodb", $"['put',{Item("Item", "k1")}]",
            $"{Item("Key", "k1")[..^1]},'ConditionExpression':'attribute_exists(p)'}}",
            Each($"['get',{Item("Key", "k#")}]")),
    ];

    [Theory]
    [InlineData("default")]
    [InlineData("redis")]
    [InlineData("kafka")]
    [InlineData("dynamodb")]
    [InlineData("default redis kafka dynamodb")]
    public async Task A_read_has_the_answer_of_the_log_but_adds_no_entry(string keyspaces)
    {
        var samples = Samples.Where(one => keyspaces.Split(' ').Contains(one.Keyspace)).ToList();
        await members.CommitAsync(string.Join(',', samples.Select(static one => Part(one.Keyspace, one.Write))));
        string parts = string.Join(',', samples.Select(static one => Part(one.Keyspace, one.Reads, one.Condition)));
        string failing = parts.Replace(":'v'", ":'w'", StringComparison.Ordinal)
            .Replace("'offset':1", "'offset':0", StringComparison.Ordinal)
            .Replace("_exists", "_not_exists", StringComparison.Ordinal);
        foreach ((string request, string? code) in new[] { (parts, null), (failing, "condition-failed") })
        {
            // A request with an idempotency key takes the log.
            JsonNode logged = await members.PostAsync("a", $"'idempotencyKey':'{Guid.NewGuid()}','parts':[{request}]");
            Assert.Equal(code, (string?)logged["error"]?["code"]);
            foreach (string member in Names)
            {
                // Timers add entries now and then, but the log would add some for every request.
                var added = new List<ulong>();
                for (int i = 0; i < 10; i++)
                {
                    ulong before = await members.CountEntriesAsync();
                    JsonNode answer = await members.PostAsync(member, $"'id':'same','parts':[{request}]");
                    added.Add(await members.CountEntriesAsync() - before);
                    Assert.Equal(logged.ToJsonString(), answer.ToJsonString());
                }

                Assert.Contains(0UL, added);
            }
        }
    }

    [Fact]
    public async Task An_audit_sees_whole_transfers_and_all_that_were_acknowledged()
    {
        const int Accounts = 6;
        int acknowledged = 0;
        string audit = $"'parts':[{Part("redis", $"['GET','transfers'],{Each("['GET','bank#']")}")},"
            + $"{Part("dynamodb", Each($"['get',{Item("Key", "bank#")}]"))}]";
        Task transfers = Task.WhenAll(Enumerable.Range(0, 3).Select(TransferAsync));
        await Task.WhenAll(Names.Select(AuditAsync).Append(transfers));

        async Task TransferAsync(int client)
        {
            for (int i = 0; i < 40; i++)
            {
                string update = $"{Item("Key", $"bank{(client + i) % Accounts}")[..^1]},'UpdateExpression':'ADD n :n',"
                    + "'ExpressionAttributeValues':{':n':{'N':'1'}}}";
                await members.CommitAsync(
                    $"{Part("redis", $"['DECR','bank{i % Accounts}'],['INCR','transfers']")},"
                    + Part("dynamodb", $"['update',{update}]"));
                Interlocked.Increment(ref acknowledged);
            }
        }

        async Task AuditAsync(string member)
        {
            for (int audits = 0; audits < 2000 && (audits == 0 || !transfers.IsCompleted); audits++)
            {
                int before = Volatile.Read(ref acknowledged);
                JsonNode parts = (await members.PostAsync(member, audit))["parts"]!;
                int[] keys = [.. parts[0]!["results"]!.AsArray().Select(NumberOf)];
                int paid = parts[1]!["results"]!.AsArray().Sum(static item => NumberOf(item?["n"]!["N"]));
                Assert.Equal((keys[0], -keys[0]), (paid, keys[1..].Sum()));
                Assert.InRange(keys[0], before, int.MaxValue);
            }
        }

        static int NumberOf(JsonNode? text) => int.Parse((string?)text ?? "0", CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData(ReadEnd.Answered, "SET {aba}other 1", "DEL {aba}other")]
    [InlineData(ReadEnd.Changed, "SET {aba} 1", "DEL {aba}")]
    [InlineData(ReadEnd.Changed, "SELECT 1", "SET {aba}other 1", "SELECT 0", "SET {aba} 1", "FLUSHDB")]
    public async Task The_second_round_finds_a_Redis_key_that_has_come_and_gone(ReadEnd end, params string[] commands)
    {
        using KindConnection redis = members.Connect("redis");
        KeyspaceGroup group = members.Find("redis").GroupOf(KeySlot.Of("{aba}"u8));
        var words = new Arguments();
        words.Set("GET"u8.ToArray(), "{aba}"u8.ToArray());
        var part = new RedisPart(group.Slots.Last) { Steps = { new PartStep.Command(0, words) } };
        await SendAsync(["SET {aba}other 1", "SET {aba}other 2", "SET {aba}other 3"]);
        Assert.Equal(end, await members.ReadAroundAsync(group.Shard, part.Encode(), () => SendAsync(commands)));

        async Task SendAsync(string[] lines)
        {
            foreach (string line in lines)
            {
                await redis.SendAsync(Encoding.UTF8.GetBytes($"{line}\r\n"));
                Assert.Matches("^[+:]", await redis.ReadLineAsync());
            }
        }
    }

    [Theory]
    [InlineData(ReadEnd.Answered, "quiet", "quiet/other")]
    [InlineData(ReadEnd.Changed, "aba", "aba")]
    public async Task The_second_round_finds_an_etcd_key_that_has_come_and_gone(ReadEnd end, string read, string put)
    {
        ReadOnlyMemory<byte> part = KvPart.Encode([], [KeyValueHarness.Get(read)], null);
        await ComeAndGoAsync("earlier");
        Assert.Equal(end, await members.ReadAroundAsync(ShardId.First, part, () => ComeAndGoAsync(put)));

        async Task ComeAndGoAsync(string key)
        {
            await members.CommitAsync(Part("default", $"['put','{key}','1']"));
            await members.CommitAsync(Part("default", $"['delete','{key}']"));
        }
    }

    [Fact]
    public async Task A_large_read_and_an_expired_key_have_their_usual_results()
    {
        string large = new('v', 600_000);
        await members.CommitAsync(Part("redis", $"['SET','large','{large}'],['SET','brief','v','PX',1]"));
        string read = $"'parts':[{Part("redis", "['GET','large'],['GET','brief']")}]";
        foreach (string member in Names)
        {
            await Eventually.HoldsAsync(async () => Assert.Equal(
                $"[\"{large}\",null]",
                (await members.PostAsync(member, read))["parts"]![0]!["results"]!.ToJsonString()));
        }
    }

    [Fact]
    [ExpectsErrors("disk-nearly-full")]
    public async Task A_full_disk_refuses_only_writes()
    {
        long free = 1L << 39;
        await using var cluster = new KindCluster([], "a");
        cluster.Machine = new() { Space = () => new(1L << 40, Volatile.Read(ref free)) };
        await cluster.CreateAsync();
        Volatile.Write(ref free, 0);
        await Eventually.HoldsAsync(async () => Assert.Equal("no-space", await ErrorOfAsync("['put','k','v']")));
        Assert.Null(await ErrorOfAsync("['get','k']"));

        async Task<string?> ErrorOfAsync(string operation) => (string?)(await members.PostAsync(
            "a", $"'id':'{Guid.NewGuid()}','parts':[{Part("default", operation)}]", cluster))["error"]?["code"];
    }

    private static string Part(string keyspace, string operations, string conditions = "") =>
        $"{{'keyspace':'{keyspace}','if':[{conditions}],'then':[{operations}]}}";

    private static string Item(string field, string key) =>
        $"{{'TableName':'items','{field}':{{'p':{{'S':'{key}'}},'s':{{'S':'s'}}}}}}";

    private static string Each(string operation) => string.Join(
        ',', Enumerable.Range(0, 6).Select(i => operation.Replace("#", $"{i}", StringComparison.Ordinal)));

    /// <summary>Two members. The shards with data have one replica, so each member lacks some.</summary>
    public sealed class Members : IAsyncLifetime
    {
        private static readonly KindSample[] Kinds =
            [.. KindSample.All.Where(static kind => kind.Name is "redis" or "kafka" or "dynamodb")];

        private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };
        private readonly KindCluster _cluster = new(Kinds, Names) { Shards = 3 };

        public async ValueTask InitializeAsync()
        {
            await _cluster.CreateAsync(replicas: 1);
            using KindConnection tables = Connect("dynamodb");
            await Eventually.HoldsAsync(
                () => tables.DemandAsync("CreateTable", $"{{'TableName':'items',{DynamoDbSample.Schema}}}"));
            await Eventually.HoldsAsync(async () =>
            {
                using KindConnection topics = Connect("kafka");
                Assert.True(await Kinds.Single(static kind => kind.Name == "kafka").PrepareAsync(topics));
            });
        }

        public ValueTask DisposeAsync()
        {
            _http.Dispose();
            return _cluster.DisposeAsync();
        }

        internal KindConnection Connect(string kind) => _cluster.Connect(Kinds.Single(one => one.Name == kind), "a");

        internal Keyspace Find(string keyspace) => _cluster.NodeOf("a").Keyspaces.Find(keyspace)!;

        internal async Task CommitAsync(string parts) =>
            Assert.Null((await PostAsync("a", $"'id':'{Guid.NewGuid()}','parts':[{parts}]"))["error"]?.ToJsonString());

        internal async Task<JsonNode> PostAsync(string member, string fields, KindCluster? cluster = null)
        {
            var url = new Uri($"{(cluster ?? _cluster).ClientUrl(member)}/v1/transactions");
            string json = $"{{{fields}}}".Replace('\'', '"');
            string answer = "";
            await Eventually.TrueAsync(
                async () =>
                {
                    using var body = new StringContent(json);
                    using HttpResponseMessage response = await _http.PostAsync(url, body);
                    answer = await response.Content.ReadAsStringAsync();
                    return (int)response.StatusCode is not (429 or 503); // Both ask for the same request again.
                },
                "an outcome", () => answer);
            return JsonNode.Parse(answer)!;
        }

        /// <summary>Adds up how far all replicas have applied their logs.</summary>
        internal async Task<ulong> CountEntriesAsync()
        {
            ulong entries = 0;
            foreach (ShardId shard in Kinds.SelectMany(kind => Find(kind.Name).Shards).Append(ShardId.First))
            {
                foreach (string member in Names)
                {
                    using IReadView? view = (await _cluster.NodeOf(member).ReadAsync(shard, ReadLevel.Local)).View;
                    entries += view?.AppliedIndex.Value ?? 0;
                }
            }

            return entries;
        }

        /// <summary>Runs the two rounds of a part, with some writes between them.</summary>
        internal async Task<ReadEnd> ReadAroundAsync(ShardId shard, ReadOnlyMemory<byte> part, Func<Task> writes)
        {
            var reader = new ShardReader(_cluster.NodeOf("a"), DoorScheduler.Pool, TestKinds.Catalog);
            ShardMark? mark = null;
            await Eventually.TrueAsync(async () => (mark = await reader.MarkAsync(shard)) is not null);
            await writes();
            PartReading? reading = null;
            await Eventually.TrueAsync(async () =>
                (reading = await reader.ReadAsync(shard, new(part, mark, int.MaxValue, Seed: 0))).Reply.Status
                == TransactionStatus.Done);
            return reading!.End;
        }
    }
}
