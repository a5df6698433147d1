using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Decides when a starting member is ready: it has caught up, it knows the cluster's feature level, and each configured
/// keyspace serves reads. Every wait after catching up has a timeout, so that an unavailable keyspace or member never
/// prevents the member from serving etcd clients. See Readiness.md.
/// </summary>
/// <param name="isJoining">True if the member promotes itself after it has joined as a learner.</param>
/// <param name="keyspaces">One entry for each port of a keyspace.</param>
public sealed class Readiness(bool isJoining, ImmutableArray<ConfiguredKeyspace> keyspaces)
{
    /// <summary>The reason that health checks report for a member that has just started.</summary>
    public const string CatchingUp = "starting: catching up with the cluster";

    /// <summary>
    /// The total time for which a member waits for all remaining steps, measured from when the member has caught up.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The shorter time limit for a step that needs a member that is down. The limit is long enough for members that
    /// were started together.
    /// </summary>
    public static readonly TimeSpan LimitForAbsent = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxCatchUpPause = TimeSpan.FromSeconds(1);

    private readonly Queue<ShardId> _shards = [];
    private readonly List<ReadinessWarning> _warnings = [];
    private TimeSpan _catchUpPause = TimeSpan.FromMilliseconds(50);
    private TimeSpan _caughtUpAt;
    private int _pollsBeforeLevelsStep;

    /// <summary>The current step, for which the caller must gather the next facts.</summary>
    public ReadinessStep Step { get; private set; }

    /// <summary>
    /// The index of the configured keyspace that the current step concerns; -1 before the first keyspace step.
    /// </summary>
    public int Keyspace { get; private set; } = -1;

    /// <summary>The shard that the step <see cref="ReadinessStep.Shard"/> concerns.</summary>
    public ShardId Shard { get; private set; }

    private string Subject => Step switch
    {
        ReadinessStep.Promotion => "the promotion of this member",
        ReadinessStep.Levels => "the versions of all members",
        ReadinessStep.PlacementMap => "the placement map",
        _ => $"keyspace {keyspaces[Keyspace].Name}",
    };

    /// <summary>
    /// Evaluates the facts for the current step, and advances if that step is complete or has timed out.
    /// </summary>
    public ReadinessVerdict Decide(ReadinessFacts facts)
    {
        ArgumentNullException.ThrowIfNull(facts);
        Invariant.Holds(Step != ReadinessStep.Ready, $"the member is ready already");
        _warnings.Clear();
        bool isDone = IsDone(facts);
        if (!isDone)
        {
            if (Step == ReadinessStep.CatchUp) { return Verdict(NextCatchUpPause()); }
            TimeSpan waited = facts.Now - _caughtUpAt;
            bool needsAbsent = NeedsAbsentMember(facts);
            if (waited <= (needsAbsent ? LimitForAbsent : Limit)) { return Verdict(Pause); }
            _warnings.Add(new(Subject, needsAbsent ? ReadinessCause.MemberDown : ReadinessCause.TimedOut));
        }

        if (Step == ReadinessStep.CatchUp) { _caughtUpAt = facts.Now; }
        Step = NextStep(facts, isDone);
        if (Step == ReadinessStep.Levels) { _pollsBeforeLevelsStep = facts.LevelPolls; }
        return Verdict(TimeSpan.Zero);
    }

    private static bool KnowsLevel(ReadinessFacts facts) =>
        facts.Level >= FeatureLevel.Newest
        || (!facts.MemberLevels.IsEmpty && !facts.MemberLevels.Contains(null)
            && facts.Level >= facts.MemberLevels.Min());

    // The placement map learns of a change of voters only from the shard's leader, so the membership in this member's
    // own replica may be more recent. Both sources are therefore checked.
    private static bool LacksQuorum(ReadinessFacts facts) =>
        (facts.HostingMembers > 0 && 2 * facts.ReachableHostingMembers <= facts.HostingMembers)
        || (!facts.IsShardRemote && facts.Voters > 0 && 2 * facts.ReachableVoters <= facts.Voters);

    private bool IsDone(ReadinessFacts facts) => Step switch
    {
        ReadinessStep.Promotion => !facts.IsLearner || facts.IsStandby,
        ReadinessStep.Levels => KnowsLevel(facts),
        ReadinessStep.Shard when facts.Keyspaces.Find(Shard) is null => true, // The shard was deleted.
        ReadinessStep.Shard when facts.IsShardRemote => !LacksQuorum(facts),
        _ => facts.IsConfirmed,
    };

    private bool NeedsAbsentMember(ReadinessFacts facts) => Step switch
    {
        // The first poll may have begun before the members' addresses were recorded, so only a later poll shows that a
        // member is down.
        ReadinessStep.Levels =>
            facts.IsAnyPeerDown || (facts.LevelPolls > _pollsBeforeLevelsStep + 1 && facts.MemberLevels.Contains(null)),
        ReadinessStep.Shard => LacksQuorum(facts),
        _ => false,
    };

    private ReadinessStep NextStep(ReadinessFacts facts, bool isDone) => Step switch
    {
        // No keyspace can be created until the disk has free space, so the remaining steps are skipped.
        ReadinessStep.CatchUp when facts.IsDiskNearlyFull => ReadinessStep.Ready,
        ReadinessStep.CatchUp when isJoining => ReadinessStep.Promotion,
        ReadinessStep.CatchUp or ReadinessStep.Promotion =>
            facts.IsLearner ? ReadinessStep.Ready : ReadinessStep.Levels,
        ReadinessStep.Levels when facts.Level >= FeatureLevel.Copies => ReadinessStep.PlacementMap,
        ReadinessStep.Creation => FirstShard(facts),
        ReadinessStep.Shard when isDone => NextShard(facts),
        _ => NextKeyspace(facts),
    };

    private ReadinessStep NextKeyspace(ReadinessFacts facts)
    {
        if (++Keyspace == keyspaces.Length) { return ReadinessStep.Ready; }
        (string name, int? createdAtLevel) = keyspaces[Keyspace];
        if (createdAtLevel is null || facts.Keyspaces.Find(name) is not null) { return FirstShard(facts); }
        if (facts.Level >= createdAtLevel) { return ReadinessStep.Creation; }
        _warnings.Add(new(name, ReadinessCause.KindUnsupported));
        return NextKeyspace(facts);
    }

    // A keyspace that an operator has deleted, or has not created yet, has no shards to wait for.
    private ReadinessStep FirstShard(ReadinessFacts facts)
    {
        _shards.Clear();
        foreach (ShardId shard in facts.Keyspaces.Find(keyspaces[Keyspace].Name)?.Shards ?? [])
        {
            _shards.Enqueue(shard);
        }

        return NextShard(facts);
    }

    private ReadinessStep NextShard(ReadinessFacts facts)
    {
        if (!_shards.TryDequeue(out ShardId shard)) { return NextKeyspace(facts); }
        Shard = shard;
        return ReadinessStep.Shard;
    }

    // Each attempt costs the leader a ReadIndex round and an entry, so the pauses back off exponentially.
    private TimeSpan NextCatchUpPause()
    {
        TimeSpan pause = _catchUpPause;
        _catchUpPause = pause + pause < MaxCatchUpPause ? pause + pause : MaxCatchUpPause;
        return pause;
    }

    private ReadinessVerdict Verdict(TimeSpan pause)
    {
        string? notReadyReason = Step switch
        {
            ReadinessStep.Ready => null,
            ReadinessStep.CatchUp => CatchingUp,
            _ => $"starting: waiting for {Subject}",
        };
        return new(notReadyReason, pause, [.. _warnings]);
    }
}
