using System.Runtime.CompilerServices;
using Quorate.Core;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Reads the uncompressed records that a producer sent, and checks every length in them as Kafka's DefaultRecord does.
/// It allocates nothing.
/// </summary>
/// <param name="records">What follows the header of the batch.</param>
/// <param name="firstTime">The base timestamp of the batch.</param>
internal ref struct RecordScanner(ReadOnlySpan<byte> records, long firstTime)
{
    private const int IntBits = 32;
    private const int LongBits = 64;
    private const long Malformed = long.MinValue; // No field of 32 bits has this value.

    private ReadOnlySpan<byte> _rest = records;
    private ReadOnlySpan<byte> _record; // Without its length.
    private int _deltaBegin;
    private int _deltaEnd;
    private Range _key;

    /// <summary>The timestamp of the current record.</summary>
    public long Time { get; private set; }

    /// <summary>The offset of the current record, counted from the first offset of the batch.</summary>
    public long OffsetDelta { get; private set; }

    /// <summary>Whether the current record has a key.</summary>
    public bool HasKey { get; private set; }

    /// <summary>The key of the current record; empty if it has none.</summary>
    public readonly ReadOnlySpan<byte> Key => _record[_key];

    /// <summary>Whether the current record has a key and no value.</summary>
    public bool IsTombstone { get; private set; }

    /// <summary>Whether no byte follows the current record.</summary>
    public readonly bool IsAtEnd => _rest.IsEmpty;

    /// <summary>Goes to the next record. Returns false if there is none, or if it is malformed.</summary>
    public bool Next()
    {
        int begin = 0;
        long length = VarInt(_rest, ref begin, IntBits);
        if (length <= 0 || length > _rest.Length - begin) { return false; }
        ReadOnlySpan<byte> record = _rest.Slice(begin, (int)length);
        int at = 1; // The attributes of a record are unused.
        long timeDelta = VarInt(record, ref at, LongBits);
        _deltaBegin = at;
        OffsetDelta = VarInt(record, ref at, IntBits);
        _deltaEnd = at;
        long key = Skip(record, ref at);
        int keyEnd = at;
        long value = Skip(record, ref at);
        if (timeDelta == Malformed || OffsetDelta == Malformed || key < -1 || value < -1) { return false; }

        long headers = VarInt(record, ref at, IntBits);
        for (; headers > 0; headers--)
        {
            if (Skip(record, ref at) < 0 || Skip(record, ref at) < -1) { return false; } // A name is never null.
        }

        if (headers < 0 || at != record.Length) { return false; }
        Time = unchecked(firstTime + timeDelta);
        HasKey = key >= 0;
        IsTombstone = HasKey && value < 0;
        _key = (keyEnd - (int)Math.Max(0, key))..keyEnd;
        _record = record;
        _rest = _rest[(begin + record.Length)..];
        return true;
    }

    /// <summary>Writes the current record with another offset delta.</summary>
    public readonly void CopyTo(ByteWriter to, int offsetDelta)
    {
        Span<byte> delta = stackalloc byte[10];
        delta = delta[..ByteWriter.VarUInt((ulong)offsetDelta << 1, delta)];
        to.VarInt(_record.Length - (_deltaEnd - _deltaBegin) + delta.Length);
        to.Raw(_record[.._deltaBegin]);
        delta.CopyTo(to.Reserve(delta.Length));
        to.Raw(_record[_deltaEnd..]);
    }

    // Steps over a length and its bytes. Returns the length, which is -1 for null and less than that if it is wrong.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long Skip(ReadOnlySpan<byte> bytes, ref int at)
    {
        long length = VarInt(bytes, ref at, IntBits);
        if (length > bytes.Length - at) { return Malformed; }
        if (length > 0) { at += (int)length; }
        return length;
    }

    // Reads a zigzag varint. ByteReader would take ten bytes for a field of 32 bits, which consumers refuse.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long VarInt(ReadOnlySpan<byte> bytes, ref int at, int bits)
    {
        ulong value = 0;
        for (int shift = 0; shift < bits && at < bytes.Length; shift += 7)
        {
            uint next = bytes[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next >= 0x80) { continue; }
            bool overflows = bits - shift < 7 && next >> (bits - shift) != 0;
            return overflows ? Malformed : unchecked((long)(value >> 1) ^ -(long)(value & 1));
        }

        return Malformed;
    }
}
