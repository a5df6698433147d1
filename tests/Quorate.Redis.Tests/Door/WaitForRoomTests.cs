using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Writes wait for the memory of their replies before they have any effect.</summary>
public sealed class WaitForRoomTests
{
    private const int Budget = 16 * 1024 * 1024;

    private static readonly string Job = new('j', 70_000);

    private readonly RequestMemory _memory = new(Budget);
    private readonly SpreadNode _node;
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public WaitForRoomTests()
    {
        var listeners = new ShardListeners();
        _node = new(4, listeners);
        _keyspace = new(_node, listeners, "cache", RedisKind.Machine.Id) { Memory = _memory };
        _client = new(_keyspace);
    }

    [Theory]
    [InlineData("LPOP a")]
    [InlineData("BRPOP a 0")]
    [InlineData("LMOVE a {a}2 LEFT LEFT")]
    [InlineData("SET {a}2 1|LPOP a 1")]
    [InlineData("MULTI|LPOP a|EXEC")]
    [InlineData("EVAL return(redis.call('lpop',KEYS[1])) 1 a")]
    [InlineData("LMOVE a b LEFT LEFT")]
    [InlineData("BLMOVE a b LEFT LEFT 0")]
    [InlineData("MULTI|SET b 1|LPOP a|EXEC")]
    [InlineData("SET b 1|LPOP a", true)]
    [InlineData("BRPOP a 0", false, true)]
    public async Task A_pop_leaves_its_job_until_the_reply_has_room(
        string lines, bool isCluster = false, bool isAway = false)
    {
        var away = new PartNode(_node, _keyspace) { Away = { new(5) } };
        RedisKeyspace door =
            isAway ? new(away, new ShardListeners(), "cache", RedisKind.Machine.Id) { Memory = _memory } : _keyspace;
        await _client.DoTogether($"RPUSH a {Job} {Job}", "RPUSH c small");
        using var other = new MemoryClient(_keyspace, "other", static () => { });
        Assert.True(_memory.TryTake(Budget));
        await other.Replies.GrowAsync(Budget, TestContext.Current.CancellationToken); // It has the overdraft.

        Task<string> pop = new RespClient(door, isCluster).DoTogether(lines.Split('|'));
        await Eventually.TrueAsync(() => _memory.Replies.HasQueue || pop.IsCompleted);
        Assert.Equal(":2", await _client.Do("LLEN a"));
        Assert.Equal("$5 small $5 small", await _client.DoTogether("LMOVE c d LEFT LEFT", "LPOP d"));
        other.Replies.Shrink(0);
        Assert.EndsWith(Job, await pop, StringComparison.Ordinal);
        Assert.Equal((":1", Budget, 0L), (await _client.Do("LLEN a"), _memory.Taken, _memory.Overdrawn));
    }

    [Theory]
    [InlineData("INCR {a}n|GETSET a 1", false)]
    [InlineData("INCR b|GETSET a 1", true)]
    [InlineData("MULTI|INCR {a}n|GET a|EXEC", false)]
    public async Task A_write_gets_its_reply_if_the_memory_runs_out_while_it_commits(string lines, bool isCluster)
    {
        var writer = new RespClient(_keyspace, isCluster);
        await _client.DoTogether($"SET a {Job}", "SET b 1");
        var gate = new TaskCompletionSource();
        _node[0].Gate = _node[3].Gate = gate.Task;
        Task<string> write = writer.DoTogether(lines.Split('|'));
        await Eventually.TrueAsync(() => writer.Session.Output.Client.IsPromised(Job.Length));
        using var other = new MemoryClient(_keyspace, "other", static () => { });
        Assert.True(_memory.TryTake(Budget));
        other.Replies.Overdraw(2 * Budget);
        gate.SetResult();
        await Eventually.TrueAsync(() => write.IsCompleted, "the reply");
        Assert.EndsWith(Job, await write, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_pop_that_blocks_at_another_member_keeps_its_job_and_its_place(bool isShort) => Task.Run(async () =>
    {
        var time = new SteppedScheduler();
        var cluster = new DoorCluster(time);
        cluster.Members[2].LacksSecondShard = true;
        RequestMemory memory = cluster.Members[2].Door.Memory;
        using var other = new MemoryClient(memory, time, "other", static () => { });
        await other.Replies.GrowAsync(isShort ? memory.Bytes : 0, CancellationToken.None);
        memory.Add(isShort ? memory.Bytes : 0);
        Task<string> first = Do(2, "BLPOP a 0");
        Task<string>? second = isShort ? null : Do(0, "BLPOP a 0");
        Assert.Equal(":1", await Do(0, $"RPUSH a {Job}"));
        cluster.Members[0].Door.Blocked.Wake(0, "a"u8, "rpush"u8); // These shards report no changes.
        time.Clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(isShort ? ":1" : ":0", await Do(0, "LLEN a"));
        other.Dispose();
        time.Clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((true, false), (first.IsCompleted, second is { IsCompleted: true }));
        Assert.EndsWith(Job, await first, StringComparison.Ordinal);

        Task<string> Do(int member, string line)
        {
            Task<string> reply = cluster.Connect(member).Do(line);
            time.Clock.Advance(TimeSpan.FromSeconds(1));
            return reply;
        }
    }, TestContext.Current.CancellationToken);

    [Theory]
    [InlineData("EVAL return(1) 0", 1000, "GET b", false)]
    [InlineData("LPOP a", 1000, "GET b", false)]
    [InlineData("LPOP a", 999, "GET b", true)]
    [InlineData("MULTI|LPOP a", 1000, "EXEC|GET b", true)]
    public async Task Replies_are_protected_until_the_job_has_left(string first, int pause, string next, bool holds)
    {
        _client.Session.ReceivedAt = 0;
        await _client.DoTogether(first.Split('|'));
        _client.Session.ReceivedAt = pause;
        await _client.DoTogether(next.Split('|'));
        Assert.Equal(holds, _client.Session.Output.Client.TakesJobs);
    }

    // The size of each group depends on the memory that the group before it has released. Real threads would race.
    [Fact]
    public Task Large_moves_from_one_queue_share_commits() => Task.Run(static async () =>
    {
        (var time, var listeners) = (new SteppedScheduler(), new ShardListeners());
        var node = new SpreadNode(4, listeners);
        var keyspace = new RedisKeyspace(node, listeners, "cache", RedisKind.Machine.Id, time) { Memory = new(Budget) };
        var client = new RespClient(keyspace);
        await client.Do("SET {b}2 1");
        for (int i = 0; i < 20; i++) { await client.Do($"RPUSH a {Job}"); }
        node[3].Gate = time.DelayAsync(TimeSpan.FromMilliseconds(1));
        Task<string>[] moves = [.. Enumerable.Range(0, 20).Select(_ => new RespClient(keyspace).Do("RPOPLPUSH a b"))];
        time.Clock.Advance(TimeSpan.FromSeconds(1));
        Assert.All(moves, static move => Assert.True(move.IsCompleted));
        Assert.Equal(":0", await client.Do("LLEN a"));
        Assert.InRange(keyspace.Driver.Attempts, 2, 7);
    }, TestContext.Current.CancellationToken);

    [Fact]
    public async Task Only_as_many_moves_commit_at_once_as_the_budget_holds()
    {
        const int Workers = 200;
        await _client.DoTogether(["SET b 1", .. Enumerable.Range(0, Workers).Select(i => $"RPUSH {{a}}{i} {Job}")]);
        var gate = new TaskCompletionSource();
        _node[0].Gate = _node[3].Gate = gate.Task;
        long before = _keyspace.Driver.Attempts;
        Task<string>[] moves =
        [
            .. Enumerable.Range(0, Workers).Select(i => new RespClient(_keyspace).Do($"RPOPLPUSH {{a}}{i} {{b}}{i}")),
        ];
        await Eventually.TrueAsync(() => _memory.Replies.HasQueue);
        Assert.InRange(_keyspace.Driver.Attempts - before, 0, Budget / 2 / (4 * Job.Length));
        gate.SetResult();
        Assert.All(await Task.WhenAll(moves), static reply => Assert.Equal($"${Job.Length} {Job}", reply));
        Assert.Equal((0, 0), (_memory.Taken, _memory.Overdrawn));
    }
}
