using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.Transactions;

/// <summary>
/// The row that has the locks of several parts as sorted hashes, so that a part writes one row instead of one for each
/// key. Two names with the same hash only conflict needlessly. An instance walks the parts.
/// </summary>
internal ref struct PackedLocks
{
    private const int MinLocks = 2;
    private const int MaxLocks = 512; // Each Prepare and Settle copies the row, so these two keep it at about 64 KiB.
    private const int MaxParts = 16;
    private const ulong ExclusiveBit = 1;

    private readonly ReadOnlySpan<byte> _row;
    private ReadOnlySpan<byte> _locks;
    private int _begin; // Of the current part.
    private int _end;

    /// <summary>Reads the row, and stands before its first part.</summary>
    public PackedLocks(IStoreReader store) =>
        _row = store.TryGet(TransactionRows.PackedLocks, out ReadOnlySpan<byte> row) ? row : default;

    /// <summary>The transaction of the current part.</summary>
    public LockHolder Holder { get; private set; }

    private readonly int Count => _locks.Length / sizeof(ulong);

    private readonly ulong this[int index] =>
        BinaryPrimitives.ReadUInt64LittleEndian(_locks[(index * sizeof(ulong))..]);

    /// <summary>Adds the locks of a part. Returns false if they need rows of their own.</summary>
    public static bool TryTake(IStoreWriter store, LockSet wanted, LockHolder holder)
    {
        if (!wanted.MayBePacked || wanted.All.Count is < MinLocks or > MaxLocks) { return false; }
        var held = new PackedLocks(store);
        int parts = 0;
        while (held.MoveNext()) { parts++; }
        if (parts >= MaxParts) { return false; }
        Span<ulong> locks = stackalloc ulong[wanted.All.Count];
        int count = 0;
        foreach ((byte[] name, bool isExclusive) in wanted.All)
        {
            locks[count++] = HashOf(name) | (isExclusive ? ExclusiveBit : 0);
        }

        locks.Sort();
        var row = new ByteWriter(held._row.Length + 64 + (count * sizeof(ulong)));
        row.Raw(held._row);
        holder.Write(row);
        row.VarUInt((ulong)(count * sizeof(ulong)));
        foreach (ulong one in locks) { BinaryPrimitives.WriteUInt64LittleEndian(row.Reserve(sizeof(ulong)), one); }
        store.Put(TransactionRows.PackedLocks, row.Written);
        return true;
    }

    /// <summary>Removes the locks of a part.</summary>
    public static void Release(IStoreWriter store, AttemptId attempt)
    {
        for (var held = new PackedLocks(store); held.MoveNext();)
        {
            if (held.Holder.Attempt != attempt) { continue; }
            byte[] rest = [.. held._row[..held._begin], .. held._row[held._end..]];
            if (rest.Length == 0) { store.Delete(TransactionRows.PackedLocks); }
            else { store.Put(TransactionRows.PackedLocks, rest); }
            return;
        }
    }

    /// <summary>Returns the hash that stands for a name.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> name) => (ulong)(SipHash.Compute(name, key: 0) >> 64) & ~ExclusiveBit;

    /// <summary>Moves to the next part. Returns false after the last.</summary>
    public bool MoveNext()
    {
        if (_end == _row.Length) { return false; }
        var reader = new ByteReader(_row[_end..]);
        Holder = LockHolder.Read(ref reader);
        _locks = reader.Bytes();
        Invariant.Holds(!reader.Failed, $"the packed locks of {_row.Length} bytes are malformed");
        (_begin, _end) = (_end, _end + reader.Offset);
        return true;
    }

    /// <summary>True if the current part forbids a read or a write of the name with a hash.</summary>
    public readonly bool Blocks(ulong hash, bool isWrite)
    {
        // An exclusive lock sorts behind a shared one with the same hash.
        ulong weakest = isWrite ? hash : hash | ExclusiveBit;
        (int low, int high) = (0, Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = this[middle] < weakest ? (middle + 1, high) : (low, middle);
        }

        return low < Count && (this[low] & ~ExclusiveBit) == hash;
    }

    /// <summary>True if the current part forbids a read or a write of any name.</summary>
    public readonly bool BlocksAny(bool isWrite)
    {
        for (int i = 0; i < Count; i++)
        {
            if (isWrite || (this[i] & ExclusiveBit) != 0) { return true; }
        }

        return false;
    }
}

/// <summary>A transaction that holds a lock.</summary>
/// <param name="Attempt">Its attempt.</param>
/// <param name="Age">See <see cref="TransactionCommand.Prepare.Age"/>.</param>
internal readonly record struct LockHolder(AttemptId Attempt, ulong Age)
{
    public static LockHolder Read(ref ByteReader reader) => new(AttemptId.Read(ref reader), reader.U64());

    public void Write(ByteWriter to)
    {
        Attempt.Write(to);
        to.U64(Age);
    }
}
