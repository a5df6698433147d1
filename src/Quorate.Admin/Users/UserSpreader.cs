using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Copies the cluster's users and its lock from the default keyspace to the others. Any number of members may do so at
/// once: the state machines refuse a stale copy. ClusterUsers.md explains why. Any thread.
/// </summary>
/// <param name="node">A member with a replica of the default keyspace.</param>
/// <param name="takesKeys">True for the id of a kind that checks access keys. No other kind gets their secrets.</param>
internal sealed class UserSpreader(INodeClient node, Func<int, bool> takesKeys)
{
    private const int MaxParallel = 128;
    private const int MaxBytesInFlight = 4 * 1024 * 1024;

    // A command must name the late keyspaces before its client's default timeout of 5 s.
    private static readonly TimeSpan MaxWithoutProgress = TimeSpan.FromSeconds(2.5);
    private static readonly TimeSpan MaxAttempt = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan FirstAttempt = TimeSpan.FromMilliseconds(100);

    private SharedPasses? _shared;

    /// <summary>True if this member leads the default keyspace.</summary>
    public bool LeadsDefault => node.StatusOf(ShardId.First)?.LeaderNode == node.Node;

    /// <summary>Brings keyspaces up to date. Returns an error that names those without progress, or null.</summary>
    /// <param name="stop">Gives up.</param>
    /// <param name="only">The name of one keyspace; null for all of them.</param>
    public async ValueTask<RpcError?> SpreadAsync(CancellationToken stop, string? only = null)
    {
        if (!await IsInUseAsync(stop).ConfigureAwait(false)) { return null; }
        long progressed = node.Time.GetTimestamp();
        var progress = new SpreadProgress();
        for (TimeSpan patience = FirstAttempt; ; patience = patience * 2 < MaxAttempt ? patience * 2 : MaxAttempt)
        {
            SpreadPass pass = only is null
                ? await JoinAsync(patience, progress, stop).ConfigureAwait(false)
                : await PassAsync(only, patience, stop).ConfigureAwait(false);
            if (progress.Add(pass)) { progressed = node.Time.GetTimestamp(); }
            if (progress.Late.Count == 0) { return null; }
            if (stop.IsCancellationRequested || node.Time.GetElapsedTime(progressed) > MaxWithoutProgress)
            {
                return RpcErrors.UsersNotCopied(progress.Late);
            }

            await Task.Delay(ClusterRecords.BetweenAttempts, node.Time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt for each keyspace. Returns true if all are up to date.</summary>
    public async ValueTask<bool> TrySpreadAsync(CancellationToken stop) =>
        await PassAsync(only: null, MaxAttempt, stop).ConfigureAwait(false) is { Obstacles.Count: 0 } pass
        && pass.Copies.All(static copy => copy.IsDone);

    /// <summary>True once this member knows that an operator has granted a keyspace or locked the cluster.</summary>
    public async ValueTask<bool> IsInUseAsync(CancellationToken stop) =>
        node.Keyspaces.LockVersion != 0 || await StateAsync(stop).ConfigureAwait(false) is { IsSource: true };

    /// <summary>The state of the users in this member's replica of the default keyspace; null without one.</summary>
    public async ValueTask<KvAuthState?> StateAsync(CancellationToken stop)
    {
        using IReadView? view = (await node.ReadAsync(ShardId.First, ReadLevel.Local, stop).ConfigureAwait(false)).View;
        return view is null ? null : AuthQueries.State(view);
    }

    private static SpreadPass Blocked(IReadOnlyList<string> names) => new([], IsLocked: false, names);

    // Passes that ran at the same time would refuse each other's copies. A pass outlives a request that gives up.
    private async ValueTask<SpreadPass> JoinAsync(TimeSpan patience, SpreadProgress progress, CancellationToken stop)
    {
        SharedPasses shared = LazyInitializer.EnsureInitialized(
            ref _shared, () => new SharedPasses(timeout => PassAsync(only: null, timeout, CancellationToken.None)));
        try
        {
            return await shared.JoinAsync(patience).WaitAsync(stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return Blocked(progress.Late.Count > 0 ? progress.Late : ["any that have not answered"]);
        }
    }

    private async ValueTask<SpreadPass> PassAsync(string? only, TimeSpan patience, CancellationToken stop)
    {
        bool isCurrent = await WithinAsync(MaxAttempt, attempt => CatchUpAsync(node.ClusterShard, attempt), stop)
            .ConfigureAwait(false);
        KeyspaceList list = node.Keyspaces;
        Keyspace[] keyspaces = only is null ? [.. list.All] : list.Find(only) is { } one ? [one] : [];
        if (node.Level < FeatureLevel.ClusterUsers)
        {
            return Blocked([.. keyspaces.Select(static each => each.Name)]);
        }

        // The marks are read before the source, so that a copy is never older than the one that it replaces.
        var marks = new ConcurrentDictionary<ShardId, AccessVersion?>();
        await ForEachAsync(keyspaces, MaxParallel, async keyspace => marks[keyspace.Shard] = await WithinAsync(
            patience, attempt => AccessQuestions.MarkAsync(node, keyspace.Shard, attempt), stop).ConfigureAwait(false))
            .ConfigureAwait(false);
        UserSource? source =
            await WithinAsync(MaxAttempt, attempt => ReadAsync(keyspaces, attempt), stop).ConfigureAwait(false);
        bool lacksLock = source is null
            ? node.AccessVersionOf(ShardId.First) is { RequiresLogin: false } && LeadsDefault
            : !source.State.IsLocked && source.Released != list.LockVersion;
        if (list.IsLocked && lacksLock)
        {
            // No operator has unlocked the cluster. The default keyspace was restored or recovered to an older state.
            if (isCurrent) { await WithinAsync(MaxAttempt, LockDefaultAsync, stop).ConfigureAwait(false); }
            return Blocked([KeyspaceRules.DefaultName]);
        }

        // A restored data directory can have grants before all members have reported the level that they need.
        if (source is null || node.Level < source.Level)
        {
            return Blocked([KeyspaceRules.DefaultName, .. keyspaces.Select(static each => each.Name)]);
        }

        // The cluster's records say "locked" only while the keyspaces do, or those would not be served.
        bool isLocked = source.State.IsLocked;
        if (!isLocked && (list.IsLocked || list.LockVersion == 0))
        {
            isCurrent &= await SetLockAsync(list, isLocked: false, stop).ConfigureAwait(false);
        }

        isLocked |= node.Keyspaces.IsLocked && list.IsLocked;
        CopyResult[] copies = await CopyAsync(keyspaces, marks, source, isLocked, stop).ConfigureAwait(false);
        if (source.State.IsLocked && !list.IsLocked && only is null)
        {
            // A keyspace that was created meanwhile lacks its copy, and needs another pass.
            isCurrent &= await SetLockAsync(list, isLocked: true, stop).ConfigureAwait(false)
                && node.Keyspaces.Next == list.Next;
        }

        return new(copies, isLocked, isCurrent ? [] : ["any that were just created"]);
    }

    private async ValueTask<CopyResult[]> CopyAsync(
        Keyspace[] keyspaces, ConcurrentDictionary<ShardId, AccessVersion?> marks, UserSource source, bool isLocked,
        CancellationToken stop)
    {
        Dictionary<ShardId, WantedCopy> wanted = [];
        long largest = 1;
        foreach (IGrouping<(string Name, int Machine), Keyspace> alike in
            keyspaces.GroupBy(keyspace => (source.GrantedName(keyspace.Name), keyspace.Machine)))
        {
            (string name, int machine) = alike.Key;
            var copy = new WantedCopy(source, name, machine, isLocked, takesKeys(machine));
            foreach (ShardId shard in alike.Select(static keyspace => keyspace.Shard))
            {
                wanted[shard] = copy;
                if (marks[shard] is { } mark) { largest = Math.Max(largest, copy.BytesAfter(mark)); }
            }
        }

        var copies = new ConcurrentBag<CopyResult>();
        await ForEachAsync(keyspaces, (int)Math.Clamp(MaxBytesInFlight / largest, 1, MaxParallel), async keyspace =>
        {
            ShardId shard = keyspace.Shard;
            bool isDone = marks[shard] is { } mark && (wanted[shard].After(mark) is not { } copy || await WithinAsync(
                MaxAttempt, attempt => AccessQuestions.CopyAsync(node, shard, copy, attempt), stop)
                .ConfigureAwait(false));
            AccessVersion? rival = !isDone && node.AccessVersionOf(shard)?.Sequence > marks[shard]?.Sequence
                ? await WithinAsync(MaxAttempt, attempt => CurrentMarkAsync(shard, attempt), stop).ConfigureAwait(false)
                : null;
            copies.Add(new(keyspace.Name, shard, marks[shard], isDone, rival));
        }).ConfigureAwait(false);
        return [.. copies];
    }

    private async ValueTask<AccessVersion?> CurrentMarkAsync(ShardId shard, CancellationToken stop) =>
        await CatchUpAsync(shard, stop).ConfigureAwait(false) ? node.AccessVersionOf(shard) : null;

    private async ValueTask<bool> CatchUpAsync(ShardId shard, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        read.View?.Dispose();
        return read.View is not null;
    }

    private async ValueTask<UserSource?> ReadAsync(Keyspace[] keyspaces, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(ShardId.First, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        return view is null ? null : new(view, [.. keyspaces.Select(static each => each.Machine).Distinct()]);
    }

    private async ValueTask<bool> SetLockAsync(KeyspaceList list, bool isLocked, CancellationToken stop)
    {
        // A random id cannot be mistaken for one that the backup of another cluster has released.
        ulong id = (BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(8)) << 2) | 2;
        var change = new KvCommand.KeyspacesLock(list.LockVersion, isLocked ? id | 1 : id);
        KvReply? reply = await WithinAsync(
            MaxAttempt, attempt => MemberCommands.ProposeAsync(node, change, attempt), stop).ConfigureAwait(false);
        return reply is KvReply.AuthDone;
    }

    private ValueTask<ProposeResult> LockDefaultAsync(CancellationToken stop) =>
        node.ProposeAsync(ShardId.First, new KvCommand.ClusterLock(IsLocked: true).From(KvCaller.Member), stop);

    private static Task ForEachAsync(Keyspace[] keyspaces, int atOnce, Func<Keyspace, ValueTask> work) =>
        Parallel.ForEachAsync(
            keyspaces, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, (keyspace, _) => work(keyspace));

    // Returns the default value if the time is up.
    private async ValueTask<T?> WithinAsync<T>(
        TimeSpan limit, Func<CancellationToken, ValueTask<T>> work, CancellationToken stop)
    {
        using CancellationTokenSource attempt = node.Time.CreateTimeout(limit, stop);
        try
        {
            return await work(attempt.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (attempt.IsCancellationRequested)
        {
            return default;
        }
    }
}
