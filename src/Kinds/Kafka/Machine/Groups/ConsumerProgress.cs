using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>How far a member of a group of the consumer protocol has moved towards its target assignment.</summary>
public sealed record ConsumerProgress
{
    /// <summary>That of a new member, and of a member of a classic group.</summary>
    public static ConsumerProgress None { get; } = new();

    /// <summary>The member epoch.</summary>
    public int Epoch { get; init; }

    /// <summary>The epoch since which the member has lost no partition.</summary>
    public int ValidFrom { get; init; }

    /// <summary>The highest epoch that the client is known to have. A heartbeat with a lower one is late.</summary>
    public int Confirmed { get; init; }

    /// <summary>True if a static member has left, and keeps its partitions until its session ends.</summary>
    public bool IsAway { get; init; }

    /// <summary>When the member is evicted unless it has revoked or rejoined; 0 if neither is due.</summary>
    public long RespondBy { get; init; }

    /// <summary>A hash of the ids and sizes that the member's topics had when its target was computed.</summary>
    public ulong TopicsHash { get; init; }

    /// <summary>The partitions that the member may read.</summary>
    public ImmutableArray<GroupPartition> Assigned { get; init; } = [];

    /// <summary>The partitions that the member must give up, and may still be reading.</summary>
    public ImmutableArray<GroupPartition> Revoking { get; init; } = [];

    /// <summary>The partitions that the assignor has chosen for the member.</summary>
    public ImmutableArray<GroupPartition> Target { get; init; } = [];

    /// <summary>The partitions that no other member may get.</summary>
    public IEnumerable<GroupPartition> Held => Assigned.Concat(Revoking);

    /// <summary>Its approximate size in memory.</summary>
    public long Bytes => 32L * (Assigned.Length + Revoking.Length + Target.Length);

    /// <summary>True if the member has exactly the target of this assignment epoch.</summary>
    public bool HasReached(int epoch) => Epoch == epoch && Assigned.Length == Target.Length;

    /// <summary>True if the member still holds every partition that it had in this epoch.</summary>
    public bool Accepts(int epoch) => !IsAway && epoch >= ValidFrom && epoch <= Epoch;

    /// <summary>Reads the row.</summary>
    public static ConsumerProgress Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new()
        {
            Epoch = reader.ReadCount(int.MaxValue),
            ValidFrom = reader.ReadCount(int.MaxValue),
            Confirmed = reader.ReadCount(int.MaxValue),
            IsAway = reader.Bool(),
            RespondBy = reader.VarInt(),
            TopicsHash = reader.U64(),
            Assigned = GroupPartition.ReadList(ref reader),
            Revoking = GroupPartition.ReadList(ref reader),
            Target = GroupPartition.ReadList(ref reader),
        };
    }

    /// <summary>Writes the row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Epoch);
        to.VarUInt((ulong)ValidFrom);
        to.VarUInt((ulong)Confirmed);
        to.Bool(IsAway);
        to.VarInt(RespondBy);
        to.U64(TopicsHash);
        GroupPartition.WriteList(to, Assigned);
        GroupPartition.WriteList(to, Revoking);
        GroupPartition.WriteList(to, Target);
    }
}
