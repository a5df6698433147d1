using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A replica in its node's load report.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Bytes">The replica's size on disk.</param>
/// <param name="IsLeader">True if the replica is the leader.</param>
public readonly record struct ReplicaLoad(ShardId Shard, long Bytes, bool IsLeader)
{
    private const int MaxUnreachable = 7;
    private const int RateUnit = 4096;

    /// <summary>The smoothed write rate in bytes per second; see <see cref="WriteRates"/>.</summary>
    public long WriteRate { get; init; }

    /// <summary>See <see cref="ShardStatus.DeadBytes"/>.</summary>
    public long DeadBytes { get; init; }

    /// <summary>
    /// The amount of data in a volume (a shard of object data); null for any other shard, and for a replica that has no
    /// state yet.
    /// </summary>
    public VolumeSize? Volume { get; init; }

    /// <summary>True if the replica is the leader because an operator has chosen it.</summary>
    public bool IsPinned { get; init; }

    /// <summary>
    /// True if the replica should not become the leader, because the replica lags or is damaged, or its member has just
    /// started.
    /// </summary>
    public bool IsUnreadyToLead { get; init; }

    /// <summary>The number of the shard's members that this node cannot reach, capped at 7.</summary>
    public int UnreachablePeers { get; init => field = Math.Min(value, MaxUnreachable); }

    /// <summary>The replica's write rate in bytes per second, averaged over about the last half minute.</summary>
    public long RecentRate { get; init; }

    // From the lowest bit: leader, pinned, unready, unreachable peers (3 bits), recent rate in 4 KiB/s. Earlier
    // releases know only the values 0 and 1.
    internal ulong PackedState => (IsLeader ? 1UL : 0) | (IsPinned ? 2UL : 0) | (IsUnreadyToLead ? 4UL : 0)
        | ((ulong)(uint)UnreachablePeers << 3) | ((ulong)(RecentRate / RateUnit) << 6);

    internal static ReplicaLoad Of(ShardId shard, long bytes, ulong state) => new(shard, bytes, (state & 1) != 0)
    {
        IsPinned = (state & 2) != 0,
        IsUnreadyToLead = (state & 4) != 0,
        UnreachablePeers = (int)((state >> 3) & MaxUnreachable),
        RecentRate = Math.Min((long)(state >> 6), WriteRates.MaxRate / RateUnit) * RateUnit,
    };
}

/// <summary>A snapshot that a node is sending to a new replica.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="To">The receiving member.</param>
/// <param name="Bytes">The bytes that the receiver has acknowledged.</param>
/// <param name="Total">The size of the snapshot.</param>
/// <param name="Milliseconds">The time since the transfer began.</param>
public readonly record struct SnapshotSendStatus(ShardId Shard, NodeId To, long Bytes, long Total, long Milliseconds);

/// <summary>
/// The load report that a node sends to all other nodes every few seconds, for the planner. The report is not stored,
/// because a restarted member soon receives a new report.
/// Layout: total varuint | free varuint | pressure varuint | n varuint, n x (shard varuint | bytes varuint | state
/// varuint).
/// Optional parts follow. A part is written if that part or any later part has content:
/// 1. Since <see cref="FeatureLevel.ManyKeyspaces"/>: n x write rate varuint | m varuint, m x (shard varuint | to u64 |
/// bytes varuint | total varuint | milliseconds varuint).
/// 2. For volumes: n x (is volume u8, and for a volume: content bytes varuint | chunks varuint).
/// 3. Since <see cref="FeatureLevel.AutomaticSplits"/>: m varuint, m x <see cref="SplitProposal"/>.
/// 4. Since <see cref="FeatureLevel.DeadByteReports"/>: n x dead bytes varuint.
/// </summary>
/// <param name="TotalBytes">The size of the node's disk; 0 if it is unknown.</param>
/// <param name="FreeBytes">The free space on that disk.</param>
/// <param name="Pressure">The highest <see cref="ShardStatus.WritePressure"/> of the node's replicas.</param>
/// <param name="Shards">The node's replicas, except the replica of the cluster group.</param>
public sealed record NodeLoad(long TotalBytes, long FreeBytes, int Pressure, ImmutableArray<ReplicaLoad> Shards)
{
    /// <summary>True if the node's disk is nearly full or has stalled.</summary>
    public bool RefusesWrites => Pressure >= PlacementPlan.RefusalPressure;

    private const int MinShardBytes = 3; // The minimum encoded size of one shard.
    private const int MinSnapshotBytes = 12;
    private const ulong MaxVolumeSize = 1UL << 48; // The sum of all volumes cannot overflow.

    /// <summary>The snapshots that the node is sending to new replicas.</summary>
    public ImmutableArray<SnapshotSendStatus> OutgoingSnapshots { get; init; } = [];

    /// <summary>The splits that the node proposes for the shards that it leads.</summary>
    public ImmutableArray<SplitProposal> Splits { get; init; } = [];

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt((ulong)TotalBytes);
        writer.VarUInt((ulong)FreeBytes);
        writer.VarUInt((ulong)Pressure);
        writer.VarUInt((ulong)Shards.Length);
        foreach (ReplicaLoad replica in Shards)
        {
            writer.VarUInt(replica.Shard.Value);
            writer.VarUInt((ulong)replica.Bytes);
            writer.VarUInt(replica.PackedState);
        }

        bool hasDeadBytes = Shards.Any(static replica => replica.DeadBytes > 0);
        bool hasLaterParts =
            hasDeadBytes || !Splits.IsEmpty || Shards.Any(static replica => replica.Volume is not null);
        if (!hasLaterParts && OutgoingSnapshots.IsEmpty && Shards.All(static replica => replica.WriteRate == 0))
        {
            return;
        }

        foreach (ReplicaLoad replica in Shards) { writer.VarUInt((ulong)replica.WriteRate); }
        writer.VarUInt((ulong)OutgoingSnapshots.Length);
        foreach ((ShardId shard, NodeId to, long bytes, long total, long milliseconds) in OutgoingSnapshots)
        {
            writer.VarUInt(shard.Value);
            writer.U64(to.Value);
            writer.VarUInt((ulong)bytes);
            writer.VarUInt((ulong)total);
            writer.VarUInt((ulong)milliseconds);
        }

        if (!hasLaterParts) { return; }
        foreach (ReplicaLoad replica in Shards)
        {
            writer.Bool(replica.Volume is not null);
            if (replica.Volume is null) { continue; }
            writer.VarUInt((ulong)replica.Volume.ContentBytes);
            writer.VarUInt((ulong)replica.Volume.Chunks);
        }

        if (Splits.IsEmpty && !hasDeadBytes) { return; }
        writer.VarUInt((ulong)Splits.Length);
        foreach (SplitProposal split in Splits) { split.Write(writer); }
        if (!hasDeadBytes) { return; }
        foreach (ReplicaLoad replica in Shards) { writer.VarUInt((ulong)replica.DeadBytes); }
    }

    // Returns null if the bytes are malformed.
    internal static NodeLoad? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (ulong total, ulong free, int pressure) = (reader.VarUInt(), reader.VarUInt(), reader.ReadCount(int.MaxValue));
        var shards = new ReplicaLoad[reader.ReadCount(reader.Remaining / MinShardBytes)];
        for (int i = 0; i < shards.Length; i++)
        {
            shards[i] = ReplicaLoad.Of(new(reader.VarUInt()), (long)reader.VarUInt(), reader.VarUInt());
        }

        SnapshotSendStatus[] sent = [];
        if (reader.Remaining > 0)
        {
            for (int i = 0; i < shards.Length; i++) { shards[i] = shards[i] with { WriteRate = (long)reader.VarUInt() }; }
            sent = new SnapshotSendStatus[reader.ReadCount(reader.Remaining / MinSnapshotBytes)];
            for (int i = 0; i < sent.Length; i++) { sent[i] = new(new(reader.VarUInt()), new(reader.U64()), (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt()); }
        }

        if (reader.Remaining > 0 && !TryReadVolumes(ref reader, shards)) { return null; }
        ImmutableArray<SplitProposal> splits = [];
        if (reader.Remaining > 0)
        {
            var read = new SplitProposal[reader.ReadCount(reader.Remaining / SplitProposal.MinEncodedBytes)];
            for (int i = 0; i < read.Length; i++) { read[i] = SplitProposal.Read(ref reader); }
            if (reader.Remaining > 0 ? !TryReadDeadBytes(ref reader, shards) : read.Length == 0) { return null; }
            splits = [.. read];
        }

        bool isValid = reader.AtEnd && total <= long.MaxValue && free <= total && shards.All(static shard => shard.Bytes >= 0 && shard.WriteRate is >= 0 and <= WriteRates.MaxRate) &&
            sent.All(static transfer =>
                transfer.Bytes >= 0 && transfer.Total >= transfer.Bytes && transfer.Milliseconds >= 0);
        return isValid
            ? new((long)total, (long)free, pressure, [.. shards]) { OutgoingSnapshots = [.. sent], Splits = splits }
            : null;
    }

    private static bool TryReadDeadBytes(ref ByteReader reader, ReplicaLoad[] shards)
    {
        for (int i = 0; i < shards.Length; i++)
        {
            ulong dead = reader.VarUInt();
            if (dead > (ulong)Math.Max(0, shards[i].Bytes)) { return false; }
            shards[i] = shards[i] with { DeadBytes = (long)dead };
        }

        return shards.Any(static replica => replica.DeadBytes > 0);
    }

    private static bool TryReadVolumes(ref ByteReader reader, ReplicaLoad[] shards)
    {
        for (int i = 0; i < shards.Length; i++)
        {
            if (!reader.Bool()) { continue; }
            (ulong bytes, ulong chunks) = (reader.VarUInt(), reader.VarUInt());
            if (Math.Max(bytes, chunks) > MaxVolumeSize) { return false; }
            shards[i] = shards[i] with { Volume = new((long)bytes, (long)chunks) };
        }

        return reader.Remaining > 0 || shards.Any(static replica => replica.Volume is not null);
    }
}

/// <summary>What the placement planner knows about a member.</summary>
/// <param name="Traits">The member's record in the map.</param>
public sealed record NodeFacts(MemberTraits Traits)
{
    /// <summary>The member.</summary>
    public NodeId Node => Traits.Node;

    /// <summary>The member's current mode.</summary>
    public MemberMode Mode { get; init; }

    /// <summary>True for a full member. A learner gets no replica of a shard with a replication factor.</summary>
    public bool IsVoter { get; init; }

    /// <summary>The milliseconds since the last contact with the member; 0 while it is reachable.</summary>
    public long UnreachableMilliseconds { get; init; }

    /// <summary>
    /// True if the member has been unreachable for so long that its replicas should be rebuilt elsewhere.
    /// </summary>
    public bool IsLost { get; init; }

    /// <summary>The member's last load report; null before the first report.</summary>
    public NodeLoad? Load { get; init; }

    /// <summary>
    /// For a standby member (a non-voter for disaster recovery), the status of each replica in the member's last
    /// report.
    /// </summary>
    internal IReadOnlyDictionary<ShardId, StandbyReplicaStatus> StandbyReplicas { get; init; } =
        ImmutableSortedDictionary<ShardId, StandbyReplicaStatus>.Empty;

    /// <summary>True if the member is reachable.</summary>
    public bool IsReachable => UnreachableMilliseconds == 0;

    /// <summary>True if the member's last load report shows that the member refuses writes.</summary>
    public bool RefusesWrites => Load is { Pressure: >= PlacementPlan.RefusalPressure };

    /// <summary>True if the member has the label. Every member has the empty label.</summary>
    public bool HasLabel(string label) => Traits.Labels.Satisfies(label);
}

/// <summary>The limits and thresholds of the planner.</summary>
public sealed record PlacementLimits
{
    /// <summary>
    /// The maximum concurrent moves to or from one node, within <see cref="MaxBytesInFlight"/>. Default: 8.
    /// </summary>
    public int MaxConcurrentMoves { get; init; } = 8;

    /// <summary>
    /// The maximum bytes of concurrent moves to or from one node. A larger replica moves alone. Default: 64 MiB.
    /// </summary>
    public long MaxBytesInFlight { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The maximum number of steps in one plan. The next plan follows a second later, with newer load reports. Default:
    /// 16.
    /// </summary>
    public int MaxSteps { get; init; } = 16;

    /// <summary>The disk usage, in percent, above which replicas are moved off a node. Default: 85.</summary>
    public int FullPercent { get; init; } = 85;

    /// <summary>
    /// The maximum disk usage, in percent, of a node after the node has received a replica. Default: 75.
    /// </summary>
    public int ReceivePercent { get; init; } = 75;

    /// <summary>
    /// The higher disk usage limit, in percent, for the repair of a volume if no member meets
    /// <see cref="ReceivePercent"/>. Default: 95.
    /// </summary>
    public int VolumeRepairPercent { get; init; } = 95;

    /// <summary>
    /// How far a node's load may deviate from its fair share before replicas are moved, in percent. Default: 5.
    /// </summary>
    public int TolerancePercent { get; init; } = 5;

    /// <summary>
    /// The highest <see cref="ShardStatus.WritePressure"/> at which a node still receives replicas or leaderships.
    /// Default: 500, where throttling begins.
    /// </summary>
    public int MaxPressure { get; init; } = 500;

    /// <summary>
    /// The fixed cost that is added to each replica's size, because even an empty replica uses resources. Default: 16
    /// MiB.
    /// </summary>
    public long ReplicaOverheadBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>
    /// Each replica's size is increased by the bytes that the replica writes in this number of seconds, so that a small
    /// but busy replica counts as much as a large replica. Default: 600.
    /// </summary>
    public long WriteRateWeightSeconds { get; init; } = 600;

    /// <summary>
    /// True to balance the leaders of all shards. False selects the rule of release 4, which balances only the leaders
    /// of shards with a replication factor. Default: true.
    /// </summary>
    public bool BalancesLeaders { get; init; } = true;
}
