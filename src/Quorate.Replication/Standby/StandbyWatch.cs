using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A standby member's duties. It enrolls the member, measures its lag, finds out when its replicas are consistent, and
/// seals them for a takeover. See Standby.md.
/// </summary>
internal sealed class StandbyWatch(NodeCore node)
{
    // A replica that applies nothing is asked about so seldom that its shard can fall asleep. That takes one
    // election timeout. The pause shows as lag, so it is shorter where the timeout is long.
    private const int MinIdleTimeouts = 2;
    private const int MaxIdleTimeouts = 5;
    private const long IdleMilliseconds = 5000;

    // The time of a replica that has not caught up since the member started.
    private const long Never = long.MinValue;

    private readonly SortedSet<ShardId> _waiting = [];
    private SortedDictionary<ShardId, (long FreshAt, LogIndex Applied)> _shards = [];
    private (ulong Generations, long? Since) _verifying;
    private StandbyFile _file;
    private long _freshAt = Never;
    private int _rewinding;
    private bool _isEnrolling;

    /// <inheritdoc cref="NodeCore.StandbyLag"/>
    /// <remarks>The gates work only once the member has recorded its role, which the map shows earlier.</remarks>
    public TimeSpan? Lag => node.View.Standby != StandbyState.None ? AgeOf(_freshAt)
        : node.Map.IsStandby(Self) ? TimeSpan.MaxValue
        : null;

    private NodeId Self => node.Config.Node;

    private IEnumerable<Replica> Replicas => node.Replicas.Where(static replica => !replica.IsTombstoned);

    /// <summary>Reads the member's file, before its replicas open.</summary>
    public void Open()
    {
        _file = StandbyFile.Read(node.Files);
        node.Publish(node.View with { Standby = _file.State });
    }

    /// <summary>A tick has passed.</summary>
    public void Tick()
    {
        if (node.IsStopping || node.Now % Math.Max(1, node.Config.Raft.ElectionTicks / 2) != 0) { return; }
        if (_file.State != StandbyState.None || node.Map.IsStandby(Self)) { node.Control(Look); }
        else if (node.Config.Placement is { StandsBy: true }) { Enroll(); }
    }

    /// <summary>A replica's gate waits for another shard.</summary>
    public void Await(ShardId shard) => _waiting.Add(shard);

    /// <summary>A replica has applied more.</summary>
    public void ReopenGates()
    {
        while (_waiting.Count > 0)
        {
            ShardId shard = _waiting.Min;
            _waiting.Remove(shard);
            node.SendTo(shard, static replica => replica.Gate.Reopen());
        }
    }

    /// <summary>The state that a recovery can rely on. It needs a control turn.</summary>
    public StandbyState Survey() =>
        _file.State == StandbyState.Consistent && (_file.Generations != Generations() || Replicas.Any(IsUnfit))
            ? StandbyState.CatchingUp
            : _file.State;

    /// <summary>Moves the time in a replica's survey up to when the replica last lacked nothing.</summary>
    public ReplicaSurvey WithFreshness(ReplicaSurvey replica)
    {
        if (!_shards.TryGetValue(replica.Shard, out var known) || known.FreshAt == Never) { return replica; }
        long time = node.SystemLoop.UnixMilliseconds - (node.Milliseconds - known.FreshAt);
        return time > replica.LastStamp.UnixMilliseconds
            ? replica with { LastStamp = HybridTime.FromUnixMilliseconds(time) }
            : replica;
    }

    /// <summary>Drops all entries that are not applied, unless some can still be. It needs a control turn.</summary>
    public void Seal()
    {
        if (_file.State is StandbyState.None or StandbyState.Sealed || _rewinding > 0 || !ListsGivenUp()) { return; }
        Replica[] replicas = [.. Replicas.Where(replica => !IsUnfit(replica))];
        ShardId[] halves =
            [.. replicas.Where(static one => one.Splits.IsOpen).Select(static one => one.Splits.LastChild)];
        bool awaitsHalf = halves.Any(
            child => (node.Map.Wants(Self, child) && !node.Has(child)) || node.Reconciler.CanRebuild(child));
        foreach (ShardId child in halves) { node.Reconciler.Rebuild(child); }
        if (awaitsHalf || !replicas.All(static replica => replica.Gate.IsAtRest)) { return; }
        _rewinding = replicas.Length + 1;
        foreach (Replica replica in replicas) { replica.Gate.Rewind(() => replica.Loop.Note(Rewound)); }
        Rewound();
    }

    private TimeSpan AgeOf(long time) =>
        time == Never ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds(Math.Max(0, node.Milliseconds - time));

    private void Rewound()
    {
        if (--_rewinding == 0) { Record(new(StandbyState.Sealed)); }
    }

    // A shard may still have its voters here, shortly after a planned switch.
    private bool IsUnfit(Replica replica) =>
        replica.IsHalted || replica.IsVoter || replica.Members.NodesOfVoters.Any(node.Map.IsStandby);

    private bool ListsGivenUp() => node.Map.Members.Any(member => node.GivenUpMembers.Contains(member.Node));

    private bool HasBegunSplit() =>
        node.Keyspaces.All.Any(static keyspace => keyspace.Splitting is { Stage: SplitStage.Begun });

    private bool Is(ReplicaPart part) => node.Map.Members.Any(member => member.Node == Self && member.Part == part);

    private void Enroll()
    {
        if (_isEnrolling || node.Level < FeatureLevel.StandbyMembers || !Is(ReplicaPart.Learner)) { return; }
        _isEnrolling = true;
        node.ChangeMap(HostCommand.StandBy(Self), _ => _isEnrolling = false);
    }

    private void Look()
    {
        // While the member replays the map, that may show an earlier role.
        if (node.Find(ShardId.Cluster) is { } keeper && keeper.Status() is var map && map.Applied >= map.Commit)
        {
            // The planner recognizes a takeover by the seals. Without them, it counts an unborn shard as lost.
            if (_file.State == StandbyState.Sealed && (ListsGivenUp() || HasBegunSplit())) { return; }
            bool isLeftOut = _file.State == StandbyState.Sealed && keeper.Peers.HearsLeader;
            if (Is(ReplicaPart.Voter)) { Record(default); }
            else if (_file.State == StandbyState.None || isLeftOut) { Record(new(StandbyState.CatchingUp)); }
        }

        if (_file.State is StandbyState.None or StandbyState.Sealed || _rewinding > 0) { return; }
        ShardId[] shards = [ShardId.Cluster, ShardId.First, .. node.Keyspaces.Shards];
        bool isWaiting = Replicas.Any(static replica => replica.Gate.IsOverdue || replica.Gate.DelaysSnapshot);
        Measure(shards, asksAll: !Verify(shards) || isWaiting);
    }

    // A read that was requested at some time proves that the replica lacks nothing from before that time.
    private void Measure(ShardId[] shards, bool asksAll)
    {
        long now = node.Milliseconds;
        long timeout = (long)node.Config.Raft.ElectionTicks * node.Config.TickMilliseconds;
        long idle = Math.Clamp(IdleMilliseconds, MinIdleTimeouts * timeout, MaxIdleTimeouts * timeout);
        long unknown = _shards.TryGetValue(ShardId.Cluster, out (long FreshAt, LogIndex) map) ? map.FreshAt : Never;
        SortedDictionary<ShardId, (long FreshAt, LogIndex Applied)> next = [];
        foreach (ShardId shard in shards)
        {
            (long freshAt, LogIndex applied) = _shards.GetValueOrDefault(shard, (unknown, LogIndex.Zero));
            if (node.Find(shard) is not { } replica)
            {
                next[shard] = (freshAt, applied);
                node.Reconciler.Note(shard); // It may wait for a split that a snapshot has overtaken.
                continue;
            }

            // A leader wakes its replicas before it writes, so a sleeping one is as fresh as that node's last frame.
            long? provenAt = replica.IsAsleep
                ? now - node.SystemLoop.Hearing.SilenceOf(replica.PlaceOf(replica.Leader))
                : replica.LastServedRound?.AskedAt;
            freshAt = Math.Max(freshAt, provenAt ?? Never);
            next[shard] = (freshAt, replica.Applied);
            if (asksAll || (!replica.IsAsleep && (replica.Applied != applied || freshAt < now - idle)))
            {
                replica.Renew();
            }
        }

        _shards = next;
        _freshAt = next.Values.Min(static shard => shard.FreshAt);
    }

    // A snapshot skips the gate. What its entries depend on is here once all shards have caught up since.
    private bool Verify(ShardId[] shards)
    {
        var consistent = new StandbyFile(StandbyState.Consistent, Generations());
        if (_file == consistent) { return true; }
        bool isSame = _verifying.Generations == consistent.Generations && !Replicas.Any(IsUnfit);
        _verifying = (consistent.Generations, isSame ? _verifying.Since ?? node.Milliseconds : null);
        if (shards.All(shard => node.Find(shard) is { } replica
            && (replica.Volume is not null || replica.LastServedRound?.AskedAt > _verifying.Since)))
        {
            Record(consistent);
        }

        return _file == consistent;
    }

    // Volumes take no part in transactions.
    private ulong Generations() => Replicas.Where(static replica => replica is { Volume: null, KnowsNoMembers: false })
        .Aggregate(1UL, static (sum, one) =>
            unchecked(sum + PlanDraft.Chance(one.Shard, new((one.Id.Value << 20) + (ulong)one.Generation))));

    // If the disk refuses, the next look or order tries again.
    private void Record(StandbyFile file)
    {
        if (file == _file) { return; }
        try
        {
            file.Write(node.Files);
        }
        catch (DiskException refusal) when (FileJob.IsSurvivable(refusal))
        {
            return;
        }

        if (file.State != StandbyState.Consistent) { (_shards, _verifying) = ([], default); }
        _file = file;
        node.Publish(node.View with { Standby = file.State });
        node.Report(default, "standby-state", $"state={file.State.ToString().ToLowerInvariant()}");
    }
}
