using System.Buffers.Binary;
using System.Text;

namespace Quorate.Kafka.Door.Wire;

/// <summary>
/// Reads a request by Kafka's protocol guide, "Protocol Primitive Types": big-endian, in the classic or the flexible form as the version has it. Counts are compared with the
/// bytes that are left before anything is made.
/// </summary>
/// <param name="bytes">The request; it is read whole before the first await of who serves it, since the buffer is used again.</param>
internal sealed class WireReader(ReadOnlyMemory<byte> bytes)
{
    private int _at;
    private long _elements;

    /// <summary>Whether lengths are varints, and structures end with tags.</summary>
    public bool IsFlexible { get; set; }

    /// <summary>Bytes not read yet.</summary>
    public int Remaining => bytes.Length - _at;

    /// <summary>The maximum number of elements in all lists together.</summary>
    public int MaxElements { get; init; } = int.MaxValue;

    /// <summary>A signed byte.</summary>
    public sbyte Int8() => unchecked((sbyte)Take(1)[0]);

    /// <summary>0 is false.</summary>
    public bool Bool() => Take(1)[0] != 0;

    /// <summary>Two bytes.</summary>
    public short Int16() => BinaryPrimitives.ReadInt16BigEndian(Take(2));

    /// <summary>Four bytes.</summary>
    public int Int32() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

    /// <summary>Eight bytes.</summary>
    public long Int64() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

    /// <summary>Sixteen bytes.</summary>
    public Guid Uuid() => new(Take(16), bigEndian: true);

    /// <summary>Text that must be there.</summary>
    public string String() => NullableString() ?? throw new MalformedRequestException("a required string is null");

    /// <summary>Text, or null.</summary>
    public string? NullableString() => Text(IsFlexible ? Length() : Int16());

    /// <summary>Text in the classic form, whatever the version has: the client's id is always so.</summary>
    public string? ClassicString() => Text(Int16());

    /// <summary>Bytes, or null: a part of the request.</summary>
    public ReadOnlyMemory<byte>? Bytes() => Slice(IsFlexible ? Length() : Int32());

    /// <summary>All that is left, as it came.</summary>
    public ReadOnlyMemory<byte> Rest() => Slice(Remaining)!.Value;

    /// <summary>How many elements a list has; -1 if there is none.</summary>
    public int Count()
    {
        int count = IsFlexible ? Length() : Int32();
        if (count > Remaining)
        {
            throw new MalformedRequestException(
                $"a list of {count} does not fit into the {Remaining} bytes that are left");
        }

        _elements += Math.Max(0, count);
        return _elements <= MaxElements
            ? count
            : throw new MalformedRequestException($"its lists have more than {MaxElements} elements");
    }

    /// <summary>A list of structures or plain values; empty if there is none.</summary>
    public List<T> List<T>(Func<WireReader, T> read) => NullableList(read) ?? [];

    /// <summary>The same; null if there is none.</summary>
    public List<T>? NullableList<T>(Func<WireReader, T> read)
    {
        int count = Count();
        if (count < 0) { return null; }
        var list = new List<T>(Math.Min(count, 1024));
        for (; count > 0; count--) { list.Add(read(this)); }
        return list;
    }

    /// <summary>Reads a message or a structure by its description.</summary>
    public T Message<T>(short version)
        where T : class, IMessage, new()
    {
        var message = new T();
        message.Describe(new(this, version));
        if (IsFlexible && message is ITaggedMessage tagged) { TaggedFields.Read(this, version, tagged); }
        else { Tags(); }
        return message;
    }

    /// <summary>Reads a list of structures, which may be null.</summary>
    public List<T>? Messages<T>(short version)
        where T : class, IMessage, new()
    {
        int count = Count();
        if (count < 0) { return null; }
        var list = new List<T>(Math.Min(count, 1024));
        for (; count > 0; count--) { list.Add(Message<T>(version)); }
        return list;
    }

    /// <summary>Returns a reader for the value of a tagged field.</summary>
    public WireReader TagValue() => new(Slice((int)Math.Min(int.MaxValue, VarUInt()))!.Value) { IsFlexible = true };

    /// <summary>What ends a structure in the flexible form: what newer clients add is passed over. Nothing in the classic one.</summary>
    public void Tags()
    {
        if (!IsFlexible) { return; }
        for (ulong left = VarUInt(); left > 0; left--)
        {
            VarUInt();
            Take(checked((int)Math.Min(int.MaxValue, VarUInt())));
        }
    }

    // Every string must fit into a classic response. A byte that is not UTF-8 comes back as three bytes.
    private string? Text(int length)
    {
        if (length < 0) { return null; }
        string? text = length <= short.MaxValue ? Encoding.UTF8.GetString(Take(length)) : null;
        return text is not null && (length <= short.MaxValue / 3 || Encoding.UTF8.GetByteCount(text) <= short.MaxValue)
            ? text
            : throw new MalformedRequestException($"a string has more than {short.MaxValue} bytes");
    }

    private ReadOnlyMemory<byte>? Slice(int length)
    {
        if (length < 0) { return null; }
        int begin = _at;
        Take(length);
        return bytes.Slice(begin, length);
    }

    private int Length() => (int)Math.Min(int.MaxValue, VarUInt()) - 1;

    /// <summary>An unsigned varint.</summary>
    public ulong VarUInt()
    {
        ulong value = 0;
        for (int shift = 0; shift < 35; shift += 7)
        {
            byte next = Take(1)[0];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) { return value; }
        }

        throw new MalformedRequestException("a varint is too long");
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if (count < 0 || count > Remaining) { throw new MalformedRequestException($"{count} bytes are expected where {Remaining} are left"); }
        ReadOnlySpan<byte> taken = bytes.Span.Slice(_at, count);
        _at += count;
        return taken;
    }
}

/// <summary>What a client has sent is no request of the protocol: nothing but to hang up.</summary>
internal sealed class MalformedRequestException(string message) : Exception(message)
{
    /// <summary>True if the request was refused only because its client has no valid login.</summary>
    public bool NeedsLogin { get; init; }
}
