using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A collection that a door fills in pieces, before a transaction gives it to a key. Until then it has a lease, at
/// whose end the shard deletes it. It needs <see cref="FeatureLevel.StagedCopies"/>.
/// </summary>
/// <remarks>
/// <code>
/// command  format u8 (27) | lease varuint | key bytes | token u64 | rows varuint | number varuint | piece
/// piece    (row behind the collection's number, bytes | value bytes) to the end
/// reply    SourceStatus u8 | rows varuint
/// lease    a row of the collection: token u64 | pieces varuint | deadline varuint
/// </code>
/// Rows 0 begins a collection, and the number is the source shard's <see cref="StateHead.NextRows"/>. Otherwise the
/// number counts the earlier pieces. A lease of 0 milliseconds gives the collection up.
/// </remarks>
internal static class StagedRows
{
    /// <summary>The first byte of the command.</summary>
    public const byte Format = 0x27;

    /// <summary>The kind of the lease's row.</summary>
    public const byte LeaseKind = byte.MaxValue;

    /// <summary>Marks a lease's row in the agenda, which has the collection's number in place of a hash.</summary>
    public const uint AgendaDatabase = uint.MaxValue;

    private const ulong MaxSerial = 1UL << StoreRows.HashBits;

    /// <summary>Writes a command up to its piece.</summary>
    public static ByteWriter Command(int lease, ReadOnlySpan<byte> key, ulong token, ulong rows, ulong number)
    {
        var command = new ByteWriter();
        command.U8(Format);
        command.VarUInt((ulong)lease);
        command.Bytes(key);
        command.U64(token);
        command.VarUInt(rows);
        command.VarUInt(number);
        return command;
    }

    /// <summary>Applies a command. A duplicate changes no collection that is in use.</summary>
    public static void Apply(ReadOnlySpan<byte> command, Dataset data, ByteWriter reply)
    {
        var reader = new ByteReader(command[1..]);
        int milliseconds = reader.ReadCount(int.MaxValue);
        ReadOnlySpan<byte> key = reader.Bytes();
        (ulong token, ulong rows, ulong number) = (reader.U64(), reader.VarUInt(), reader.VarUInt());
        int slot = KeySlot.Of(key);
        Lease? lease = rows == 0 ? new(token, 0, 0) : StateHead.SlotOfRows(rows) == slot ? Find(data, rows) : null;
        SourceStatus status = !data.Head.Slots.Contains(slot) ? SourceStatus.Moved
            : reader.Failed || number >= MaxSerial || lease?.Token != token || (rows != 0 && number > lease.Pieces)
                ? SourceStatus.Changed
                : SourceStatus.Done;
        reply.U8((byte)status);
        if (status != SourceStatus.Done) { return; }
        ulong pieces = lease!.Pieces;
        if (rows == 0)
        {
            data.Head.SkipRowsTo(number); // A stream's consumer groups keep the numbers of their first shard.
            (rows, data.IsHeadChanged) = (data.Head.TakeRows(slot), true);
        }
        else
        {
            data.Limit?.NoteKept(data.Store, rows);
            data.UnplanLease(rows, lease.Deadline, key);
            if (number == pieces && milliseconds > 0)
            {
                PutAll(data, rows, ref reader);
                pieces++;
            }
        }

        long deadline = data.Clock + milliseconds;
        ByteWriter value = Proof(token, pieces);
        value.VarUInt((ulong)deadline);
        data.Writer.Put(LeaseRow(rows), value.Written);
        data.PlanLease(rows, deadline, key);
        data.Limit?.NoteGone(data.Store, rows); // A cache would otherwise evict the source to make room for its copy.
        reply.VarUInt(rows);
    }

    /// <summary>Returns the row of a collection's lease.</summary>
    public static byte[] LeaseRow(ulong rows)
    {
        var row = new ByteWriter(16);
        StoreRows.Elements(row, rows, LeaseKind);
        return row.ToArray();
    }

    /// <summary>Returns how the lease of a complete collection begins.</summary>
    public static ByteWriter Proof(ulong token, ulong pieces)
    {
        var proof = new ByteWriter(32);
        proof.U64(token);
        proof.VarUInt(pieces);
        return proof;
    }

    /// <summary>True if a collection still has its lease and all its pieces.</summary>
    public static bool IsComplete(Dataset data, ulong rows, ReadOnlySpan<byte> proof) =>
        data.Store.TryGet(LeaseRow(rows), out ReadOnlySpan<byte> lease) && lease.StartsWith(proof);

    /// <summary>Takes a collection off the agenda. The next effect deletes the row of its lease.</summary>
    public static void Adopt(Dataset data, ulong rows, ReadOnlySpan<byte> key)
    {
        if (Find(data, rows) is not { } lease) { return; }
        data.Limit?.NoteKept(data.Store, rows);
        data.UnplanLease(rows, lease.Deadline, key);
    }

    /// <summary>Deletes a collection whose lease has ended.</summary>
    public static void Expire(Dataset data, ulong rows)
    {
        data.Limit?.NoteKept(data.Store, rows); // The deletion subtracts its size.
        data.DeleteRows(rows);
    }

    private static Lease? Find(Dataset data, ulong rows)
    {
        if (!data.Store.TryGet(LeaseRow(rows), out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        return new(reader.U64(), reader.VarUInt(), (long)reader.VarUInt());
    }

    private static void PutAll(Dataset data, ulong rows, ref ByteReader piece)
    {
        var row = new ByteWriter(64);
        while (piece.Remaining > 0 && piece.Bytes() is [var kind, .. var element])
        {
            StoreRows.Elements(row, rows, kind);
            row.Raw(element);
            data.Writer.Put(row.Written, piece.Bytes());
        }
    }

    private sealed record Lease(ulong Token, ulong Pieces, long Deadline);
}
