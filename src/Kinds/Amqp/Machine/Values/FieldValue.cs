using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>One value of a <see cref="FieldTable"/>, in the encoding in which it arrived.</summary>
public readonly struct FieldValue
{
    private const int MaxDepth = 64;

    private FieldValue(char type, ReadOnlyMemory<byte> data) => (Type, Data) = (type, data);

    /// <summary>The value of type <c>V</c>.</summary>
    public static FieldValue Void => new('V', default);

    /// <summary>RabbitMQ's letter for the type.</summary>
    public char Type { get; }

    /// <summary>The bytes that follow the letter, without the length of a string, array or table.</summary>
    public ReadOnlyMemory<byte> Data { get; }

    /// <summary>The value of an integer of any width; null for another type.</summary>
    public long? Number => Type switch
    {
        'b' => unchecked((sbyte)Data.Span[0]),
        'B' => Data.Span[0],
        's' => BinaryPrimitives.ReadInt16BigEndian(Data.Span),
        'u' => BinaryPrimitives.ReadUInt16BigEndian(Data.Span),
        'I' => BinaryPrimitives.ReadInt32BigEndian(Data.Span),
        'i' => BinaryPrimitives.ReadUInt32BigEndian(Data.Span),
        'l' or 'L' => BinaryPrimitives.ReadInt64BigEndian(Data.Span),
        _ => null,
    };

    /// <summary>The value of a floating-point number; null for another type.</summary>
    public double? Real => Type switch
    {
        'f' => BinaryPrimitives.ReadSingleBigEndian(Data.Span),
        'd' => BinaryPrimitives.ReadDoubleBigEndian(Data.Span),
        _ => null,
    };

    /// <summary>The seconds of a timestamp; null for another type.</summary>
    public long? Seconds => Type == 'T' ? BinaryPrimitives.ReadInt64BigEndian(Data.Span) : null;

    /// <summary>The value of a Boolean; null for another type.</summary>
    public bool? Flag => Type == 't' ? Data.Span[0] != 0 : null;

    /// <summary>The value of a string; null for another type.</summary>
    public string? Text => Type == 'S' ? Encoding.UTF8.GetString(Data.Span) : null;

    /// <summary>The value of a table; null for another type.</summary>
    public FieldTable? Table => Type == 'F' ? new FieldTable(Data) : null;

    /// <summary>RabbitMQ's name of the type, for error messages.</summary>
    public string TypeName => Type switch
    {
        't' => "bool",
        'b' => "byte",
        'B' => "unsignedbyte",
        's' => "short",
        'u' => "unsignedshort",
        'I' => "signedint",
        'i' => "unsignedint",
        'l' or 'L' => "long",
        'f' => "float",
        'd' => "double",
        'D' => "decimal",
        'S' => "longstr",
        'A' => "array",
        'T' => "timestamp",
        'F' => "table",
        'x' => "binary",
        _ => "void",
    };

    /// <summary>Returns an integer of 64 bits.</summary>
    public static FieldValue Of(long number) => BigEndian('l', number);

    /// <summary>Returns a floating-point number of 64 bits.</summary>
    public static FieldValue Of(double real) => BigEndian('d', BitConverter.DoubleToInt64Bits(real));

    /// <summary>Returns a Boolean.</summary>
    public static FieldValue Of(bool flag) => new('t', new[] { flag ? (byte)1 : (byte)0 });

    /// <summary>Returns a string.</summary>
    public static FieldValue Of(string text) => new('S', Encoding.UTF8.GetBytes(text));

    /// <summary>Returns a table.</summary>
    public static FieldValue Of(FieldTable table) => new('F', table.Bytes);

    /// <summary>Returns an array.</summary>
    public static FieldValue Of(IEnumerable<FieldValue> items)
    {
        var data = new ByteWriter();
        foreach (FieldValue item in items) { item.Write(data); }
        return new('A', data.WrittenMemory);
    }

    /// <summary>Returns a string of any bytes.</summary>
    public static FieldValue OfText(ReadOnlySpan<byte> bytes) => new('S', bytes.ToArray());

    /// <summary>Returns a byte array.</summary>
    public static FieldValue OfBinary(ReadOnlySpan<byte> bytes) => new('x', bytes.ToArray());

    /// <summary>Returns a timestamp.</summary>
    public static FieldValue OfSeconds(long seconds) => BigEndian('T', seconds);

    /// <summary>Returns the items of an array; none for another type.</summary>
    public List<FieldValue> Items()
    {
        var items = new List<FieldValue>();
        for (ReadOnlyMemory<byte> rest = Type == 'A' ? Data : default; !rest.IsEmpty;) { items.Add(Take(ref rest)); }
        return items;
    }

    /// <summary>True if the values are equal. Integers of different widths are compared by value.</summary>
    public bool IsEquivalent(FieldValue other) => Number is { } number ? number == other.Number
        : Real is { } real ? real.Equals(other.Real)
        : Type == other.Type && Data.Span.SequenceEqual(other.Data.Span);

    /// <summary>Returns the value as error messages show it.</summary>
    public override string ToString() => Text ?? (Number ?? Seconds)?.ToString(CultureInfo.InvariantCulture)
        ?? Real?.ToString(CultureInfo.InvariantCulture)
        ?? (Flag is { } flag ? (flag ? "true" : "false") : Convert.ToHexString(Data.Span));

    /// <summary>Returns the length of the first value with its letter, or -1. It does not look inside.</summary>
    internal static int LengthOf(ReadOnlySpan<byte> bytes)
    {
        long length = bytes.IsEmpty ? -1 : (char)bytes[0] switch
        {
            'V' => 1,
            't' or 'b' or 'B' => 2,
            's' or 'u' => 3,
            'I' or 'i' or 'f' => 5,
            'D' => 6,
            'l' or 'L' or 'd' or 'T' => 9,
            'S' or 'x' or 'A' or 'F' when bytes.Length >= 5 => 5L + BinaryPrimitives.ReadUInt32BigEndian(bytes[1..]),
            _ => -1,
        };
        return length <= bytes.Length ? (int)length : -1;
    }

    /// <summary>True if the bytes are the well-formed contents of a table, or of an array.</summary>
    internal static bool AreWellFormed(ReadOnlySpan<byte> bytes, bool haveNames, int depth = 0)
    {
        while (!bytes.IsEmpty)
        {
            if (haveNames) { bytes = bytes[Math.Min(bytes.Length, 1 + bytes[0])..]; }
            int length = LengthOf(bytes);
            if (length < 0) { return false; }
            if ((char)bytes[0] is 'A' or 'F'
                && (depth == MaxDepth || !AreWellFormed(bytes[5..length], bytes[0] == 'F', depth + 1)))
            {
                return false;
            }

            bytes = bytes[length..];
        }

        return true;
    }

    /// <summary>Removes the first value from well-formed bytes.</summary>
    internal static FieldValue Take(ref ReadOnlyMemory<byte> bytes)
    {
        (char type, int length) = ((char)bytes.Span[0], LengthOf(bytes.Span));
        var value = new FieldValue(type, bytes[(HasLength(type) ? 5 : 1)..length]);
        bytes = bytes[length..];
        return value;
    }

    internal void Write(ByteWriter to)
    {
        to.U8((byte)Type);
        if (HasLength(Type)) { BinaryPrimitives.WriteInt32BigEndian(to.Reserve(4), Data.Length); }
        to.Raw(Data.Span);
    }

    private static bool HasLength(char type) => type is 'S' or 'x' or 'A' or 'F';

    private static FieldValue BigEndian(char type, long bits)
    {
        byte[] data = new byte[8];
        BinaryPrimitives.WriteInt64BigEndian(data, bits);
        return new(type, data);
    }
}
