using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.S3.Machine.Volumes;

/// <summary>A replica that has synced a chunk, or one fragment of it.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="Fragment">The fragment's number; 0 for a whole copy.</param>
public readonly record struct Holder(ReplicaId Replica, int Fragment);

/// <summary>The holders of a chunk, and the rules of redundancy, which depend on nothing else of the chunk.</summary>
/// <param name="Erasure">How the chunk is coded.</param>
/// <param name="Holders">In the order of their replica ids. Some may have left the group.</param>
public readonly record struct HolderSet(ErasureScheme Erasure, ImmutableArray<Holder> Holders)
{
    /// <summary>The maximum number of holders.</summary>
    public const int MaxHolders = 1024;

    /// <summary>The number of copies or distinct fragments that a read needs.</summary>
    public int Needed => Math.Max(1, Erasure.Data);

    /// <summary>Reads a set. A failure shows in the reader.</summary>
    public static HolderSet Read(ref ByteReader reader) => new(new(reader.U8(), reader.U8()), ReadHolders(ref reader));

    /// <summary>Writes the set.</summary>
    public void Write(ByteWriter writer)
    {
        writer.U8((byte)Erasure.Data);
        writer.U8((byte)Erasure.Parity);
        WriteHolders(writer);
    }

    /// <summary>The fragment that a replica holds; null if it is no holder.</summary>
    public int? FragmentOf(ReplicaId replica)
    {
        foreach (Holder holder in Holders)
        {
            if (holder.Replica == replica) { return holder.Fragment; }
        }

        return null;
    }

    /// <summary>The number of copies or distinct fragments that some replicas hold.</summary>
    public int CountAmong(ImmutableArray<ReplicaId> replicas)
    {
        IEnumerable<Holder> held = Holders.Where(holder => replicas.Contains(holder.Replica));
        return Erasure.IsNone ? held.Count() : held.DistinctBy(static holder => holder.Fragment).Count();
    }

    /// <summary>True if the voters alone give the chunk its full redundancy.</summary>
    public bool IsComplete(ImmutableArray<ReplicaId> voters) =>
        !voters.IsEmpty && CountAmong(voters) == (Erasure.IsNone ? voters.Length : Erasure.Fragments);

    /// <summary>True if a voter other than the claimant holds that fragment of a coded chunk.</summary>
    public bool IsTaken(Holder claim, ImmutableArray<ReplicaId> voters) => !Erasure.IsNone && Holders.Any(holder =>
        holder.Fragment == claim.Fragment && holder.Replica != claim.Replica && voters.Contains(holder.Replica));

    /// <inheritdoc cref="IVolumeMachine.CanRemoveReplica"/>
    public bool CanSpare(ReplicaId leaving, ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> isHeard)
    {
        if (FragmentOf(leaving) is not { } fragment) { return true; }
        int held = CountAmong(voters);
        if (!Erasure.IsNone)
        {
            // A group that has lost members for good may have no voter left that could take the fragment.
            return IsTaken(new(leaving, fragment), voters) || (held == voters.Length && held >= Needed);
        }

        HolderSet set = this;
        return held > voters.Length / 2 && voters.All(voter => set.FragmentOf(voter) is not null || !isHeard(voter));
    }

    /// <summary>The fragment that a replica should fetch or rebuild; null if it has nothing to do.</summary>
    /// <remarks>
    /// The voters without a fragment of their own are paired with the missing fragments. A finished repair removes one
    /// pair and leaves the others unchanged. The newest voter comes first, and so does the fragment of a replica that
    /// has lost its vote, so a successor takes over from its predecessor.
    /// </remarks>
    public int? AssignmentOf(ReplicaId replica, ImmutableArray<ReplicaId> voters)
    {
        if (!voters.Contains(replica) || IsComplete(voters)) { return null; }
        if (Erasure.IsNone) { return FragmentOf(replica) is null ? 0 : null; }
        ImmutableArray<Holder> all = Holders;
        Holder[] owners = [.. all.Where(one => voters.Contains(one.Replica)).DistinctBy(static one => one.Fragment)];
        ReplicaId[] free = [.. voters.Where(voter => !owners.Any(one => one.Replica == voter)).OrderDescending()];
        int[] missing =
        [
            .. Enumerable.Range(0, Erasure.Fragments)
                .Where(fragment => !owners.Any(one => one.Fragment == fragment))
                .OrderByDescending(fragment => all.Any(one => one.Fragment == fragment)),
        ];
        int rank = Array.IndexOf(free, replica);
        return rank >= 0 && rank < missing.Length ? missing[rank] : null;
    }

    internal static ImmutableArray<Holder> ReadHolders(ref ByteReader reader) =>
        ListCodec.Read(ref reader, MaxHolders, static (ref from) => new Holder(new(from.VarUInt()), from.U8()));

    internal void WriteHolders(ByteWriter writer) => ListCodec.Write(writer, Holders, static (holder, to) =>
    {
        to.VarUInt(holder.Replica.Value);
        to.U8((byte)holder.Fragment);
    });
}
