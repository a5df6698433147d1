using Quorate.Core;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Keeps a cache below its limit: on the node that leads, which sees most uses of keys, it looks at some keys of chance and lets those go by the log that are worth least. Of several
/// groups each has its part of the limit.
/// </summary>
internal sealed class CacheEvictor(RedisKeyspace keyspace)
{
    private const int Samples = 16; // Together; and so many times.
    private const int MostRounds = 1000;
    private const long EnoughRoom = 16 * 1024 * 1024; // Bytes.

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(100);

    private int _isAtWork;
    private volatile Task _work = Task.CompletedTask;
    private volatile bool _isTight; // Or nobody has looked yet.

    /// <summary>True if <see cref="SettleAsync"/> would not wait.</summary>
    public bool IsSettled => !_isTight || _work.IsCompleted;

    /// <summary>The cache is nearly full. Returns at once.</summary>
    public void Begin()
    {
        if (Interlocked.Exchange(ref _isAtWork, 1) != 0) { return; }
        _isTight = true;
        var ended = new TaskCompletionSource();
        _work = ended.Task;
        keyspace.Scheduler.Begin(() => _ = WorkAsync(ended));
    }

    /// <summary>Waits while keys go and little room is left: who writes faster than that would leave the choice to the machine, which knows nothing of reads.</summary>
    public ValueTask SettleAsync() =>
        IsSettled ? default : new(Task.WhenAny(_work, keyspace.Scheduler.DelayAsync(Patience)));

    private async Task WorkAsync(TaskCompletionSource ended)
    {
        try { await keyspace.Node.Supervisor.RunAsync("redis-eviction", EvictAsync).ConfigureAwait(false); }
        finally
        {
            Volatile.Write(ref _isAtWork, 0);
            ended.SetResult();
        }
    }

    private async Task EvictAsync()
    {
        try
        {
            bool isAnyTight = false; // Of those that it has gone through.
            foreach (ShardId shard in keyspace.Shards) { isAnyTight |= await EvictAsync(shard, isAnyTight).ConfigureAwait(false); }
        }
        catch (CorruptFileException)
        {
            // Whoever reads next meets the damage too, and the node heals it.
        }
    }

    // True if little room is left in the group.
    private async Task<bool> EvictAsync(ShardId shard, bool isAnyTight)
    {
        bool isTight = false;
        for (int round = 0; round < MostRounds && keyspace.Node.StatusOf(shard) is { Role: Role.Leader }; round++)
        {
            ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false);
            if (read.View is not { } view) { break; }
            List<EvictionCandidate> gone;
            using (view) { gone = Choose(view, ref isTight); }
            _isTight = isAnyTight || isTight;
            if (gone.Count == 0) { break; }
            var command = new ByteWriter();
            Eviction.Write(command, gone);
            if ((await keyspace.ShardClient.ProposeAsync(shard, command.ToArray()).ConfigureAwait(false)).Outcome != RequestOutcome.Done) { break; }
        }

        return isTight;
    }

    // Empty: there is room.
    private List<EvictionCandidate> Choose(IReadView view, ref bool isTight)
    {
        if (MemoryLimit.Read(view) is not { IsRoomy: false, Policy: not EvictionPolicy.NoEviction } limit) { return []; }
        isTight = limit.Share - limit.Used < Math.Max(limit.Share / 32, EnoughRoom);
        if (new StructureReader(view, 0, unixTime: 0, seed: 0).IsFlushing) { return []; } // Room comes by itself.
        var some = new Dictionary<(int, string), EvictionCandidate>();
        for (int i = 0; i < Samples; i++)
        {
            var reader = new StructureReader(view, 0, unixTime: 0, seed: keyspace.Scheduler.NextRandom());
            foreach (EvictionCandidate one in reader.Sample(Samples, Eviction.NeedsEnd(limit.Policy))) { some[(one.Database, Convert.ToBase64String(one.Key))] = one; }
        }

        KeyUses uses = keyspace.Configuration.Uses ?? new KeyUses(keyspace.Scheduler);
        int count = Math.Clamp(some.Count / 4, 1, keyspace.Budgets.ChosenEvictions);
        return [.. some.Values.OrderBy(one => uses.WorthOf(one, limit.Policy)).Take(count)];
    }
}
