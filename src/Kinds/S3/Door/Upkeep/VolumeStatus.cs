using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.Node;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>A member of a volume's group.</summary>
/// <param name="Replica">Its replica id.</param>
/// <param name="Node">The cluster member that has the replica.</param>
/// <param name="IsVoter">False while the replica joins or leaves.</param>
/// <param name="IsReachable">True if the member that answered is connected to it.</param>
internal readonly record struct VolumeMember(ReplicaId Replica, NodeId Node, bool IsVoter, bool IsReachable);

/// <summary>The condition of a chunk, from best to worst.</summary>
internal enum ChunkHealth
{
    /// <summary>Reachable members hold all copies or fragments.</summary>
    Healthy,

    /// <summary>The chunk can be read, but has less than its full redundancy.</summary>
    Degraded,

    /// <summary>The chunk cannot be read until an unreachable member returns.</summary>
    Unavailable,

    /// <summary>The members of the group do not hold enough of the chunk to read it.</summary>
    Lost,
}

/// <summary>A volume as one of its replicas sees it.</summary>
/// <param name="Head">The epoch and the totals.</param>
/// <param name="Replicas">The members of the group. A holder that is not among them does not count.</param>
/// <param name="Sets">The number of chunks for each set of holders.</param>
internal sealed record VolumeStatus(
    LedgerHead Head, ImmutableArray<VolumeMember> Replicas, ImmutableArray<(HolderSet Set, long Chunks)> Sets)
{
    public ImmutableArray<ReplicaId> Members { get; } = [.. Replicas.Select(static one => one.Replica)];

    public ImmutableArray<ReplicaId> Voters { get; } =
        [.. Replicas.Where(static one => one.IsVoter).Select(static one => one.Replica)];

    public ImmutableArray<ReplicaId> Reachable { get; } =
        [.. Replicas.Where(static one => one.IsReachable).Select(static one => one.Replica)];

    /// <summary>
    /// True while a voter may have files that it has not reported, as after a takeover by standby members. Orphans
    /// count as degraded meanwhile. Members do not send this to each other.
    /// </summary>
    public bool IsVerifying { get; init; }

    /// <summary>True if some chunk has too few holders, and had others that have left the group.</summary>
    public bool HasOrphans => Sets.Any(one => one.Set.CountAmong(Members) < one.Set.Needed && HasLeavers(one.Set));

    /// <summary>Reads the status of this member's replica; null if it does not know its group.</summary>
    public static VolumeStatus? Of(INodeClient node, ShardId volume, IStoreReader ledger) =>
        ReplicasOf(node, volume).ToImmutableArray() is { IsEmpty: false } replicas
            ? new(LedgerQueries.Head(ledger), replicas, [.. LedgerQueries.Sets(ledger)])
            : null;

    /// <summary>The members of a volume's group, as this member's replica knows them.</summary>
    public static IEnumerable<VolumeMember> ReplicasOf(INodeClient node, ShardId volume) =>
        node.StatusOf(volume) is not { } group ? [] : group.Members.Select(place => new VolumeMember(
            place.Replica, place.Node, !group.Learners.Contains(place.Node), node.IsConnectedTo(place.Node)));

    public static VolumeStatus Read(ref ByteReader reader) => new(
        LedgerHead.Read(ref reader),
        ListCodec.Read(ref reader, HolderSet.MaxHolders, static (ref from) =>
            new VolumeMember(new(from.U64()), new(from.U64()), from.Bool(), from.Bool())),
        ListCodec.Read(ref reader, int.MaxValue, static (ref from) => (HolderSet.Read(ref from), from.VarInt())));

    public ChunkHealth HealthOf(HolderSet set)
    {
        if (set.CountAmong(Members) < set.Needed)
        {
            return IsVerifying && HasLeavers(set) ? ChunkHealth.Degraded : ChunkHealth.Lost;
        }

        int reachable = set.CountAmong(Reachable);
        if (reachable < set.Needed) { return ChunkHealth.Unavailable; }
        int wanted = set.Erasure.IsNone ? Voters.Length : set.Erasure.Fragments;
        return reachable < wanted ? ChunkHealth.Degraded : ChunkHealth.Healthy;
    }

    /// <summary>The chunks and their holders, for the safety verdict.</summary>
    public HeldChunks[] ToFacts() =>
    [
        .. from one in Sets
           let holders = one.Set.Holders.Join(
               Replicas, static holder => holder.Replica, static member => member.Replica,
               static (holder, member) => (member.Node, holder.Fragment))
           select new HeldChunks(one.Set.Erasure, [.. holders], one.Chunks)
           {
               IsVerifying = IsVerifying && HasLeavers(one.Set) && one.Set.CountAmong(Members) < one.Set.Needed,
           },
    ];

    /// <summary>The number of chunks in a condition.</summary>
    public long Count(ChunkHealth health) => Sets.Sum(one => HealthOf(one.Set) == health ? one.Chunks : 0);

    /// <summary>The number of chunks that a replica holds.</summary>
    public long HeldBy(ReplicaId replica) => Sets.Sum(one => one.Set.FragmentOf(replica) is null ? 0 : one.Chunks);

    public void Write(ByteWriter writer)
    {
        Head.Write(writer);
        ListCodec.Write(writer, Replicas, static (one, to) =>
        {
            to.U64(one.Replica.Value);
            to.U64(one.Node.Value);
            to.Bool(one.IsVoter);
            to.Bool(one.IsReachable);
        });
        ListCodec.Write(writer, Sets, static (one, to) =>
        {
            one.Set.Write(to);
            to.VarInt(one.Chunks);
        });
    }

    private bool HasLeavers(HolderSet set) => set.Holders.Any(holder => !Members.Contains(holder.Replica));
}
