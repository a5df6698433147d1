using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>Reads one value. A failure shows in the reader.</summary>
internal delegate T FieldReader<out T>(ref ByteReader from);

/// <summary>The encodings that commands, replies and rows share. Each read checks a limit first.</summary>
internal static class Fields
{
    // Sums of a few such numbers cannot overflow.
    private const long MaxNumber = 1L << 60;

    /// <summary>Makes the reader fail unless the condition holds.</summary>
    public static void Require(this ref ByteReader from, bool condition)
    {
        if (!condition) { from.Raw(-1); }
    }

    public static long Number(this ref ByteReader from, long max = MaxNumber)
    {
        ulong value = from.VarUInt();
        from.Require(value <= (ulong)max);
        return from.Failed ? 0 : (long)value;
    }

    public static void Number(this ByteWriter to, long value) => to.VarUInt(unchecked((ulong)value));

    public static long Time(this ref ByteReader from) => from.Number(IndexLimits.Milliseconds);

    public static TimeSpan Period(this ref ByteReader from) => TimeSpan.FromMilliseconds(from.Time());

    public static void Period(this ByteWriter to, TimeSpan period) => to.Number(period.InMilliseconds());

    public static long InMilliseconds(this TimeSpan period) => period.Ticks / TimeSpan.TicksPerMillisecond;

    public static string Utf8(this ref ByteReader from, int maxBytes = IndexLimits.TextBytes)
    {
        ReadOnlySpan<byte> bytes = from.Raw(from.ReadCount(maxBytes));
        from.Require(System.Text.Unicode.Utf8.IsValid(bytes));
        return Encoding.UTF8.GetString(bytes);
    }

    public static string Name(this ref ByteReader from) => from.Utf8(IndexLimits.NameBytes);

    public static string Key(this ref ByteReader from)
    {
        string key = from.Utf8(IndexLimits.KeyBytes);
        from.Require(key.Length > 0);
        return key;
    }

    public static string? OptionalText(this ref ByteReader from) => from.Bool() ? from.Utf8() : null;

    public static void OptionalText(this ByteWriter to, string? text)
    {
        to.Bool(text is not null);
        if (text is not null) { to.Text(text); }
    }

    public static long? OptionalNumber(this ref ByteReader from) => from.Bool() ? from.VarInt() : null;

    public static void OptionalNumber(this ByteWriter to, long? number)
    {
        to.Bool(number is not null);
        if (number is { } value) { to.VarInt(value); }
    }

    public static VersionId? Version(this ref ByteReader from) => from.Bool() ? new VersionId(from.VarUInt()) : null;

    public static void Version(this ByteWriter to, VersionId? version)
    {
        to.Bool(version is not null);
        if (version is { } id) { to.VarUInt(id.Value); }
    }

    public static ImmutableArray<T> List<T>(this ref ByteReader from, int max, FieldReader<T> read)
    {
        int count = from.ReadCount(Math.Min(max, from.Remaining));
        if (count == 0) { return []; }
        ImmutableArray<T>.Builder items = ImmutableArray.CreateBuilder<T>(count);
        for (int i = 0; i < count; i++) { items.Add(read(ref from)); }
        return items.MoveToImmutable();
    }

    public static void List<T>(this ByteWriter to, ImmutableArray<T> items, Action<T, ByteWriter> write)
    {
        to.Number(items.AsSpan().Length);
        foreach (T item in items.AsSpan()) { write(item, to); }
    }

    public static ImmutableArray<NamedValue> Pairs(this ref ByteReader from) =>
        from.List(2 * IndexLimits.Batch, static (ref ByteReader one) => new NamedValue(one.Utf8(), one.Utf8()));

    public static void Pairs(this ByteWriter to, ImmutableArray<NamedValue> pairs) =>
        to.List(pairs, static (pair, writer) =>
        {
            writer.Text(pair.Name);
            writer.Text(pair.Value);
        });

    public static ImmutableArray<ChunkRef> Chunks(this ref ByteReader from) =>
        from.List(IndexLimits.Chunks, static (ref ByteReader one) =>
            new ChunkRef(new(one.VarUInt()), (uint)one.Number(uint.MaxValue), one.ReadCount(int.MaxValue), one.U32()));

    public static void Chunks(this ByteWriter to, ImmutableArray<ChunkRef> chunks) =>
        to.List(chunks, static (chunk, writer) =>
        {
            writer.VarUInt(chunk.Volume.Value);
            writer.Number(chunk.Number);
            writer.Number(chunk.Length);
            writer.U32(chunk.Crc);
        });

    /// <summary>Reads a value that the machine wrote itself.</summary>
    public static T Whole<T>(ReadOnlySpan<byte> value, FieldReader<T> read)
    {
        var from = new ByteReader(value);
        T result = read(ref from);
        from.End();
        return result;
    }

    /// <summary>Checks that a value that the machine wrote itself was read completely.</summary>
    public static void End(this ref ByteReader from) =>
        Invariant.Holds(from.AtEnd, $"a record of the S3 index is malformed at byte {from.Offset}");
}
