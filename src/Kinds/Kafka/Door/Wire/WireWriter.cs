using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.Kafka.Door.Wire;

/// <summary>Writes an answer; see <see cref="WireReader"/>.</summary>
internal sealed class WireWriter
{
    private const int MostBytes = 256 * 1024 * 1024; // A few bytes of a request may ask for kilobytes, and for the same thing again and again.

    /// <summary>What was written.</summary>
    public ByteWriter Bytes { get; } = new();

    /// <summary>Whether lengths are varints, and structures end with tags.</summary>
    public bool IsFlexible { get; set; }

    /// <summary>Begins a frame.</summary>
    public void Begin()
    {
        Bytes.Clear();
        Int32(0);
    }

    /// <summary>Ends it: its length stands in front of it.</summary>
    public void End() => BinaryPrimitives.WriteInt32BigEndian(Bytes.Patch(0, 4), Bytes.Length - 4);

    /// <summary>A signed byte.</summary>
    public void Int8(sbyte value) => Bytes.U8(unchecked((byte)value));

    /// <summary>One byte.</summary>
    public void Bool(bool value) => Bytes.Bool(value);

    /// <summary>Two bytes.</summary>
    public void Int16(short value) => BinaryPrimitives.WriteInt16BigEndian(Bytes.Reserve(2), value);

    /// <summary>Four bytes.</summary>
    public void Int32(int value) => BinaryPrimitives.WriteInt32BigEndian(Bytes.Reserve(4), value);

    /// <summary>Eight bytes.</summary>
    public void Int64(long value) => BinaryPrimitives.WriteInt64BigEndian(Bytes.Reserve(8), value);

    /// <summary>Text, or null.</summary>
    public void String(string? value)
    {
        int length = value is null ? -1 : Encoding.UTF8.GetByteCount(value);
        if (IsFlexible) { Length(length); }
        else { Int16(checked((short)length)); }
        if (value is not null) { Encoding.UTF8.GetBytes(value, Bytes.Reserve(length)); }
    }

    /// <summary>Text in UTF-8.</summary>
    public void RawString(ReadOnlySpan<byte> value)
    {
        if (IsFlexible) { Length(value.Length); }
        else { Int16(checked((short)value.Length)); }
        Bytes.Raw(value);
    }

    /// <summary>Bytes with their length.</summary>
    public void Blob(ReadOnlySpan<byte> value)
    {
        if (IsFlexible) { Length(value.Length); }
        else { Int32(value.Length); }
        Bytes.Raw(value);
    }

    /// <summary>How many elements follow; -1 for a list that is not there.</summary>
    public void Count(int count)
    {
        if (IsFlexible) { Length(count); }
        else { Int32(count); }
    }

    /// <summary>A list; who writes an element ends it with <see cref="Tags"/> if it is a structure.</summary>
    public void List<T>(IReadOnlyCollection<T> items, Action<WireWriter, T> write)
    {
        Count(items.Count);
        foreach (T item in items)
        {
            if (Bytes.Length > MostBytes) { throw new MalformedRequestException($"it asks for more than {MostBytes} bytes at once"); }
            write(this, item);
        }
    }

    /// <summary>Ends a structure: without tags of ours.</summary>
    public void Tags()
    {
        if (IsFlexible) { Bytes.U8(0); }
    }

    private void Length(int length) => Bytes.VarUInt((ulong)(length + 1));
}
