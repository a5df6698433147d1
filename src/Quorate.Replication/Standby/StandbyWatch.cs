using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A standby member's duties. It enrolls the member, measures its lag, finds out when its replicas are consistent, and
/// seals them for a takeover. See Standby.md.
/// </summary>
internal sealed class StandbyWatch(NodeCore node)
{
    // An idle replica is probed so rarely that its shard can fall asleep, which takes one election timeout. The
    // interval shows as lag, so it spans fewer timeouts if those are long.
    private const int MinIdleTimeouts = 2;
    private const int MaxIdleTimeouts = 5;
    private const long IdleMilliseconds = 5000;

    // The time of a replica that has not caught up since the member started.
    private const long Never = long.MinValue;

    private readonly SortedSet<ShardId> _waiting = [];

    // Confirmed by other members during the current verification.
    private readonly HashSet<FactQuestion> _confirmed = [];
    private HashSet<string> _verified = [];
    private HashSet<ShardId> _empty = []; // As of the last report.
    private (ShardMap Map, StandbyLayout Layout)? _layout;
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

    /// <summary>The exchange with the other standby members.</summary>
    public RegionQuestions Questions { get; } = new(node);

    /// <summary>Where the replicas of the region are, by this member's map.</summary>
    public StandbyLayout Layout => (ReferenceEquals(_layout?.Map, node.Map)
        ? _layout
        : _layout = (node.Map, new(node.Map.Placements ?? PlacementTable.Empty, node.Keyspaces)))!.Value.Layout;

    private bool Spreads => node.Map.Placements is { SpreadsStandby: true };

    private ShardId[] Shards => [ShardId.Cluster, ShardId.First, .. node.Keyspaces.Shards];

    private long Timeout => (long)node.Config.Raft.ElectionTicks * node.Config.TickMilliseconds;

    private long IdleTime => Math.Clamp(IdleMilliseconds, MinIdleTimeouts * Timeout, MaxIdleTimeouts * Timeout);

    private ShardId[] Halves =>
        [.. Replicas.Where(one => !IsUnfit(one) && one.Splits.IsOpen).Select(static one => one.Splits.LastChild)];

    private NodeId Self => node.Config.Node;

    private IEnumerable<Replica> Replicas => node.Replicas.Where(static replica => !replica.IsTombstoned);

    // Volumes take no part in transactions.
    private IEnumerable<Replica> Gated => Replicas.Where(static one => one is { Volume: null, KnowsNoMembers: false });

    /// <summary>Reads the member's file, before its replicas open.</summary>
    public void Open() => Adopt(StandbyFile.Read(node.Files));

    /// <summary>Enrolls or checks the member, twice per election timeout.</summary>
    public void Tick()
    {
        if (node.IsStopping || node.Now % Math.Max(1, node.Config.Raft.ElectionTicks / 2) != 0) { return; }
        Questions.Tick();
        if (_file.State != StandbyState.None || node.Map.IsStandby(Self)) { node.Control(Check); }
        else if (node.Config.Placement is { StandsBy: true }) { Enroll(); }
    }

    /// <summary>A replica's gate waits for another shard.</summary>
    public void Await(ShardId shard) => _waiting.Add(shard);

    /// <summary>Retries the waiting gates and questions, because a replica has applied more entries.</summary>
    public void ReopenGates()
    {
        Questions.Answer();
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

    /// <summary>What a takeover needs to know if the region spreads its shards. It needs a control turn.</summary>
    public RegionSurvey? SurveyRegion()
    {
        if (!Spreads || _file.State == StandbyState.None) { return null; }
        ulong restsAt = node.View.IsSealing ? RestsAt() : 0;
        return new(
            [.. Shards.Union(node.Shards).Select(Describe)],
            [.. node.Map.Members.Select(static member => member.Node).Except(Layout.Members)],
            Shards.Any(shard => Layout.HoldersOf(shard).Count < Layout.Members.Count), restsAt);
    }

    /// <summary>Tells all members how far the replicas have come, for the planner. It needs a control turn.</summary>
    public void ReportCopies()
    {
        if (!Spreads || !node.Map.IsStandby(Self)) { return; }
        Dictionary<ShardId, StandbyCopy> copies = node.Map.Placements!.All.Where(shard => shard.On(Self) is not null)
            .ToDictionary(static shard => shard.Shard, shard => new StandbyCopy(shard.WantedAt, StageOf(shard)));
        _empty = [.. copies.Keys.Where(shard => node.Find(shard) is { KnowsNoMembers: true })];
        node.Runner!.Heard(Self, copies);
        foreach (NodeId member in node.Map.Members.Select(static one => one.Node).Except([Self, NodeId.None]))
        {
            PeerFrame.AddCopies(node.FrameTo(member), copies);
        }
    }

    /// <summary>Enough other members have caught up with a shard.</summary>
    public void Confirm(FactQuestion question) => _confirmed.Add(question);

    /// <summary>Advances the timestamp in a replica's survey to the last time at which it was caught up.</summary>
    public ReplicaSurvey WithFreshness(ReplicaSurvey replica)
    {
        if (!_shards.TryGetValue(replica.Shard, out var known) || known.FreshAt == Never) { return replica; }
        long time = node.SystemLoop.UnixMilliseconds - (node.Milliseconds - known.FreshAt);
        return time > replica.LastStamp.UnixMilliseconds
            ? replica with { LastStamp = HybridTime.FromUnixMilliseconds(time) }
            : replica;
    }

    /// <summary>Drops all unapplied entries, unless some can still be applied. It needs a control turn.</summary>
    /// <param name="restsAt">The <see cref="RegionSurvey.RestsAt"/> with which the whole region rests, or 0.</param>
    /// <param name="survivors">The members that take over.</param>
    public void Seal(ulong restsAt, IReadOnlyList<NodeId> survivors)
    {
        Questions.Survivors = survivors;
        if (_file.State is StandbyState.None or StandbyState.Sealed || _rewinding > 0 || !ListsGivenUp()) { return; }
        if (Spreads && !node.View.IsSealing) { node.Publish(node.View with { IsSealing = true }); }
        ulong own = RestsAt();
        foreach (ShardId child in Halves) { node.Reconciler.Rebuild(child); }
        if (own == 0 || (Spreads && own != restsAt)) { return; }
        Replica[] replicas = [.. Replicas.Where(replica => !IsUnfit(replica))];
        _rewinding = replicas.Length + 1;
        foreach (Replica replica in replicas) { replica.Gate.Rewind(() => replica.Loop.Note(Rewound)); }
        Rewound();
    }

    private static ulong GenerationOf(Replica replica) =>
        PlanDraft.TieBreaker(replica.Shard, new(unchecked((replica.Id.Value << 20) + (ulong)replica.Generation)));

    private static string MarkOf(Replica replica) => GenerationOf(replica).ToString("x", CultureInfo.InvariantCulture);

    private bool IsVerified(Replica replica) => _verified.Contains(MarkOf(replica)) && !IsUnfit(replica);

    private ulong RestsAt()
    {
        bool awaitsHalf = _file.State != StandbyState.Sealed && Halves.Any(
            child => (node.Map.Wants(Self, child) && !node.Has(child)) || node.Reconciler.CanRebuild(child));
        return awaitsHalf || !Replicas.All(replica => IsUnfit(replica) || replica.Gate.IsAtRest)
            ? 0
            : Replicas.Aggregate(1UL, static (sum, replica) => unchecked(sum + replica.Applied.Value));
    }

    private RegionShard Describe(ShardId shard)
    {
        var known = new RegionShard(shard, Layout.ReplicasOf(shard));
        return node.Peek(shard) is not { Gate.HasData: true } replica ? known : known with
        {
            Applied = replica.Applied,
            IsVerified = IsVerified(replica),
            Ungated = IsUnfit(replica) ? replica.Status().LastIndex
                : IsVerified(replica) ? LogIndex.Zero
                : replica.Gate.Ungated,
            Learners = [.. replica.Membership.Learners.Select(id => new ReplicaPlace(id, replica.PlaceOf(id)))],
            Awaited = replica.Gate.Awaited is { } question && !IsUnfit(replica)
                ? (question.Shard, Questions.DeniedAt(question))
                : default,
        };
    }

    private CopyStage StageOf(ShardPlacements shard)
    {
        Replica? replica = node.Find(shard.Shard);
        if (replica is null || replica.Id != shard.On(Self)?.Replica) { return CopyStage.Copying; }
        if (!replica.Gate.HasData) { return _empty.Contains(shard.Shard) ? CopyStage.Empty : CopyStage.Copying; }
        double? files = replica.Volume is null ? 0 : node.VolumeHost.CopyLagOf(shard.Shard);
        long allowed = IdleTime + (2 * Timeout);
        bool isFresh = _shards.TryGetValue(shard.Shard, out var known) && known.FreshAt > node.Milliseconds - allowed;
        bool isCurrent = isFresh && (replica.Volume is null ? IsVerified(replica) : 1000 * files < allowed);
        return files is null ? CopyStage.Copying : isCurrent ? CopyStage.Current : CopyStage.Filled;
    }

    private TimeSpan AgeOf(long time) =>
        time == Never ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds(Math.Max(0, node.Milliseconds - time));

    private void Rewound()
    {
        Invariant.Holds(_rewinding > 0, $"a rewind ends although none is in progress");
        if (--_rewinding == 0) { Record(new(StandbyState.Sealed)); }
    }

    // A shard may still have its voters here, shortly after a planned switch.
    private bool IsUnfit(Replica replica) =>
        replica.IsHalted || replica.IsVoter || replica.Members.NodesOfVoters.Any(node.Map.IsStandby);

    private bool ListsGivenUp() => node.Map.Members.Any(member => node.GivenUpMembers.Contains(member.Node));

    private bool HasBegunSplit() =>
        node.Keyspaces.All.Any(static keyspace => keyspace.Splitting is { Stage: SplitStage.Begun });

    private bool Is(ReplicaPart part) => node.Map.Members.Any(member => member.Node == Self && member.Part == part);

    // The region spreads first, so that a new member is not given every shard.
    private void Enroll()
    {
        if (_isEnrolling || node.Level < FeatureLevel.StandbyMembers || !Is(ReplicaPart.Learner)) { return; }
        bool begins = !Spreads && node.Level >= FeatureLevel.DistributedStandby
            && node.Config.Placement!.SpreadsStandby;
        if (!begins && node.Map.IsStandby(Self)) { return; }
        _isEnrolling = true;
        node.ChangeMap(begins ? HostCommand.SpreadStandby : HostCommand.StandBy(Self), _ => _isEnrolling = false);
    }

    private void Check()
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
        if (node.Map.IsStandby(Self)) { Enroll(); }
        ShardId[] shards = Shards;
        bool isWaiting = Replicas.Any(static replica => replica.Gate.IsOverdue || replica.Gate.DelaysSnapshot);
        Measure(shards, asksAll: !Verify(shards) || isWaiting);
    }

    // A read that was requested at some time proves that the replica lacks nothing from before that time.
    private void Measure(ShardId[] shards, bool asksAll)
    {
        long now = node.Milliseconds;
        long unknown = _shards.TryGetValue(ShardId.Cluster, out (long FreshAt, LogIndex) map) ? map.FreshAt : Never;
        SortedDictionary<ShardId, (long FreshAt, LogIndex Applied)> next = [];
        foreach (ShardId shard in shards)
        {
            (long freshAt, LogIndex applied) = _shards.GetValueOrDefault(shard, (unknown, LogIndex.Zero));
            if (node.Find(shard) is not { } replica)
            {
                bool isElsewhere = Spreads && !node.Map.Wants(Self, shard);
                next[shard] = isElsewhere ? (Never, LogIndex.Zero) : (freshAt, applied);
                if (isElsewhere) { continue; }
                node.Reconciler.Note(shard); // It may wait for a split that a snapshot has overtaken.
                continue;
            }

            // A leader wakes its replicas before it writes, so a sleeping one is as fresh as that node's last frame.
            long? provenAt = replica.IsAsleep
                ? now - node.SystemLoop.Hearing.SilenceOf(replica.PlaceOf(replica.Leader))
                : replica.LastServedRound?.AskedAt;
            freshAt = Math.Max(freshAt, provenAt ?? Never);
            next[shard] = (freshAt, replica.Applied);
            if (asksAll || (!replica.IsAsleep && (replica.Applied != applied || freshAt < now - IdleTime)))
            {
                replica.Renew();
            }
        }

        _shards = next;
        _freshAt = next.Where(one => !Spreads || one.Key == ShardId.Cluster || Layout.ReliesOn(Self, one.Key))
            .Min(static one => one.Value.FreshAt);
    }

    // A snapshot skips the gate. What its entries depend on is here once all shards have caught up since.
    private bool Verify(ShardId[] shards)
    {
        var consistent = new StandbyFile(StandbyState.Consistent, Generations())
        {
            Verified = Spreads ? string.Join(' ', Gated.Select(MarkOf)) : "",
        };
        if (_file == consistent) { return true; }
        bool isSame = _verifying.Generations == consistent.Generations && !Replicas.Any(IsUnfit);
        _verifying = (consistent.Generations, isSame ? _verifying.Since ?? node.Milliseconds : null);
        if (!isSame) { _confirmed.Clear(); }
        if (Gated.Any(static one => one.Gate.HasUnsavedCommit)) { return false; }
        bool hasNoNewFiles = Spreads && (Survey() == StandbyState.Consistent || Gated.All(IsVerified));
        if (hasNoNewFiles || shards.Count(HasCaughtUp) == shards.Length) { Record(consistent); }
        return _file == consistent;
    }

    // If the shard is on other members, this also asks them.
    private bool HasCaughtUp(ShardId shard)
    {
        Replica? own = node.Find(shard);
        if (!Spreads || own is { Gate.HasData: true })
        {
            return own is not null && (own.Volume is not null || own.LastServedRound?.AskedAt > _verifying.Since);
        }

        if (node.Keyspaces.RoleOf(shard).KeepsFiles) { return true; }
        if (_verifying.Since is not { } since) { return false; }
        var question = FactQuestion.CaughtUp(shard, node.Session, since);
        if (!_confirmed.Contains(question)) { Questions.Ask(default, question); }
        return _confirmed.Contains(question);
    }

    private ulong Generations() => Gated.Aggregate(1UL, static (sum, one) => unchecked(sum + GenerationOf(one)));

    private void Adopt(StandbyFile file)
    {
        (_file, _verified) = (file, [.. file.Verified.Split(' ')]);
        node.Publish(node.View with { Standby = file.State, IsSealing = file.State == StandbyState.Sealed });
    }

    // If the write fails, the next check or order tries again.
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
        Adopt(file);

        // A full member no longer waits for the half of a split, which the old shard may now trim at once.
        if (file.State == StandbyState.None) { Array.ForEach(Shards, node.Reconciler.Note); }
        node.Report(default, "standby-state", $"state={file.State.ToString().ToLowerInvariant()}");
    }
}
