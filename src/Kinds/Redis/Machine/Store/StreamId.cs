using System.Buffers.Binary;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The id of a stream's entry: Unix time in milliseconds, and a number among those of one millisecond. Written <c>ms-seq</c>.</summary>
/// <param name="Value">The time above, the number below: so the next id is one more.</param>
internal readonly record struct StreamId(UInt128 Value)
{
    /// <summary>Bytes of an id in a row.</summary>
    public const int Bytes = 16;

    public StreamId(ulong milliseconds, ulong sequence)
        : this(new UInt128(milliseconds, sequence))
    {
    }

    /// <summary>The greatest.</summary>
    public static StreamId Max => new(UInt128.MaxValue);

    /// <summary>The time.</summary>
    public ulong Milliseconds => (ulong)(Value >> 64);

    /// <summary>The number within it.</summary>
    public ulong Sequence => unchecked((ulong)Value);

    public static bool operator <(StreamId left, StreamId right) => left.Value < right.Value;

    public static bool operator >(StreamId left, StreamId right) => left.Value > right.Value;

    public static bool operator <=(StreamId left, StreamId right) => left.Value <= right.Value;

    public static bool operator >=(StreamId left, StreamId right) => left.Value >= right.Value;

    /// <summary>Reads <c>ms-seq</c> or <c>ms</c>.</summary>
    /// <param name="text">What a client has sent.</param>
    /// <param name="missing">The number if there is none.</param>
    /// <param name="id">What it says.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, ulong missing, out StreamId id)
    {
        int dash = text.IndexOf((byte)'-');
        ulong sequence = missing;
        bool isRight = TryNumber(dash < 0 ? text : text[..dash], out ulong milliseconds) && (dash < 0 || TryNumber(text[(dash + 1)..], out sequence));
        id = new StreamId(milliseconds, sequence);
        return isRight;
    }

    /// <summary>Reads an unsigned number of 64 bits.</summary>
    public static bool TryNumber(ReadOnlySpan<byte> text, out ulong value) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);

    /// <summary>Reads what <see cref="WriteRow"/> wrote.</summary>
    public static StreamId ReadRow(ReadOnlySpan<byte> row) => new(BinaryPrimitives.ReadUInt128BigEndian(row));

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static StreamId Read(ref ByteReader reader) => new(reader.VarUInt(), reader.VarUInt());

    /// <summary>Adds it to a row, so that rows are in order.</summary>
    public void WriteRow(ByteWriter to) => BinaryPrimitives.WriteUInt128BigEndian(to.Reserve(Bytes), Value);

    /// <summary>Adds it to a record: two varuints.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt(Milliseconds);
        to.VarUInt(Sequence);
    }

    /// <summary>Answers it.</summary>
    public void Reply(ReplyWriter reply)
    {
        Span<byte> text = stackalloc byte[48];
        Milliseconds.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        text[length++] = (byte)'-';
        Sequence.TryFormat(text[length..], out int rest, default, CultureInfo.InvariantCulture);
        reply.Bulk(text[..(length + rest)]);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Milliseconds}-{Sequence}");
}
