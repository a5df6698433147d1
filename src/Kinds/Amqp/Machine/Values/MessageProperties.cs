using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The properties of a message, in the order of a content header.</summary>
public enum MessageProperty
{
    /// <summary>A string.</summary>
    ContentType,

    /// <summary>A string.</summary>
    ContentEncoding,

    /// <summary>A table.</summary>
    Headers,

    /// <summary>One byte.</summary>
    DeliveryMode,

    /// <summary>One byte.</summary>
    Priority,

    /// <summary>A string.</summary>
    CorrelationId,

    /// <summary>A string.</summary>
    ReplyTo,

    /// <summary>A string with a number of milliseconds.</summary>
    Expiration,

    /// <summary>A string.</summary>
    MessageId,

    /// <summary>Seconds, in eight big-endian bytes.</summary>
    Timestamp,

    /// <summary>A string.</summary>
    Type,

    /// <summary>A string.</summary>
    UserId,

    /// <summary>A string.</summary>
    AppId,

    /// <summary>A string.</summary>
    ClusterId,
}

/// <summary>The flags and the property list of a content header. The default has no properties.</summary>
public readonly ref struct MessageProperties
{
    private const int Count = (int)MessageProperty.ClusterId + 1;

    private readonly ReadOnlySpan<byte> _bytes;

    internal MessageProperties(ReadOnlySpan<byte> wellFormed) => _bytes = wellFormed;

    /// <summary>The encoding, from the flags to the end of the content header.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes.IsEmpty ? [0, 0] : _bytes;

    /// <summary>A copy of the headers.</summary>
    public FieldTable Headers => Has(MessageProperty.Headers) ? new(this[MessageProperty.Headers].ToArray()) : default;

    /// <summary>The bytes of a property, without the length of a string or table; empty if it is absent.</summary>
    public ReadOnlySpan<byte> this[MessageProperty property]
    {
        get
        {
            if (!Has(property)) { return default; }
            ReadOnlySpan<byte> rest = _bytes[OffsetOf(property)..];
            return rest[PrefixOf(property)..(int)LengthOf(property, rest)];
        }
    }

    /// <summary>Checks the encoding, including the headers. It does not copy.</summary>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out MessageProperties properties)
    {
        properties = default;
        if (bytes.Length < 2 || (bytes[1] & 3) != 0) { return false; }
        var parsed = new MessageProperties(bytes);
        ReadOnlySpan<byte> rest = bytes[2..];
        for (var property = (MessageProperty)0; (int)property < Count; property++)
        {
            if (!parsed.Has(property)) { continue; }
            if (rest.Length < PrefixOf(property) || LengthOf(property, rest) > rest.Length) { return false; }
            rest = rest[(int)LengthOf(property, rest)..];
        }

        if (!rest.IsEmpty || !FieldValue.AreWellFormed(parsed[MessageProperty.Headers], true)) { return false; }
        properties = parsed;
        return true;
    }

    /// <summary>True if the property is present.</summary>
    public bool Has(MessageProperty property) =>
        !_bytes.IsEmpty && (BinaryPrimitives.ReadUInt16BigEndian(_bytes) & FlagOf(property)) != 0;

    /// <summary>True if the headers have this field. It does not copy them.</summary>
    public bool HasHeader(ReadOnlySpan<byte> name) => FieldTable.OffsetOf(this[MessageProperty.Headers], name) >= 0;

    /// <summary>Returns a copy with these headers.</summary>
    public MessageProperties With(FieldTable headers) => With(MessageProperty.Headers, headers.Bytes.Span);

    /// <summary>Returns a copy in which a property has this value, in the form of the indexer.</summary>
    public MessageProperties With(MessageProperty property, scoped ReadOnlySpan<byte> value) =>
        new(Replace(property, value, isPresent: true));

    /// <summary>Returns a copy without a property.</summary>
    public MessageProperties Without(MessageProperty property) => new(Replace(property, default, isPresent: false));

    private static int FlagOf(MessageProperty property) => 0x8000 >> (int)property;

    private static int PrefixOf(MessageProperty property) => property switch
    {
        MessageProperty.Headers => 4,
        MessageProperty.DeliveryMode or MessageProperty.Priority or MessageProperty.Timestamp => 0,
        _ => 1,
    };

    private static long LengthOf(MessageProperty property, ReadOnlySpan<byte> bytes) => property switch
    {
        MessageProperty.Headers => 4L + BinaryPrimitives.ReadUInt32BigEndian(bytes),
        MessageProperty.DeliveryMode or MessageProperty.Priority => 1,
        MessageProperty.Timestamp => 8,
        _ => 1 + bytes[0],
    };

    private int OffsetOf(MessageProperty property)
    {
        int offset = 2;
        for (var earlier = (MessageProperty)0; earlier < property; earlier++)
        {
            if (Has(earlier)) { offset += (int)LengthOf(earlier, _bytes[offset..]); }
        }

        return offset;
    }

    private byte[] Replace(MessageProperty property, scoped ReadOnlySpan<byte> value, bool isPresent)
    {
        int start = OffsetOf(property);
        int flags = BinaryPrimitives.ReadUInt16BigEndian(Bytes) & ~FlagOf(property);
        var to = new ByteWriter(Bytes.Length + value.Length + 4);
        BinaryPrimitives.WriteUInt16BigEndian(to.Reserve(2), (ushort)(isPresent ? flags | FlagOf(property) : flags));
        to.Raw(Bytes[2..start]);
        if (isPresent && PrefixOf(property) == 4) { BinaryPrimitives.WriteInt32BigEndian(to.Reserve(4), value.Length); }
        if (isPresent && PrefixOf(property) == 1) { to.U8(checked((byte)value.Length)); }
        to.Raw(value);
        to.Raw(Bytes[OffsetOf(property + 1)..]);
        return to.ToArray();
    }
}
