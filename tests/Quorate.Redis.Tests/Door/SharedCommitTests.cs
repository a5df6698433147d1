using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Redis.Tests.Door;

/// <summary>Group commit and packed locks. The tags b, c, d and a lie in the four shards, in this order.</summary>
public sealed class SharedCommitTests
{
    private static readonly TimeSpan GroupWait = TimeSpan.FromMilliseconds(500); // The clock does not skip so much.

    private readonly ShardListeners _listeners = new();
    private readonly SpreadNode _node;
    private RedisKeyspace _keyspace;

    public SharedCommitTests()
    {
        _node = new(4, _listeners);
        _keyspace = Open(ungroupedJobs: 0);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Pipelines_without_common_keys_share_a_commit()
    {
        _keyspace = Open(RedisBudgets.Default.UngroupedJobs);
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        var gate = new TaskCompletionSource();
        _node[3].Gate = gate.Task;
        long before = _keyspace.Driver.Attempts;
        Task<string>[] replies = [.. Enumerable.Range(0, 50).Select(i => Count(i, "bcda"))];
        gate.SetResult();
        Assert.Equal(Enumerable.Range(0, 50).Select(static i => $":{i} :{i} :{i} :{i}"), await Task.WhenAll(replies));
        Assert.Equal(RedisBudgets.Default.UngroupedJobs + 1, _keyspace.Driver.Attempts - before);
    }

    [Theory]
    [InlineData(RequestOutcome.NoLeader)]
    [InlineData(RequestOutcome.NoSpace)]
    public async Task No_pipeline_fails_because_of_the_shard_of_a_neighbour(RequestOutcome outcome)
    {
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        _node[3].Outcome = outcome;
        Task<string>[] replies = [Count(1, "bcb"), Count(2, "bab"), Count(3, "bdb")];
        _node.Clock.Pass(GroupWait);
        Assert.Equal((":1 :1 :1", ":3 :3 :3"), (await replies[0], await replies[2]));
        Assert.Matches("^:2 -.* :2$", await replies[1]);
    }

    [Fact]
    public async Task No_pipeline_waits_for_the_lock_of_a_neighbour()
    {
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        await PrepareAsync(number: 1, age: 1, "{a}2.1");
        var gate = new TaskCompletionSource();
        int prepares = 0;
        _node[3].BeforeProposal = _ => _node[3].Gate = ++prepares > 1 ? gate.Task : Task.CompletedTask;
        Task<string>[] replies = [Count(1, "bcb"), Count(2, "bab")];
        _node.Clock.Pass(GroupWait);
        Assert.Equal(":1 :1 :1", await replies[0].WaitAsync(TimeSpan.FromMinutes(1), Stop));
        gate.SetResult();
        await SendAsync(new Settle([new(new(1, 1), LogIndex.Zero)]));
        Assert.Equal(":2 :2 :2", await replies[1]);
    }

    // Only the loss of the coordinator leaves the outcome unknown.
    [Fact]
    public async Task Every_pipeline_of_a_group_uses_its_coordinator()
    {
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        int[] decisions = new int[4];
        foreach (int shard in Enumerable.Range(0, 4))
        {
            _node[shard].BeforeProposal = command => decisions[shard] += Decode(command.Span) is Decide ? 1 : 0;
        }

        Task<string>[] replies = [Count(1, "bbbbdbbbb"), Count(2, "cdc"), Count(3, "aca")];
        _node.Clock.Pass(GroupWait);
        await Task.WhenAll(replies);
        Assert.Equal([0, 0, 1, 1], decisions);
    }

    [Fact]
    public async Task Each_client_of_a_group_gets_its_invalidations_before_its_replies()
    {
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        var client = new RespClient(_keyspace);
        await client.DoTogether("HELLO 3", "CLIENT TRACKING ON", "GET {a}1");
        var gate = new TaskCompletionSource();
        _node[3].BeforeProposal = command => _node[3].Gate = Decode(command.Span) is Settle ? gate.Task : _node[3].Gate;
        Task<string> other = Count(1, "bcb");
        Task<string> own = client.DoTogether("INCR {b}1", "INCR {a}1", "INCR {c}1");
        _node.Clock.Pass(GroupWait);
        await Eventually.HoldsAsync(() => Assert.Equal(1, _node[3].Waiting));
        Assert.False(own.IsCompleted);
        gate.SetResult();
        Assert.Contains("invalidate *1 $4 {a}1", await own, StringComparison.Ordinal);
        await other;
    }

    [Fact]
    public async Task A_client_drops_its_cache_if_a_shard_may_not_have_applied_its_write()
    {
        await Do("MSET a 0 b 0 c 0 d 0", "DBSIZE");
        var client = new RespClient(_keyspace);
        await client.DoTogether("HELLO 3", "CLIENT TRACKING ON", "GET a");
        _node[3].BeforeProposal = command =>
            _node[3].Outcome = Decode(command.Span) is Settle ? RequestOutcome.Unknown : RequestOutcome.Done;
        Assert.Equal("+OK >2 $10 invalidate _", await client.Do("MSET b 1 a 1"));
    }

    [Theory]
    [InlineData(FeatureLevel.SixthRelease, 1)]
    [InlineData(FeatureLevel.FifthRelease, 100)]
    public void The_locks_of_a_part_take_one_row_once_all_members_can_read_it(int level, int rows)
    {
        var store = new CheckedStore(new RedisMachine(new KeyCacheMemory(bytes: 0, secret: default)));
        var locks = new LockSet();
        PartOf([.. Enumerable.Range(0, 100).Select(static i => $"{{a}}{i}")]).AddLocks(locks, level, maxKeyLocks: 2000);
        LockTable.Take(store, locks, new(1, 1), age: 1);
        Assert.Equal(rows, store.Count);
    }

    // A part with one lock has a row for it, and so have the parts for which the packed row has no room.
    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public async Task Packed_locks_conflict_as_rows_do_and_survive_a_restart(int otherParts)
    {
        await Do("SET a 0");
        int rows = _node[3].RowKeys.Count;
        var held = new List<ulong> { 100 };
        for (ulong i = 1; i <= (ulong)otherParts; i++)
        {
            Assert.Equal(TransactionStatus.Done, await PrepareAsync(i, age: 5, $"{{a}}x{i}", $"{{a}}y{i}"));
            held.Add(i);
        }

        Assert.Equal(TransactionStatus.Done, await PrepareAsync(100, age: 5, "{a}written", "{a}read"));
        _node[3].ApplyAsHost(static (machine, store) => machine.Open(store));
        Assert.Equal(TransactionStatus.Wait, await PrepareAsync(101, age: 4, "{a}written"));
        Assert.Equal(TransactionStatus.Conflict, await PrepareAsync(102, age: 6, "{a}written", "{a}free"));
        Assert.Equal(TransactionStatus.Done, await PrepareAsync(103, age: 6, "{a}free", "{a}read"));
        Assert.Equal(TransactionStatus.Conflict, await SendAsync(WholeShard(104)));
        _node[3].ApplyAsHost(static (_, store) => Assert.Equal(
            [true, true, false, true, false, true],
            [
                KeyLocks.Blocks(store, "{a}written"u8, isWrite: false),
                KeyLocks.Blocks(store, "{a}read"u8, isWrite: true),
                KeyLocks.Blocks(store, "{a}read"u8, isWrite: false),
                KeyLocks.Blocks(store, "{a}free"u8, isWrite: false),
                KeyLocks.Blocks(store, "{a}other"u8, isWrite: true),
                LockTable.Blocks(store, lower: default, upper: default, isWrite: false),
            ]));

        await SendAsync(new Settle([.. held.Select(static number => new Settlement(new(1, number), LogIndex.Zero))]));
        Assert.Equal(TransactionStatus.Conflict, await PrepareAsync(105, age: 7, "{a}free"));
        await SendAsync(new Settle([new(new(1, 103), LogIndex.Zero)]));
        Assert.Equal(rows, _node[3].RowKeys.Count);

        static Prepare WholeShard(ulong number) => new(
            new(1, number), 6, default, new EffectPart(SlotRange.Count - 1) { Needs = PartNeeds.ReadsShard }.Encode());
    }

    // It writes all its keys but {a}read.
    private static EffectPart PartOf(string[] keys)
    {
        var part = new EffectPart(SlotRange.Count - 1);
        part.Keys.AddRange(keys.Select(static key =>
            new PartKey(database: 0, RespClient.Words(key).Memory(0), stamp: 0) { IsWritten = key != "{a}read" }));
        return part;
    }

    private RedisKeyspace Open(int ungroupedJobs) => new(_node, _listeners, "cache", RedisKind.Machine.Id)
    {
        Budgets = new() { UngroupedJobs = ungroupedJobs, GroupWaitMilliseconds = (int)GroupWait.TotalMilliseconds },
    };

    private Task<string> Do(params string[] lines) => new RespClient(_keyspace).DoTogether(lines);

    // Sends a pipeline that adds the client's number to a new key for each tag.
    private Task<string> Count(int client, string tags) =>
        Do([.. tags.Select((tag, i) => $"INCRBY {{{tag}}}{client}.{i} {client}")]);

    private Task<TransactionStatus> PrepareAsync(ulong number, ulong age, params string[] keys) =>
        SendAsync(new Prepare(new(1, number), age, default, PartOf(keys).Encode()));

    private async Task<TransactionStatus> SendAsync(TransactionCommand command) =>
        (await _node.SendAsync(new(5), command, Stop)).Status;
}
