using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A replica as its node tells of it.</summary>
/// <param name="Shard">Of which shard.</param>
/// <param name="Bytes">That it takes on the disk.</param>
/// <param name="IsLeader">It leads its group.</param>
public readonly record struct HeldShard(ShardId Shard, long Bytes, bool IsLeader)
{
    private const int MaxUnheard = 7;
    private const int RateUnit = 4096;

    /// <summary>Bytes a second that are written to it, as told by <see cref="WritePaces"/>.</summary>
    public long WritePace { get; init; }

    /// <summary>See <see cref="ShardStatus.DeadBytes"/>.</summary>
    public long DeadBytes { get; init; }

    /// <summary>The content of a volume; null for any other shard, and for a replica without a state.</summary>
    public VolumeSize? Volume { get; init; }

    /// <summary>True if it leads because an operator has chosen it.</summary>
    public bool IsPinned { get; init; }

    /// <summary>True if it should not take over: it lags, is damaged, or its member has just started.</summary>
    public bool IsUnready { get; init; }

    /// <summary>The members of its shard that its member does not hear, up to 7.</summary>
    public int Unheard { get; init => field = Math.Min(value, MaxUnheard); }

    /// <summary>The bytes per second that were written to it in about the last half minute.</summary>
    public long RecentRate { get; init; }

    // From the lowest bit: leader | pinned | unready | unheard, 3 bits | rate in 4 KiB. Earlier releases know 0 and 1.
    internal ulong State => (IsLeader ? 1UL : 0) | (IsPinned ? 2UL : 0) | (IsUnready ? 4UL : 0)
        | ((ulong)(uint)Unheard << 3) | ((ulong)(RecentRate / RateUnit) << 6);

    internal static HeldShard Of(ShardId shard, long bytes, ulong state) => new(shard, bytes, (state & 1) != 0)
    {
        IsPinned = (state & 2) != 0,
        IsUnready = (state & 4) != 0,
        Unheard = (int)((state >> 3) & MaxUnheard),
        RecentRate = Math.Min((long)(state >> 6), WritePaces.Most / RateUnit) * RateUnit,
    };
}

/// <summary>A copy that a node is sending to a member that has none.</summary>
/// <param name="Shard">Of which shard.</param>
/// <param name="To">The member.</param>
/// <param name="Bytes">That have arrived.</param>
/// <param name="Total">Of all.</param>
/// <param name="Milliseconds">Since it began.</param>
public readonly record struct SentCopy(ShardId Shard, NodeId To, long Bytes, long Total, long Milliseconds);

/// <summary>
/// What a node tells all others of itself every few seconds, for whoever plans. No state: who starts anew hears it again. Layout: total varuint | free varuint | pressure varuint |
/// n varuint, n x (shard varuint | bytes varuint | state varuint). Unless all of that is nothing, there follow:
/// n x write pace varuint | m varuint, m x (shard varuint | to u64 |
/// bytes varuint | total varuint | milliseconds varuint). Members know that from <see cref="FeatureLevel.ManyKeyspaces"/> on.
/// If the node has volumes, there follow n x (volume u8, and if it is 1: content bytes varuint | chunks varuint).
/// If it proposes splits, that part is there too, and there follow m varuint, m x <see cref="SplitProposal"/>. Members
/// know that from <see cref="FeatureLevel.AutomaticSplits"/> on.
/// If a shard has dead bytes, that part is there too, and there follow n x dead bytes varuint. Members know that from
/// <see cref="FeatureLevel.FifthRelease"/> on.
/// </summary>
/// <param name="TotalBytes">Of its disk; 0: not known.</param>
/// <param name="FreeBytes">Of its disk.</param>
/// <param name="Pressure">The highest <see cref="ShardStatus.WritePressure"/> of its replicas.</param>
/// <param name="Shards">What it holds, but for the cluster's own group.</param>
public sealed record NodeLoad(long TotalBytes, long FreeBytes, int Pressure, ImmutableArray<HeldShard> Shards)
{
    /// <summary>True if its disk is nearly full or has stalled.</summary>
    public bool RefusesWrites => Pressure >= PlacementPlan.Refuses;

    private const int LeastBytes = 3; // Of one shard.
    private const int LeastCopyBytes = 12;
    private const ulong MaxVolumeSize = 1UL << 48; // The sum of all volumes cannot overflow.

    /// <summary>Copies that it is sending.</summary>
    public ImmutableArray<SentCopy> Sent { get; init; } = [];

    /// <summary>The splits that it proposes for shards that it leads.</summary>
    public ImmutableArray<SplitProposal> Splits { get; init; } = [];

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt((ulong)TotalBytes);
        writer.VarUInt((ulong)FreeBytes);
        writer.VarUInt((ulong)Pressure);
        writer.VarUInt((ulong)Shards.Length);
        foreach (HeldShard held in Shards)
        {
            writer.VarUInt(held.Shard.Value);
            writer.VarUInt((ulong)held.Bytes);
            writer.VarUInt(held.State);
        }

        bool hasDead = Shards.Any(static held => held.DeadBytes > 0);
        bool hasMore = hasDead || !Splits.IsEmpty || Shards.Any(static held => held.Volume is not null);
        if (!hasMore && Sent.IsEmpty && Shards.All(static held => held.WritePace == 0)) { return; }
        foreach (HeldShard held in Shards) { writer.VarUInt((ulong)held.WritePace); }
        writer.VarUInt((ulong)Sent.Length);
        foreach ((ShardId shard, NodeId to, long bytes, long total, long milliseconds) in Sent)
        {
            writer.VarUInt(shard.Value);
            writer.U64(to.Value);
            writer.VarUInt((ulong)bytes);
            writer.VarUInt((ulong)total);
            writer.VarUInt((ulong)milliseconds);
        }

        if (!hasMore) { return; }
        foreach (HeldShard held in Shards)
        {
            writer.Bool(held.Volume is not null);
            if (held.Volume is null) { continue; }
            writer.VarUInt((ulong)held.Volume.ContentBytes);
            writer.VarUInt((ulong)held.Volume.Chunks);
        }

        if (Splits.IsEmpty && !hasDead) { return; }
        writer.VarUInt((ulong)Splits.Length);
        foreach (SplitProposal split in Splits) { split.Write(writer); }
        if (!hasDead) { return; }
        foreach (HeldShard held in Shards) { writer.VarUInt((ulong)held.DeadBytes); }
    }

    // Null if a peer sends something else.
    internal static NodeLoad? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (ulong total, ulong free, int pressure) = (reader.VarUInt(), reader.VarUInt(), reader.Count(int.MaxValue));
        var shards = new HeldShard[reader.Count(reader.Remaining / LeastBytes)];
        for (int i = 0; i < shards.Length; i++)
        {
            shards[i] = HeldShard.Of(new(reader.VarUInt()), (long)reader.VarUInt(), reader.VarUInt());
        }

        SentCopy[] sent = [];
        if (reader.Remaining > 0)
        {
            for (int i = 0; i < shards.Length; i++) { shards[i] = shards[i] with { WritePace = (long)reader.VarUInt() }; }
            sent = new SentCopy[reader.Count(reader.Remaining / LeastCopyBytes)];
            for (int i = 0; i < sent.Length; i++) { sent[i] = new(new(reader.VarUInt()), new(reader.U64()), (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt()); }
        }

        if (reader.Remaining > 0 && !TryReadVolumes(ref reader, shards)) { return null; }
        ImmutableArray<SplitProposal> splits = [];
        if (reader.Remaining > 0)
        {
            var read = new SplitProposal[reader.Count(reader.Remaining / SplitProposal.MinEncodedBytes)];
            for (int i = 0; i < read.Length; i++) { read[i] = SplitProposal.Read(ref reader); }
            if (reader.Remaining > 0 ? !TryReadDead(ref reader, shards) : read.Length == 0) { return null; }
            splits = [.. read];
        }

        bool isSound = reader.AtEnd && total <= long.MaxValue && free <= total && shards.All(static shard => shard.Bytes >= 0 && shard.WritePace is >= 0 and <= WritePaces.Most) &&
            sent.All(static copy => copy.Bytes >= 0 && copy.Total >= copy.Bytes && copy.Milliseconds >= 0);
        return isSound
            ? new((long)total, (long)free, pressure, [.. shards]) { Sent = [.. sent], Splits = splits }
            : null;
    }

    private static bool TryReadDead(ref ByteReader reader, HeldShard[] shards)
    {
        for (int i = 0; i < shards.Length; i++)
        {
            ulong dead = reader.VarUInt();
            if (dead > (ulong)Math.Max(0, shards[i].Bytes)) { return false; }
            shards[i] = shards[i] with { DeadBytes = (long)dead };
        }

        return shards.Any(static held => held.DeadBytes > 0);
    }

    private static bool TryReadVolumes(ref ByteReader reader, HeldShard[] shards)
    {
        for (int i = 0; i < shards.Length; i++)
        {
            if (!reader.Bool()) { continue; }
            (ulong bytes, ulong chunks) = (reader.VarUInt(), reader.VarUInt());
            if (Math.Max(bytes, chunks) > MaxVolumeSize) { return false; }
            shards[i] = shards[i] with { Volume = new((long)bytes, (long)chunks) };
        }

        return reader.Remaining > 0 || shards.Any(static held => held.Volume is not null);
    }
}

/// <summary>A member of the cluster as whoever plans knows it.</summary>
/// <param name="Traits">What the map knows of it.</param>
public sealed record NodeFacts(MemberTraits Traits)
{
    /// <summary>The member.</summary>
    public NodeId Node => Traits.Node;

    /// <summary>What it is to do now.</summary>
    public MemberMode Mode { get; init; }

    /// <summary>It is a full member of the cluster: who is still learning gets no replica that is one of a few.</summary>
    public bool IsVoter { get; init; }

    /// <summary>Milliseconds since it was heard; 0 if it is heard all the time.</summary>
    public long Silence { get; init; }

    /// <summary>It has been silent for so long that what it holds is to be made anew elsewhere.</summary>
    public bool IsLost { get; init; }

    /// <summary>What it has told last; null: nothing yet.</summary>
    public NodeLoad? Load { get; init; }

    /// <summary>What it has last reported about its replicas as a standby member.</summary>
    internal IReadOnlyDictionary<ShardId, StandbyCopy> Copies { get; init; } =
        ImmutableSortedDictionary<ShardId, StandbyCopy>.Empty;

    /// <summary>It is there.</summary>
    public bool IsHeard => Silence == 0;

    /// <summary>True if it has last reported that it takes no writes.</summary>
    public bool RefusesWrites => Load is { Pressure: >= PlacementPlan.Refuses };

    /// <summary>True if it has the label. Every member has the empty label.</summary>
    public bool Has(string label) => Traits.Labels.Satisfies(label);
}

/// <summary>What a plan keeps to. Our own choices.</summary>
public sealed record PlacementLimits
{
    /// <summary>Most copies on their way to, or from, one node, as long as they are small: see <see cref="BytesAtOnce"/>. Default: 8.</summary>
    public int CopiesAtOnce { get; init; } = 8;

    /// <summary>Bytes of copies on their way to, or from, one node beyond which no other one begins. Default: 64 MiB, so that a large one is alone.</summary>
    public long BytesAtOnce { get; init; } = 64L * 1024 * 1024;

    /// <summary>Most steps of one plan: the next one, a second later, knows more. Default: 16.</summary>
    public int MostSteps { get; init; } = 16;

    /// <summary>Percent of a disk beyond which its node gives something away. Default: 85.</summary>
    public int FullPercent { get; init; } = 85;

    /// <summary>Percent of a disk that a node may reach by what it gets. Default: 75.</summary>
    public int ReceivePercent { get; init; } = 75;

    /// <summary>The same for the repair of a volume, if no member would stay below that. Default: 95.</summary>
    public int VolumeRepairPercent { get; init; } = 95;

    /// <summary>Percent of its share by which a node may be off it without anything being moved. Default: 5.</summary>
    public int GapPercent { get; init; } = 5;

    /// <summary>The highest <see cref="ShardStatus.WritePressure"/> at which a node still gets something. Default: 500, from which on writers are slowed.</summary>
    public int MostPressure { get; init; } = 500;

    /// <summary>Bytes that a copy counts beside its data, since small ones cost something too. Default: 16 MiB.</summary>
    public long BytesOfCopy { get; init; } = 16L * 1024 * 1024;

    /// <summary>Seconds whose writes a copy counts beside its data: who holds little that is written all the time is as busy as who holds much. Default: 600.</summary>
    public long SecondsOfWrites { get; init; } = 600;

    /// <summary>False for the rule of release 4, which moves only leaders of shards with a factor.</summary>
    public bool SpreadsLeaders { get; init; } = true;
}
