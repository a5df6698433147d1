using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The next steps for one survivor. An order may be lost, repeated or late.</summary>
/// <param name="Member">The survivor.</param>
public sealed record RecoveryOrder(NodeId Member)
{
    /// <summary>The members that it is to record as given up.</summary>
    internal ImmutableArray<NodeId> GiveUp { get; init; } = [];

    /// <summary>True if this standby member is to drop the entries that it has not applied.</summary>
    internal bool Seals { get; init; }

    /// <summary>If the region spreads its shards, the member seals only with this state, and never with 0.</summary>
    internal ulong RestsAt { get; init; }

    /// <summary>If the region spreads its shards, the members that it asks for steps before it seals.</summary>
    internal ImmutableArray<NodeId> Survivors { get; init; } = [];

    /// <summary>The new shards of splits that this standby member is to create from the old shards' halves.</summary>
    internal ImmutableArray<ShardId> Rebuild { get; init; } = [];

    /// <summary>The shards whose replicas are to stop waiting for what only lost replicas knew.</summary>
    internal ImmutableArray<ShardId> Waive { get; init; } = [];

    /// <summary>The shards of which it has the best replica.</summary>
    internal ImmutableArray<ForcedElection> Elections { get; init; } = [];

    /// <summary>The changes of the placement map that it is to propose.</summary>
    internal ImmutableArray<PlacementChange.Reinstate> Reinstate { get; init; } = [];

    /// <summary>The given-up members that it is to remove from the cluster.</summary>
    internal ImmutableArray<NodeId> Expel { get; init; } = [];

    /// <summary>Reads what <see cref="Encode"/> wrote; null if the bytes are anything else.</summary>
    public static RecoveryOrder? Decode(ReadOnlySpan<byte> bytes) => RecoveryCodec.DecodeOrder(bytes);

    /// <summary>Encodes the order for its member.</summary>
    public byte[] Encode() => RecoveryCodec.Encode(this);
}

/// <summary>The arguments of <see cref="Raft.RaftCore.Force"/>.</summary>
internal sealed record ForcedElection(
    ShardId Shard, Term Term, ImmutableArray<ReplicaPlace> Electorate, ImmutableArray<ReplicaPlace> Voters);
