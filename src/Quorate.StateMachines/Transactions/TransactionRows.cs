using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.Transactions;

/// <summary>
/// The keys of the rows of transactions. They lie among the rows of tokens, which every kind reserves and hashes. Dumps
/// have only the outcomes and the cursors. DESIGN.md has the formats.
/// </summary>
internal static class TransactionRows
{
    public const byte Format = 1;

    private const byte First = AuthStore.TokenKind;
    private const byte Second = 2;
    private const int PrefixBytes = 3;

    public static ReadOnlySpan<byte> Head => [First, Second, (byte)'h'];

    public static ReadOnlySpan<byte> Outcomes => [First, Second, (byte)'i'];

    public static ReadOnlySpan<byte> Claims => [First, Second, (byte)'j'];

    public static ReadOnlySpan<byte> PackedLocks => [First, Second, (byte)'k'];

    public static ReadOnlySpan<byte> Cursors => [First, Second, (byte)'r'];

    public static ReadOnlySpan<byte> AfterLocks => [First, Second, (byte)'m'];

    public static ReadOnlySpan<byte> AfterParts => [First, Second, (byte)'q'];

    public static ReadOnlySpan<byte> AfterRecords => [First, Second, (byte)'d'];

    public static byte[] Lock(ReadOnlySpan<byte> name) => [First, Second, (byte)'l', .. name];

    public static byte[] Part(AttemptId attempt) => Key((byte)'p', attempt);

    public static byte[] Record(AttemptId attempt) => Key((byte)'c', attempt);

    public static byte[] Fence(ulong driver) => Key((byte)'f', new(driver, 0))[..^sizeof(ulong)];

    public static AttemptId AttemptIn(ReadOnlySpan<byte> key) => new(
        BinaryPrimitives.ReadUInt64BigEndian(key[PrefixBytes..]),
        BinaryPrimitives.ReadUInt64BigEndian(key[(PrefixBytes + sizeof(ulong))..]));

    public static ByteWriter NewValue(int capacity = 64)
    {
        var value = new ByteWriter(capacity);
        value.U8(Format);
        return value;
    }

    public static ByteReader Open(ReadOnlySpan<byte> value)
    {
        Invariant.Holds(value is [Format, ..], $"a row of transactions has an unknown format");
        return new(value[1..]);
    }

    private static byte[] Key(byte kind, AttemptId attempt)
    {
        byte[] key = new byte[PrefixBytes + (2 * sizeof(ulong))];
        (key[0], key[1], key[2]) = (First, Second, kind);
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(PrefixBytes), attempt.Driver);
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(PrefixBytes + sizeof(ulong)), attempt.Sequence);
        return key;
    }
}

/// <summary>A part that a participant has prepared, without its content.</summary>
/// <param name="Attempt">The attempt.</param>
/// <param name="Coordinator">The shard that knows the outcome.</param>
/// <param name="PreparedIn">The entry that prepared it.</param>
/// <param name="Clock">The shard's clock in that entry.</param>
/// <param name="Locks">The number of its locks.</param>
public readonly record struct PreparedPart(
    AttemptId Attempt, ShardId Coordinator, LogIndex PreparedIn, long Clock, int Locks)
{
    /// <summary>Lists the prepared parts of a shard.</summary>
    public static List<PreparedPart> ReadAll(IStoreReader store)
    {
        var parts = new List<PreparedPart>();
        using ICursor rows = store.OpenCursor(TransactionRows.Part(default), TransactionRows.AfterParts);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            ByteReader reader = TransactionRows.Open(rows.Value);
            parts.Add(Read(TransactionRows.AttemptIn(rows.Key), ref reader));
        }

        return parts;
    }

    /// <summary>Reads its content from the store that lists it.</summary>
    public ReadOnlyMemory<byte> ReadPayload(IStoreReader store) => StoredPart.Find(store, Attempt)!.Part;

    internal static PreparedPart Read(AttemptId attempt, ref ByteReader reader) =>
        new(attempt, new(reader.VarUInt()), new(reader.VarUInt()), reader.VarInt(), reader.ReadCount(int.MaxValue));
}

/// <summary>The row of a prepared part. It does not list the names of <see cref="PackedLocks"/>.</summary>
internal sealed record StoredPart(
    PreparedPart Header, HybridTime StampedAt, ImmutableArray<byte[]> Locks, ReadOnlyMemory<byte> Part,
    ReadOnlyMemory<byte> Results)
{
    /// <summary>For a reservation that was renewed: the entry that first prepared it.</summary>
    public LogIndex? HeldSince { get; init; }

    public static StoredPart? Find(IStoreReader store, AttemptId attempt)
    {
        if (!store.TryGet(TransactionRows.Part(attempt), out ReadOnlySpan<byte> row)) { return null; }
        ByteReader reader = TransactionRows.Open(row);
        return new(
            PreparedPart.Read(attempt, ref reader), new(reader.U64()),
            TransactionCodec.List(ref reader, TransactionCodec.Copy), TransactionCodec.Copy(ref reader),
            TransactionCodec.Copy(ref reader))
        {
            HeldSince = reader.Remaining > 0 ? new LogIndex(reader.VarUInt()) : null,
        };
    }

    public void Write(IStoreWriter store)
    {
        ByteWriter row = TransactionRows.NewValue(128 + Part.Length + Results.Length);
        row.VarUInt(Header.Coordinator.Value);
        row.VarUInt(Header.PreparedIn.Value);
        row.VarInt(Header.Clock);
        row.VarUInt((ulong)Header.Locks);
        row.U64(StampedAt.Value);
        TransactionCodec.List(row, Locks, static (name, to) => to.Bytes(name));
        row.Bytes(Part.Span);
        row.Bytes(Results.Span);
        if (HeldSince is { } since) { row.VarUInt(since.Value); }
        store.Put(TransactionRows.Part(Header.Attempt), row.Written);
    }
}

/// <summary>A coordinator's record that an attempt has committed.</summary>
/// <param name="Attempt">The attempt.</param>
/// <param name="Clock">The shard's clock at the commit.</param>
/// <param name="Reply">What Decide and Resolve answer from now on.</param>
public sealed record CommitRecord(AttemptId Attempt, long Clock, TransactionReply Reply)
{
    /// <summary>Returns the record of an attempt, or null.</summary>
    public static CommitRecord? Find(IStoreReader store, AttemptId attempt) =>
        store.TryGet(TransactionRows.Record(attempt), out ReadOnlySpan<byte> row) ? Read(attempt, row) : null;

    /// <summary>Lists the records of a shard, in the order of their attempts.</summary>
    public static IEnumerable<CommitRecord> ReadAll(IStoreReader store)
    {
        using ICursor rows = store.OpenCursor(TransactionRows.Record(default), TransactionRows.AfterRecords);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            yield return Read(TransactionRows.AttemptIn(rows.Key), rows.Value);
        }
    }

    internal static CommitRecord Read(AttemptId attempt, ReadOnlySpan<byte> row)
    {
        ByteReader reader = TransactionRows.Open(row);
        return new(attempt, reader.VarInt(), TransactionReply.Read(ref reader));
    }

    internal void Write(IStoreWriter store)
    {
        ByteWriter row = TransactionRows.NewValue();
        row.VarInt(Clock);
        Reply.Write(row);
        store.Put(TransactionRows.Record(Attempt), row.Written);
    }
}

/// <summary>A coordinator's fence against the old attempts of one driver. It is never deleted.</summary>
/// <param name="Driver">The driver.</param>
/// <param name="Sequence">No attempt up to this number can commit any more.</param>
/// <param name="Forgotten">The highest number whose commit record was deleted.</param>
internal readonly record struct Fence(ulong Driver, ulong Sequence, ulong Forgotten)
{
    public static Fence Of(IStoreReader store, ulong driver)
    {
        if (!store.TryGet(TransactionRows.Fence(driver), out ReadOnlySpan<byte> row)) { return new(driver, 0, 0); }
        ByteReader reader = TransactionRows.Open(row);
        return new(driver, reader.VarUInt(), reader.VarUInt());
    }

    public void Write(IStoreWriter store)
    {
        ByteWriter row = TransactionRows.NewValue();
        row.VarUInt(Sequence);
        row.VarUInt(Forgotten);
        store.Put(TransactionRows.Fence(Driver), row.Written);
    }
}
