using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>An immutable, well-formed table of AMQP, such as arguments or headers. The default is empty.</summary>
public readonly struct FieldTable
{
    internal FieldTable(ReadOnlyMemory<byte> wellFormed) => Bytes = wellFormed;

    /// <summary>The encoded fields, without the length that precedes them on the wire.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>True if the table has no field.</summary>
    public bool IsEmpty => Bytes.IsEmpty;

    /// <summary>The value of the first field with this name; null if there is none.</summary>
    public FieldValue? this[string name]
    {
        get
        {
            int offset = IsEmpty ? -1 : OffsetOf(Bytes.Span, Encoding.UTF8.GetBytes(name));
            if (offset < 0) { return null; }
            ReadOnlyMemory<byte> rest = Bytes[offset..];
            return FieldValue.Take(ref rest);
        }
    }

    /// <summary>Copies encoded fields into a table. Returns false if they are malformed or nested too deeply.</summary>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out FieldTable table)
    {
        bool isWellFormed = FieldValue.AreWellFormed(bytes, haveNames: true);
        table = isWellFormed ? new(bytes.ToArray()) : default;
        return isWellFormed;
    }

    /// <summary>Returns a table of these fields. A name has at most 255 bytes.</summary>
    public static FieldTable Of(params IEnumerable<(string Name, FieldValue Value)> fields)
    {
        var bytes = new ByteWriter();
        foreach ((string name, FieldValue value) in fields)
        {
            byte[] encoded = Encoding.UTF8.GetBytes(name);
            bytes.U8(checked((byte)encoded.Length));
            bytes.Raw(encoded);
            value.Write(bytes);
        }

        return new(bytes.ToArray());
    }

    /// <summary>Returns the fields in their order.</summary>
    public List<(string Name, FieldValue Value)> Fields()
    {
        var fields = new List<(string, FieldValue)>();
        for (ReadOnlyMemory<byte> rest = Bytes; !rest.IsEmpty;)
        {
            int length = rest.Span[0];
            string name = Encoding.UTF8.GetString(rest.Span.Slice(1, length));
            rest = rest[(1 + length)..];
            fields.Add((name, FieldValue.Take(ref rest)));
        }

        return fields;
    }

    /// <summary>Returns a table in which the field has this value.</summary>
    public FieldTable With(string name, FieldValue value) =>
        new((byte[])[.. Without(name).Bytes.Span, .. Of((name, value)).Bytes.Span]);

    /// <summary>Returns a table without the field. The other fields keep their bytes.</summary>
    public FieldTable Without(string name)
    {
        byte[] wanted = Encoding.UTF8.GetBytes(name);
        if (OffsetOf(Bytes.Span, wanted) < 0) { return this; }
        var kept = new ByteWriter(Bytes.Length);
        for (ReadOnlySpan<byte> rest = Bytes.Span; !rest.IsEmpty;)
        {
            int length = 1 + rest[0] + FieldValue.LengthOf(rest[(1 + rest[0])..]);
            if (!rest.Slice(1, rest[0]).SequenceEqual(wanted)) { kept.Raw(rest[..length]); }
            rest = rest[length..];
        }

        return new(kept.WrittenMemory);
    }

    /// <summary>Returns where the value of a field begins in well-formed bytes, or -1.</summary>
    internal static int OffsetOf(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> name)
    {
        for (int offset = 0; offset < bytes.Length;)
        {
            int value = offset + 1 + bytes[offset];
            if (bytes[(offset + 1)..value].SequenceEqual(name)) { return value; }
            offset = value + FieldValue.LengthOf(bytes[value..]);
        }

        return -1;
    }

    /// <summary>Returns a text that is equal for tables with equivalent fields in any order.</summary>
    internal string Canonical()
    {
        IEnumerable<(string Key, FieldValue Value)> fields = Fields();
        return string.Concat(fields.OrderBy(static field => field.Key, StringComparer.Ordinal)
            .Select(static field => string.Create(
                CultureInfo.InvariantCulture,
                $"{field.Key.Length}:{field.Key}{(field.Value.Number is null ? field.Value.Type : 'l')}"
                + $"{field.Value.ToString().Length}:{field.Value}")));
    }
}
