using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Safety;

/// <summary>Chunks of a volume that the same members hold.</summary>
/// <param name="Erasure">Their code.</param>
/// <param name="Holders">The members of the volume's group that hold them, each with its fragment.</param>
/// <param name="Chunks">Their number.</param>
internal sealed record HeldChunks(
    ErasureScheme Erasure, ImmutableArray<(NodeId Member, int Fragment)> Holders, long Chunks)
{
    /// <summary>True while members may have files of them that they have not reported, as after a takeover.</summary>
    public bool IsVerifying { get; init; }

    /// <summary>The number of copies or distinct fragments that a read needs.</summary>
    public int Needed => Math.Max(1, Erasure.Data);

    /// <summary>The number of copies or distinct fragments on some members.</summary>
    public int CountOn(Func<NodeId, bool> counts) => Holders.Where(one => counts(one.Member))
        .DistinctBy(one => Erasure.IsNone ? one.Member.Value : (ulong)one.Fragment).Count();
}

/// <summary>A replica that has data, as its member reports it.</summary>
/// <param name="LastIndex">The end of its log.</param>
/// <param name="Commit">The last entry that it knows to be committed.</param>
/// <param name="HasLeader">True if it knows a leader.</param>
/// <param name="Lag">See <see cref="ISafetySource.Lags"/>; null if its door reports none.</param>
internal readonly record struct ReplicaFacts(ulong LastIndex, ulong Commit, bool HasLeader, double? Lag = null)
{
    /// <summary>True if its state forbids a split. Members report this only for a large or busy shard.</summary>
    public bool RefusesSplit { get; init; }
}

/// <summary>Something on a member that has stopped requests, or will.</summary>
/// <param name="Level">How serious it is.</param>
/// <param name="Text">What is wrong, and what to do.</param>
internal sealed record MemberRisk(SafetyLevel Level, string Text)
{
    /// <summary>True if every replica reports the same text, which names the keyspace.</summary>
    public bool IsOfKeyspace { get; init; }

    /// <summary>True if the member cannot connect to its peers again, so that it gives no redundancy.</summary>
    public bool PreventsLinks { get; init; }
}

/// <summary>What a member reports about itself. Lags are in seconds, and infinite if they are unknown.</summary>
/// <param name="Replicas">Its replicas that have data.</param>
internal sealed record MemberReport(IReadOnlyDictionary<ShardId, ReplicaFacts> Replicas)
{
    /// <summary>The lag of a standby member's logs. It is unknown until its replicas are consistent.</summary>
    public double StandbyLag { get; init; } = double.PositiveInfinity;

    /// <summary>The members to which it has no connection.</summary>
    public ImmutableArray<NodeId> Disconnected { get; init; } = [];

    /// <summary>Why its disk accepts no writes; empty if it does.</summary>
    public string DiskProblem { get; init; } = "";

    /// <summary>The shards whose files it knows to be corrupt.</summary>
    public ImmutableArray<ShardId> Damaged { get; init; } = [];

    /// <summary>What else is wrong with it.</summary>
    public ImmutableArray<MemberRisk> Risks { get; init; } = [];
}

/// <summary>Everything that <see cref="SafetyModel"/> judges. A missing entry means that the fact is unknown.</summary>
/// <param name="Placement">The map and the members. A member without a connection counts as silent.</param>
internal sealed record SafetyFacts(PlacementReport Placement)
{
    public IReadOnlyDictionary<NodeId, string> Names { get; init; } = ImmutableDictionary<NodeId, string>.Empty;

    public Catalog Kinds { get; init; } = Catalog.Base;

    /// <summary>The reports of the members that have answered; null if their releases cannot be asked.</summary>
    public IReadOnlyDictionary<NodeId, MemberReport>? Reports { get; init; }

    /// <summary>The chunks of the volumes that have answered.</summary>
    public IReadOnlyDictionary<ShardId, HeldChunks[]> Chunks { get; init; } =
        ImmutableDictionary<ShardId, HeldChunks[]>.Empty;

    /// <summary>True if the cluster's leader has confirmed that the map is current.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>True if the gathering member does not serve, because it cannot rule out a takeover.</summary>
    public bool IsHeldBack { get; init; }

    public ScheduleState Backups { get; init; } = ScheduleState.None;

    /// <summary>The agreed time, in Unix milliseconds.</summary>
    public long Now { get; init; }

    /// <summary>The seconds that a standby member or a site may be behind.</summary>
    public double MaxLag { get; init; } = MaxLagFor(TimeSpan.Zero);

    /// <summary>The full members that are not being drained.</summary>
    public IEnumerable<NodeFacts> FullMembers =>
        Placement.Nodes.Where(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving });

    public IEnumerable<NodeFacts> StandbyMembers => Placement.Nodes.Where(static member => member.Traits.IsStandby);

    public bool LacksMetadataQuorum => !Placement.Voters.IsEmpty
        && FaultTolerance.OfQuorum(Placement.Voters.Length, Placement.Voters.Count(IsReachable)) < 0;

    /// <summary>The lag is an upper bound, which a healthy member renews after up to three election timeouts.</summary>
    public static double MaxLagFor(TimeSpan electionTimeout) => Math.Max(10, 4 * electionTimeout.TotalSeconds);

    public bool IsMember(NodeId id) => Placement.Nodes.Any(member => member.Node == id);

    public bool IsReachable(NodeId id) => Placement.Nodes.Any(member => member.Node == id && member.IsReachable);

    public bool IsDamaged(NodeId member, ShardId shard) =>
        Reports?.GetValueOrDefault(member)?.Damaged.Contains(shard) == true;

    public ReplicaFacts? ReplicaOn(NodeId member, ShardId shard) =>
        Reports?.GetValueOrDefault(member) is { } report && report.Replicas.TryGetValue(shard, out ReplicaFacts found)
            ? found
            : null;

    /// <summary>The seconds that a standby member is behind, with its chunks; infinite if that is unknown.</summary>
    public double LagOf(NodeId standby) => Reports?.GetValueOrDefault(standby) is not { } report
        ? double.PositiveInfinity
        : Placement.Table.All.Where(shard => Placement.Keyspaces.RoleOf(shard.Shard).StoresFiles)
            .Where(volume => Placement.Standby.HasStableAssignment(standby, volume.Shard))
            .Select(volume => ReplicaOn(standby, volume.Shard)?.Lag ?? double.PositiveInfinity)
            .Append(report.StandbyLag).Max();

    public string NameOf(NodeId member) => Names.GetValueOrDefault(member) is [_, ..] name ? name : $"{member.Value:x}";

    public string KeyspaceOf(ShardId shard) => shard == ShardId.First
        ? KeyspaceRules.DefaultName
        : shard == ShardId.Cluster ? "the cluster's metadata"
        : Placement.Keyspaces.Find(shard)?.Name ?? shard.ToString();
}
