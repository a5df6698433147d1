using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine;

/// <summary>Reads one value. A failure shows in the reader.</summary>
public delegate T FieldReader<out T>(ref ByteReader from);

/// <summary>The encodings that commands, replies and rows share. Each read checks a limit first.</summary>
public static class Fields
{
    // Sums of a few such numbers cannot overflow.
    private const long MaxNatural = 1L << 60;
    private const int MaxNameBytes = 1024;

    /// <summary>Makes the reader fail unless the condition holds.</summary>
    public static void Require(this ref ByteReader from, bool condition)
    {
        if (!condition) { from.Raw(-1); }
    }

    /// <summary>Reads a number that is not negative.</summary>
    public static long Natural(this ref ByteReader from, long max = MaxNatural)
    {
        ulong value = from.VarUInt();
        from.Require(value <= (ulong)max);
        return from.Failed ? 0 : (long)value;
    }

    /// <summary>Writes a number that is not negative.</summary>
    public static void Natural(this ByteWriter to, long value) => to.VarUInt(unchecked((ulong)value));

    /// <summary>Reads a short text, which must be valid UTF-8.</summary>
    public static string Name(this ref ByteReader from)
    {
        ReadOnlySpan<byte> bytes = from.Raw(from.ReadCount(MaxNameBytes));
        from.Require(System.Text.Unicode.Utf8.IsValid(bytes));
        return Encoding.UTF8.GetString(bytes);
    }

    /// <summary>Reads a count and that many values.</summary>
    public static ImmutableArray<T> List<T>(this ref ByteReader from, int max, FieldReader<T> read)
    {
        int count = from.ReadCount(Math.Min(max, from.Remaining));
        if (count == 0) { return []; }
        ImmutableArray<T>.Builder values = ImmutableArray.CreateBuilder<T>(count);
        while (values.Count < count && !from.Failed) { values.Add(read(ref from)); }
        return from.Failed ? [] : values.MoveToImmutable();
    }

    /// <summary>Writes a count and the values.</summary>
    public static void List<T>(this ByteWriter to, ImmutableArray<T> values, Action<T, ByteWriter> write)
    {
        to.Natural(values.AsSpan().Length);
        foreach (T value in values.AsSpan()) { write(value, to); }
    }

    /// <summary>Reads a value that may be null.</summary>
    public static T? Optional<T>(this ref ByteReader from, FieldReader<T> read)
        where T : class => from.Bool() ? read(ref from) : null;

    /// <summary>Writes a value that may be null.</summary>
    public static void Optional<T>(this ByteWriter to, T? value, Action<T, ByteWriter> write)
        where T : class
    {
        to.Bool(value is not null);
        if (value is not null) { write(value, to); }
    }

    /// <summary>Reads a value that the machine wrote itself.</summary>
    public static T Whole<T>(ReadOnlySpan<byte> value, FieldReader<T> read)
    {
        var from = new ByteReader(value);
        T result = read(ref from);
        Invariant.Holds(from.AtEnd, $"a record of a DynamoDB keyspace is malformed at byte {from.Offset}");
        return result;
    }

    /// <summary>Reads a value from bytes that may be malformed.</summary>
    public static bool TryWhole<T>(ReadOnlySpan<byte> value, FieldReader<T> read, out T result)
    {
        var from = new ByteReader(value);
        result = read(ref from);
        return from.AtEnd;
    }

    /// <summary>Returns the bytes that a method writes.</summary>
    public static byte[] Encode(Action<ByteWriter> write)
    {
        var to = new ByteWriter();
        write(to);
        return to.ToArray();
    }
}
