using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>
/// The offsets that a prepared transaction across keyspaces holds in a partition. It is the note of the partition's
/// lock, so it ends with the lock. The lock's name is 00 00 | partition u32, and its note is first | count, varuints.
/// </summary>
/// <param name="First">The first offset.</param>
/// <param name="Count">The number of offsets.</param>
public readonly record struct Reservation(long First, int Count)
{
    private const int NameBytes = 6;

    /// <summary>Returns the reservation of a partition, given its number; null if it has none.</summary>
    public static Reservation? Find(IStoreReader store, uint partition)
    {
        var note = new ByteReader(LockTable.NoteOf(store, NameOf(partition)));
        return note.Remaining == 0 ? null : new((long)note.VarUInt(), (int)note.VarUInt());
    }

    /// <summary>Returns the transaction that holds a partition's reservation; null if it has none.</summary>
    public static AttemptId? HolderOf(IStoreReader store, uint partition) =>
        LockTable.HolderOf(store, NameOf(partition));

    /// <summary>Returns the numbers of all partitions that have one.</summary>
    internal static List<uint> Partitions(IStoreReader store)
    {
        var all = new List<uint>();
        LockTable.Blocks(store, [0, 0], [0, 1], isWrite: true, name =>
        {
            all.Add(BinaryPrimitives.ReadUInt32BigEndian(name[2..]));
            return false;
        });
        return all;
    }

    /// <summary>Returns the offset of a batch that is appended now, which lies behind any reserved ones.</summary>
    internal static long NextFree(StreamState state, Partition partition)
    {
        long next = partition.Extent.Next;
        if (!state.HasLocks() || Find(state.Store, partition.Number) is not { } reserved) { return next; }
        state.Partitions.NoteHeldBack(partition.Number, reserved);
        return Math.Max(next, reserved.First + reserved.Count);
    }

    /// <summary>Returns what consumers see of a partition. It ends before any reserved offsets.</summary>
    internal static PartitionExtent Visible(IStoreReader store, uint partition, PartitionExtent extent)
    {
        if (extent.Start == extent.Next || Find(store, partition) is not { } reserved) { return extent; }
        long end = Math.Max(extent.Start, reserved.First);
        return extent with
        {
            Next = end,
            FirstOpen = extent.FirstOpen < end ? extent.FirstOpen : null,
            Held = extent.Next - end,
            HeldStable = Math.Max(0, extent.Stable - end),
        };
    }

    /// <summary>Adds the lock that makes this reservation.</summary>
    internal void AddTo(LockSet locks, uint partition)
    {
        var note = new ByteWriter(16);
        note.VarUInt((ulong)First);
        note.VarUInt((ulong)Count);
        locks.AddWithNote(NameOf(partition), note.Written);
    }

    private static byte[] NameOf(uint partition)
    {
        byte[] name = new byte[NameBytes];
        BinaryPrimitives.WriteUInt32BigEndian(name.AsSpan(2), partition);
        return name;
    }
}
