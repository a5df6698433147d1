using System.Globalization;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>The order and cost of pipelines. The keys b, c, d and a lie in the four shards, in this order.</summary>
public sealed class OneOrderTests
{
    private const string NoLeader = "-" + OutcomeErrors.NoLeader;

    // K is a key.
    private static readonly string[] Templates =
    [
        "INCR K", "INCR K", "GET K", "DEL K", "MGET K K", "MSET K 1 K 2", "RENAME K K", "LPOP K", "DBSIZE", "PING",
        "PUBLISH K m", "EVAL return(redis.call('incr',ARGV[1])) 1 K K", "MULTI|INCR K|EXEC", "MULTI|EXEC", "EXEC",
        "MULTI|INCR K|LPOP K|GET K|EXEC", "MULTI|INCR K|DISCARD", "MULTI|INCR K|NONE|EXEC", "MULTI|MULTI|INCR K|EXEC",
        "MULTI|INCR K|CLIENT GETNAME|EXEC", "MULTI|INCR K|DBSIZE|EXEC", "MULTI|SELECT 1|INCR K|EXEC|GET K|SELECT 0",
        "MULTI|EVAL return(redis.call('decr',ARGV[1])) 1 K K|EXEC", "MULTI|BLPOP K 0|EXEC", "WATCH K", "FLUSHDB",
    ];

    private readonly SpreadNode _node;
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public OneOrderTests()
    {
        var listeners = new ShardListeners();
        _node = new(4, listeners);
        _keyspace = new(_node, listeners, "cache", RedisKind.Machine.Id);
        _client = new(_keyspace);
    }

    private int Proposals => Enumerable.Range(0, 4).Sum(shard => _node[shard].Proposals);

    [Theory]
    [InlineData(17, "SET a 1|SET b 1|SET c 1|SET d 1")]
    [InlineData(25, "SET a 1|SET b 1")]
    [InlineData(25, "SET a 1|SET b 1|SET c 1|SET d 1")]
    [InlineData(25, "EVAL redis.call('incr',KEYS[1]) 1 a|SET b 1")]
    public async Task No_write_follows_one_that_is_lost_with_an_unknown_outcome(int level, string pipeline)
    {
        await _client.DoTogether("MSET a 0 b 0 c 0 d 0", "GET a");
        _node.Clock.Pass(TimeSpan.FromSeconds(1)); // A draft then asks the shards before it commits.
        (_node.Level, _node[3].Outcome) = (level, RequestOutcome.Unknown);
        foreach (string line in pipeline.Split('|')) { await _client.Session.TakeAsync(RespClient.Words(line)); }
        await _client.Session.FinishAsync();
        Assert.True(_client.Session.IsClosing);
        Assert.Equal("$1 0", await new RespClient(_keyspace).Do("GET b"));
    }

    [Fact]
    public async Task A_read_waits_for_the_write_before_it()
    {
        await _client.Do("SET b old");
        var gate = new TaskCompletionSource();
        _node[3].Gate = gate.Task;
        Task<string> replies = _client.DoTogether("SET a 1", "GET b");
        await new RespClient(_keyspace).Do("SET b new");
        gate.SetResult();
        Assert.Equal("+OK $3 new", await replies);
    }

    [Theory]
    [InlineData("SET key# v", 1000, 21)]
    [InlineData("GET key#", 1000, 0)]
    [InlineData("PUBLISH room #", 300, 1)]
    [InlineData("SPUBLISH room# m", 300, 7)]
    [InlineData("SET key# v|PUBLISH room #", 150, 7)]
    [InlineData("SET key# v|MGET a b", 150, 35)]
    [InlineData("MULTI|INCR a|INCR {a}#|EXEC", 100, 2)]
    [InlineData("MULTI|INCR a|INCR key#|EXEC", 100, 10)]
    public async Task The_commands_of_a_pipeline_share_their_entries(string pattern, int times, int maxEntries)
    {
        await _client.DoTogether("MSET a 0 b 0 c 0 d 0", "GET a");
        int before = Proposals;
        string replies = await _client.DoTogether(
        [
            .. Enumerable.Range(0, times).SelectMany(i =>
                pattern.Replace("#", i.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal).Split('|')),
        ]);
        Assert.DoesNotMatch("-[A-Z]", replies);
        Assert.InRange(Proposals - before, 0, maxEntries);
    }

    [Fact]
    public async Task Members_of_the_last_release_get_each_transaction_by_itself()
    {
        _node.Level = FeatureLevel.FifthRelease - 1;
        await _client.DoTogether("SET a 1", "MULTI", "INCR a", "EXEC", "MULTI", "INCR a", "EXEC");
        Assert.Equal(3, Proposals);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("abcdf")]
    public async Task A_pipeline_gets_the_replies_of_its_single_commands(string keys)
    {
        var single = new RespClient(new(new SpreadNode(4), new ShardListeners(), "cache", RedisKind.Machine.Id));
        var random = new Prng(1);
        for (int round = 0; round < 40; round++)
        {
            string[] lines =
            [
                .. Enumerable.Range(0, 12).SelectMany(_ => Templates[random.Below(Templates.Length)].Split('|'))
                    .Select(line => string.Join(' ', line.Split(' ').Select(Fill))),
            ];
            var expected = new List<string>();
            foreach (string line in lines) { expected.Add(await single.Do(line)); }
            int cut = 1 + random.Below(lines.Length - 1);
            Assert.Equal(
                string.Join(' ', expected),
                $"{await _client.DoTogether(lines[..cut])} {await _client.DoTogether(lines[cut..])}");
        }

        string Fill(string word) => word == "K" ? keys.Substring(random.Below(keys.Length), 1) : word;
    }

    [Fact]
    public async Task A_transaction_at_a_limit_is_undone_without_its_neighbours()
    {
        Assert.Equal("+OK", await _client.Do("CONFIG SET command-memory-limit 1mb"));
        Assert.Matches(
            @"^:1 \+OK \+QUEUED \+QUEUED -EXECABORT .* \+OK \+QUEUED \*1 :2$",
            await _client.DoTogether(
                "INCR a", "MULTI", "INCR a", "EVAL return(string.rep('x',4e6)) 1 a", "EXEC",
                "MULTI", "INCR a", "EXEC"));
    }

    [Fact]
    public async Task A_shard_without_a_leader_is_asked_once_and_fails_only_its_own_commands()
    {
        await _client.DoTogether("MSET a 0 b 0 c 0 d 0", "GET a");
        _node.Clock.Pass(TimeSpan.FromSeconds(1)); // A draft then asks the shards before it commits.
        _node[3].Outcome = RequestOutcome.NoLeader;
        Assert.Equal(
            $":1 {NoLeader} :2 +OK +QUEUED {NoLeader} :3",
            await _client.DoTogether("INCR b", "INCR a", "INCR b", "MULTI", "INCR a", "EXEC", "INCR b"));
        Assert.Equal(1, _node[3].Refusals);
    }

    [Theory]
    [InlineData("SCAN 0 COUNT 1", false, @"\*1 \$1 b$")]
    [InlineData("SCAN 2251799813685248 COUNT 1", true, @"\*1 \$1 c$")]
    [InlineData("KEYS *", false, @"^\*4 ")]
    [InlineData("DBSIZE", true, "^:4$")]
    [InlineData("INFO keyspace", false, "keys=4,")]
    [InlineData("INFO keyspace", true, "keys=4,")]
    public async Task A_listing_waits_for_an_acknowledged_transaction(string line, bool isAway, string expected)
    {
        TaskCompletionSource settles = HoldSettles();
        Assert.Equal("+OK", await _client.Do("MSET a 1 {a}2 1 b 1 c 1"));
        var part = new PartNode(_node, _keyspace) { Away = { new(3) } };
        var other = new RespClient(isAway ? new(part, new ShardListeners(), "cache", RedisKind.Machine.Id) : _keyspace);

        // The listing runs on other threads, so the hooks must come first. The transaction settles once the listing
        // has made more requests than one attempt needs, or ends an attempt of its own, which the gate would hold too.
        int requests = 0;
        foreach (FakeNode shard in Enumerable.Range(0, 4).Select(i => _node[i]))
        {
            shard.BeforeRead = CountRequest;
            shard.BeforeProposal += command =>
            {
                if (IsSettle(command)) { settles.TrySetResult(); }
                CountRequest();
            };
        }

        Assert.Matches(expected, await other.Do(line));
        Assert.True(settles.Task.IsCompleted, "The listing did not wait.");

        void CountRequest()
        {
            if (Interlocked.Increment(ref requests) == 20) { settles.TrySetResult(); }
        }
    }

    [Theory]
    [InlineData("DBSIZE", ":1")]
    [InlineData("KEYS *", "*1 $1 b")]
    [InlineData("RANDOMKEY", "$1 b")]
    public async Task A_listing_shows_one_moment(string line, string expected)
    {
        await _client.DoTogether("MSET a 0 b 0 c 0 d 0", "DEL b c d", "GET a");
        var other = new RespClient(_keyspace);
        _node[3].BeforeRead = () =>
        {
            _node[3].BeforeRead = null;
            Assert.True(other.DoTogether("SET b 1", "DEL a").IsCompletedSuccessfully);
        };
        Assert.Equal(expected, await _client.Do(line));
    }

    [Fact]
    public async Task An_error_never_answers_a_write_that_some_shards_have_applied()
    {
        await _client.DoTogether("MSET a 0 b 0 c 0 d 0", "GET a");
        _node[3].Outcome = RequestOutcome.NoLeader;
        Assert.Equal($"{NoLeader} $1 0", await _client.DoTogether("FLUSHDB", "GET b"));
        var cluster = new RespClient(_keyspace, isCluster: true);
        Assert.Equal($"{NoLeader} $1 0", await cluster.DoTogether("MSET a 1 b 1", "GET b"));

        // During an upgrade, the shards of a cluster client's command run it independently.
        _node.Level = FeatureLevel.RedisClusterPortDrafts - 1;
        await cluster.Session.TakeAsync(RespClient.Words("MSET a 1 b 1"));
        await cluster.Session.FinishAsync();
        Assert.True(cluster.Session.IsClosing);
    }

    [Fact]
    public async Task A_cluster_clients_pipeline_shares_commits_and_still_refuses_other_commands_across_slots()
    {
        var cluster = new RespClient(_keyspace, isCluster: true);
        string[] writes = [.. Enumerable.Range(0, 50).SelectMany(static i => new[] { $"MSET a {i} b {i}", "INCR c" })];
        int before = _node[3].Proposals;
        Assert.EndsWith("+OK :50", await cluster.DoTogether(writes), StringComparison.Ordinal);
        Assert.InRange(_node[3].Proposals - before, 1, 5);

        Assert.Matches(
            @"^\+OK -CROSSSLOT .* \+OK -CROSSSLOT a script .* \*2 \$1 3 \$1 4$",
            await cluster.DoTogether(
                "MSET a 1 b 2", "RENAME a b", "MSET a 3 b 4", "EVAL return(redis.call('del',ARGV[1])) 1 a b",
                "MGET a b"));
    }

    [Fact]
    public async Task A_cluster_client_reads_several_slots_at_one_moment()
    {
        await _client.DoTogether("MSET a 0 b 0", "GET a");
        var other = new RespClient(_keyspace);
        _node[3].BeforeRead = () =>
        {
            _node[3].BeforeRead = null;
            Assert.True(other.DoTogether("SET b 1", "SET a 1").IsCompletedSuccessfully);
        };
        Assert.Equal("*2 $1 1 $1 1", await new RespClient(_keyspace, isCluster: true).Do("MGET b a"));
    }

    [Fact]
    public async Task The_keyspace_events_of_a_pipeline_keep_its_order()
    {
        var subscriber = new RespClient(_keyspace);
        await _client.Do("CONFIG SET notify-keyspace-events E$");
        await subscriber.Do("SUBSCRIBE __keyevent@0__:set");
        await _client.DoTogether("SET a 1", "SET b 1", "SET a 2", "SET c 1", "SET b 2");
        Assert.Equal("abacb", string.Concat((await subscriber.Do("PING")).Split(' ').Where(static w => w.Length == 1)));
    }

    [Fact]
    public async Task A_flush_frees_the_memory_of_a_cache_at_once()
    {
        await _client.DoTogether("CONFIG SET maxmemory 1mb", "MSET a 1 b 1", "FLUSHALL");
        Assert.Contains("used_memory:0 ", await _client.Do("INFO memory"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pipeline_and_a_count_follow_a_split()
    {
        var node = new SpreadNode(4) { IsSplitting = true };
        Assert.Equal(":1 :1 :1 :2", await Connect().DoTogether("INCR b", "INCR c", "INCR b2", "INCR c"));
        Assert.Contains("keys=3,", await Connect().Do("INFO keyspace"), StringComparison.Ordinal);

        RespClient Connect() => new(new(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
    }

    private TaskCompletionSource HoldSettles()
    {
        var gate = new TaskCompletionSource();
        foreach (FakeNode shard in Enumerable.Range(0, 4).Select(i => _node[i]))
        {
            shard.BeforeProposal = command => shard.Gate = IsSettle(command) ? gate.Task : Task.CompletedTask;
        }

        return gate;
    }

    private static bool IsSettle(ReadOnlyMemory<byte> command) =>
        TransactionCommand.Is(command.Span) && TransactionCommand.Decode(command.Span) is TransactionCommand.Settle;
}
