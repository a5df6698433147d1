using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Three members use the keys a and b, which lie in two shards. The first member leads both.</summary>
public sealed class BusyKeyTests
{
    private const string Script = "redis.call('incr',KEYS[1]);return(redis.call('incr',KEYS[2]))";
    private const string Count = $"EVAL {Script} 2 a b";
    private const int Rounds = 50;

    private readonly SteppedScheduler _time = new();
    private readonly DoorCluster _cluster;

    public BusyKeyTests()
    {
        _cluster = new(_time);
        foreach (FakeNode shard in Shards)
        {
            (shard.OtherLeader, shard.Levels) = (_cluster.Members[0].Node, []);
            shard.BeforeProposal = _ => shard.Gate = Delay(4);
        }
    }

    private FakeNode[] Shards => [_cluster.Shards[0], _cluster.Shards[1]];

    private long Attempts => _cluster.Members.Sum(static member => member.Door.Driver.Attempts);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task The_clients_of_all_members_share_one_commit_in_each_round(int members) => RunAsync(async () =>
    {
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async i =>
        {
            RespClient client = _cluster.Connect(i % members);
            for (int round = 0; round < Rounds; round++)
            {
                await client.Do(Count);
                await Delay(i % members == 0 ? 5 : 1); // The shards have settled by then.
            }
        }));
        Assert.InRange(Attempts, Rounds, Rounds + 30);
        Assert.Equal("*2 $3 300 $3 300", await _cluster.Connect(0).Do("MGET a b"));
    });

    [Fact]
    public Task A_blocking_pop_aborts_no_transaction_on_its_busy_key() => RunAsync(async () =>
    {
        await _cluster.Connect(0).Do($"RPUSH {{a}}q {string.Join(' ', Enumerable.Range(0, Rounds))}");
        await Task.WhenAll(((string[])["BLPOP {a}q 0", "MULTI|RPUSH {a}q x|INCR b|EXEC"]).Select(async lines =>
        {
            RespClient client = _cluster.Connect(0);
            for (int round = 0; round < Rounds; round++) { await client.DoTogether(lines.Split('|')); }
        }));
        Assert.InRange(Shards.Sum(static shard => shard.Proposals), 3 * Rounds, (3 * Rounds) + 30);
    });

    [Fact]
    public Task A_commit_after_a_commit_needs_no_round_of_reads() => RunAsync(async () =>
    {
        RespClient client = _cluster.Connect(0);
        await client.Do(Count);
        Assert.Equal(0, await ReadsOfAsync(Count));
        Assert.Equal(2, await ReadsOfAsync("MGET a b"));

        // No commit checks these reads.
        Assert.Equal(1, await ReadsOfAsync("EVAL return(redis.call('get','a')) 2 a b"));
        Assert.NotEqual(0, await ReadsOfAsync("EVAL return(redis.call('publish','news','x')) 2 a b"));

        async Task<int> ReadsOfAsync(string line)
        {
            Array.ForEach(Shards, static shard => shard.Levels!.Clear());
            await client.Do(line);
            return Shards.Sum(static shard => shard.Levels!.Count(static level => level == ReadLevel.Linearizable));
        }
    });

    // The call breaks while the turn waits, prepares, decides or settles. The leader goes on regardless.
    [Fact]
    public Task A_forwarded_command_runs_once_whenever_its_call_breaks() => RunAsync(async () =>
    {
        RespClient client = Forwarding();
        for (int milliseconds = 1; milliseconds <= 50; milliseconds++)
        {
            int after = milliseconds;
            _cluster.Carry = async (request, call) =>
            {
                if (request.Body.Span[0] != (byte)QueryCode.Turn) { return await call; }
                await Delay(after);
                return new ProposeResult(RequestOutcome.Unknown, default);
            };
            Task<string> earlier = _cluster.Connect(0).Do("MSET a 0 {b}2 0");
            Assert.Equal($":{milliseconds}", await client.Do(Count));
            await earlier;
            await Delay(100);
        }
    });

    [Fact]
    public Task A_forwarded_command_keeps_its_scripts_database_protocol_and_rights() => RunAsync(async () =>
    {
        RespClient client = Forwarding();
        await client.DoTogether("ACL SETUSER some on >secret ~a ~b +@all", "HELLO 3 AUTH some secret", "SELECT 1");
        long before = _cluster.Members[1].Door.Driver.Attempts;
        string hash = RedisPart.HashOfScript(System.Text.Encoding.ASCII.GetBytes(Script));
        Assert.Equal("_", await client.Do("LMOVE a b LEFT LEFT"));
        Assert.Equal(":1 :2", await client.DoTogether(Count, $"EVALSHA {hash} 2 a b"));
        Assert.StartsWith("-", await client.Do("EVAL return(redis.call('incr','c')) 2 a b"), StringComparison.Ordinal);
        Assert.Contains("object $1 c ", await client.Do("ACL LOG"), StringComparison.Ordinal);
        Assert.Equal(before, _cluster.Members[1].Door.Driver.Attempts);
    });

    [Fact]
    public Task No_command_is_forwarded_during_an_upgrade() => RunAsync(async () =>
    {
        (_cluster.Level, int calls) = (FeatureLevel.FifthRelease - 1, _cluster.Calls);
        Assert.Equal((":1", calls), (await Forwarding().Do(Count), _cluster.Calls));
    });

    private RespClient Forwarding()
    {
        _cluster.Members[1].Door.BusyKeys.Add([MurmurHash.Compute("a"u8)]);
        return _cluster.Connect(1);
    }

    private Task Delay(int milliseconds) => _time.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));

    private Task RunAsync(Func<Task> test) => Task.Run(async () =>
    {
        foreach (Func<Task> step in (Func<Task>[])[() => _cluster.Connect(0).Do("MSET a 0 b 0"), test])
        {
            Task running = step();
            _time.Clock.Advance(TimeSpan.FromSeconds(20));
            Assert.True(running.IsCompleted);
            await running;
        }
    });
}
