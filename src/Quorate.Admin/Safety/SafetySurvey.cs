using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Doors.Safety;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>Gathers the facts for <see cref="SafetyModel"/>, and judges nothing. Any thread.</summary>
/// <remarks>Each method returns null while this member has no placement map.</remarks>
/// <param name="self">This member.</param>
internal sealed class SafetySurvey(MemberServices self)
{
    private const int QuestionsAtOnce = 64;

    // The whole survey fits into the default timeout of a command. The read of the map leaves time for the rest.
    private static readonly TimeSpan SurveyTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MapTime = TimeSpan.FromSeconds(3);

    // A guard leaves time for its command within the five seconds that etcdctl waits.
    private static readonly TimeSpan GuardTime = TimeSpan.FromSeconds(2);

    private readonly INodeClient _node = self.Node;

    /// <summary>True if <see cref="WithReportsAsync"/> gets reports.</summary>
    public bool AsksMembers => IsServer && _node.Level >= SafetyQuestion.Level && _node.ShardCalls is not null;

    // The guards of simulated members ask nobody, so that recorded seeds keep their runs.
    private bool IsServer => self is RpcServerOptions;

    /// <summary>The facts that this member has without asking anyone.</summary>
    public async Task<SafetyFacts?> LocalAsync()
    {
        if (await _node.PlacementsAsync().ConfigureAwait(false) is not { } report) { return null; }

        // A member that does not lead learns of another's silence only after several seconds.
        IEnumerable<NodeFacts> members = report.Nodes.Select(
            member => member.IsReachable && !_node.IsConnectedTo(member.Node)
                ? member with { UnreachableMilliseconds = 1 }
                : member);
        report = (report with { Nodes = [.. members] }).WithoutStaleLoad();
        return new(report with { Shrinking = FindShrinking(report) })
        {
            Names = MemberNames.Of(_node).Records.ToDictionary(static one => one.Key, static one => one.Value.Name),
            Kinds = self.Kinds.Catalog,
            IsHeldBack = _node.StandbyWaitReason is not null,
            Now = _node.AgreedTime.ToUnixTimeMilliseconds(),
            MaxLag = SafetyFacts.MaxLagFor(self.ElectionTimeout),
        };
    }

    /// <summary>The local facts, with the reports of the members that answer at once.</summary>
    /// <param name="only">The one member to ask; null for all that are reachable.</param>
    /// <param name="stop">Gives up.</param>
    public async Task<SafetyFacts?> WithReportsAsync(NodeId? only, CancellationToken stop)
    {
        SafetyFacts? facts = await LocalAsync().ConfigureAwait(false);
        if (facts is null || !AsksMembers) { return facts; }
        using CancellationTokenSource time = _node.Time.CreateTimeout(GuardTime, stop);
        IEnumerable<NodeId> members = only is { } one
            ? [one]
            : facts.Placement.Nodes.Where(static member => member.IsReachable).Select(static member => member.Node);
        return facts with
        {
            Reports = await AskAllAsync(
                members, (member, end) => SafetyQuestion.AskAsync(self, member, end), time.Token).ConfigureAwait(false),
        };
    }

    /// <summary>True if this member has a connection to another, or gets one soon, as after a restart.</summary>
    public async Task<bool> ReachesAsync(NodeId member, CancellationToken stop)
    {
        using CancellationTokenSource time = _node.Time.CreateTimeout(GuardTime, stop);
        while (IsServer && !_node.IsConnectedTo(member))
        {
            if (time.IsCancellationRequested) { return false; }
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, CancellationToken.None).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>The volumes that have a replica on a member; none in the simulator, where this has no doors.</summary>
    public ShardId[] VolumesOn(NodeId member) => self.Doors.Count == 0 ? [] :
    [
        .. from shard in _node.PlacementMap?.All ?? []
           where _node.Keyspaces.RoleOf(shard.Shard).StoresFiles && shard.Desired.Any(place => place.Node == member)
           select shard.Shard,
    ];

    /// <summary>The local facts, with the current chunks of some volumes. It waits for their elections.</summary>
    public async Task<SafetyFacts?> WithChunksAsync(ShardId[] volumes, CancellationToken stop)
    {
        if (await LocalAsync().ConfigureAwait(false) is not { } facts) { return null; }
        IEnumerable<ShardId> able =
            volumes.Except(facts.Placement.Groups().Where(static one => !one.HasQuorum).Select(g => g.Shard.Shard));
        return facts with
        {
            Chunks = await AskAllAsync(able, (one, end) => ChunksAsync(one, isFresh: true, end), stop)
                .ConfigureAwait(false),
        };
    }

    /// <summary>All facts. What does not arrive in time stays unknown.</summary>
    /// <param name="isFresh">True to read the map and the volumes linearizably, which wakes those shards.</param>
    /// <param name="stop">Gives up.</param>
    public async Task<SafetyFacts?> AllAsync(bool isFresh, CancellationToken stop)
    {
        using CancellationTokenSource time = _node.Time.CreateTimeout(SurveyTime, stop);

        // The operator must not wait for a read that cannot succeed.
        bool isHopeless = isFresh
            && await LocalAsync().ConfigureAwait(false) is { IsHeldBack: true } or { LacksMetadataQuorum: true };
        ScheduleState? backups = isHopeless ? null : await ReadClusterAsync(isFresh, stop).ConfigureAwait(false);
        if (await LocalAsync().ConfigureAwait(false) is not { } facts) { return null; }
        PlacementReport map = facts.Placement;
        Dictionary<ShardId, bool> hasQuorum = map.Groups()
            .Where(group => map.Keyspaces.RoleOf(group.Shard.Shard).StoresFiles && group.Voters.Any(facts.IsReachable))
            .ToDictionary(static group => group.Shard.Shard, group => group.HasQuorum && !facts.IsHeldBack);
        Task<ConcurrentDictionary<ShardId, HeldChunks[]>> chunks =
            AskAllAsync(hasQuorum.Keys, (one, end) => ChunksAsync(one, isFresh && hasQuorum[one], end), time.Token);
        return facts with
        {
            IsConfirmed = backups is not null && (isFresh || map.Leader != NodeId.None),
            Backups = backups ?? ScheduleState.None,
            Reports = _node.Level < SafetyQuestion.Level || _node.ShardCalls is null ? null : await AskAllAsync(
                map.Nodes.Where(static member => member.IsReachable).Select(static member => member.Node),
                (member, end) => SafetyQuestion.AskAsync(self, member, end), time.Token).ConfigureAwait(false),
            Chunks = await chunks.ConfigureAwait(false),
        };
    }

    private static async Task<ConcurrentDictionary<TKey, TValue>> AskAllAsync<TKey, TValue>(
        IEnumerable<TKey> keys, Func<TKey, CancellationToken, Task<TValue?>> ask, CancellationToken stop)
        where TKey : notnull
        where TValue : class
    {
        var answers = new ConcurrentDictionary<TKey, TValue>();
        foreach (TKey[] batch in keys.Chunk(QuestionsAtOnce).TakeWhile(_ => !stop.IsCancellationRequested))
        {
            // An answer may arrive on a socket's or a loop's thread, which must not do the caller's work.
            await Task.WhenAll(batch.Select(AskAsync)).ConfigureAwait(false);
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        return answers;

        async Task AskAsync(TKey key)
        {
            try
            {
                if (await ask(key, stop).WaitAsync(stop).ConfigureAwait(false) is { } answer) { answers[key] = answer; }
            }
            catch (Exception e) when (e is OperationCanceledException or IOException)
            {
                // The fact stays unknown.
            }
        }
    }

    // A removed member votes until its shards have released it, and the map learns of that a moment later.
    private HashSet<ShardId> FindShrinking(PlacementReport report)
    {
        Dictionary<NodeId, bool> isHeard =
            report.Nodes.ToDictionary(static member => member.Node, static member => member.IsReachable);
        return
        [
            .. from shard in report.Table.All
               where shard.Members.Any(one => !isHeard.ContainsKey(one.Node))
               let voters = shard.Members.Where(static one => one.Role == ReplicaRole.Voter)
                   .Select(static one => one.Node).ToArray()
               where !voters.All(isHeard.ContainsKey) && HasQuorum([.. voters.Where(isHeard.ContainsKey)])
               where HasQuorum(voters) || _node.StatusOf(shard.Shard) is { Leader.IsNone: false }
               select shard.Shard,
        ];

        bool HasQuorum(NodeId[] voters) =>
            2 * voters.Count(one => isHeard.GetValueOrDefault(one, _node.IsConnectedTo(one))) > voters.Length;
    }

    private async Task<HeldChunks[]?> ChunksAsync(ShardId volume, bool isFresh, CancellationToken stop)
    {
        foreach (ISafetySource door in self.Doors.OfType<ISafetySource>())
        {
            if (await door.ChunksAsync(volume, isFresh, stop).ConfigureAwait(false) is { } chunks) { return chunks; }
        }

        return null;
    }

    // Null if the read fails. After a linearizable read, this member's map has every finished change.
    private async Task<ScheduleState?> ReadClusterAsync(bool isFresh, CancellationToken stop)
    {
        using CancellationTokenSource time = _node.Time.CreateTimeout(MapTime, stop);
        ShardId shard = _node.ClusterShard;
        ReadLevel level = isFresh ? ReadLevel.Linearizable : ReadLevel.Local;
        using IReadView? view = (await _node.ReadAsync(shard, level, time.Token).ConfigureAwait(false)).View;
        try
        {
            return view is null ? null : shard == ShardId.Cluster ? ScheduleBook.Read(view) : ScheduleState.None;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
