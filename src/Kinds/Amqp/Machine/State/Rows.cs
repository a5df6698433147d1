using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The first byte of a row's key. DESIGN.md has the rest of each key.</summary>
internal enum RowKind : byte
{
    Head = 0x10,
    VirtualHost = 0x11,
    Exchange = 0x12,
    Queue = 0x13,
    Counts = 0x14,
    Binding = 0x15,
    Lease = 0x16,
    Connection = 0x17,
    Channel = 0x18,
    Consumer = 0x19,
    News = 0x1A,
    Policy = 0x1B,
    Body = 0x20,
    Holders = 0x21,
    Ready = 0x22,
    Blocked = 0x23,
    Group = 0x24,
    Taken = 0x25,
    Delayed = 0x26,
    Sweep = 0x27,
    Agenda = 0x30,
    Timer = 0x31,
    TimerTurn = 0x32,
    Memo = 0x60,
    Moves = 0x61,
    AccessKey = 0x62,
    ExchangeDelays = 0x68,
    LateReceipt = 0x69,
}

/// <summary>Decodes the value of a row.</summary>
internal delegate T RowReader<out T>(ref ByteReader from);

/// <summary>Builds keys, and reads rows.</summary>
internal static class Rows
{
    public static byte[] Key(RowKind kind, params ReadOnlySpan<long> numbers)
    {
        byte[] key = new byte[1 + (8 * numbers.Length)];
        key[0] = (byte)kind;
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1 + (8 * i)), numbers[i]);
        }

        return key;
    }

    /// <summary>Returns the key of a name in a virtual host, whose own name has no zero byte.</summary>
    public static byte[] Named(RowKind kind, string virtualHost, string name = "") =>
        [(byte)kind, .. Encoding.UTF8.GetBytes(virtualHost), 0, .. Encoding.UTF8.GetBytes(name)];

    /// <summary>Returns the first key after all that begin with the prefix.</summary>
    public static byte[] EndOf(ReadOnlySpan<byte> prefix)
    {
        byte[] end = prefix.TrimEnd((byte)0xFF).ToArray();
        end[^1]++;
        return end;
    }

    public static T? Find<T>(IStoreReader store, ReadOnlySpan<byte> key, RowReader<T> read)
        where T : class => store.TryGet(key, out ReadOnlySpan<byte> value) ? Decode(value, read) : null;

    public static T Decode<T>(ReadOnlySpan<byte> value, RowReader<T> read)
    {
        var from = new ByteReader(value);
        T result = read(ref from);
        return from.AtEnd ? result : throw Malformed();
    }

    public static InvalidDataException Malformed() => new("A row of a queue keyspace is malformed.");

    /// <summary>Reads the rows with a prefix. The store must not be written to meanwhile.</summary>
    public static IEnumerable<T> Scan<T>(IStoreReader store, byte[] prefix, RowReader<T> read) =>
        Scan(store, prefix, EndOf(prefix), read);

    public static IEnumerable<T> Scan<T>(IStoreReader store, byte[] lower, byte[] upper, RowReader<T> read)
    {
        using ICursor rows = store.OpenCursor(lower, upper);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { yield return Decode(rows.Value, read); }
    }

    public static void Numbers(this ByteWriter to, params ReadOnlySpan<long> numbers)
    {
        foreach (long number in numbers) { to.VarInt(number); }
    }

    public static void Table(this ByteWriter to, FieldTable table) => to.Bytes(table.Bytes.Span);

    /// <summary>Reads a table. A malformed one makes the reader fail.</summary>
    public static FieldTable Table(this ref ByteReader from)
    {
        if (!FieldTable.TryParse(from.Bytes(), out FieldTable table)) { from.Raw(int.MaxValue); }
        return table;
    }

    /// <summary>Reads a text that older rows lack. Returns null if it is missing or empty.</summary>
    public static string? OptionalText(this ref ByteReader from) =>
        from.Remaining > 0 && from.Text() is { Length: > 0 } text ? text : null;

    /// <summary>Reads a name or a routing key. One that is too long makes the reader fail.</summary>
    public static string Name(this ref ByteReader from) =>
        Encoding.UTF8.GetString(from.Raw(from.ReadCount(QueueLimits.NameBytes)));
}

/// <summary>A row that the machine keeps in memory, and writes once for commands that are published together.</summary>
public abstract class CachedRow
{
    private protected CachedRow()
    {
    }

    internal bool IsChanged { get; set; }

    internal bool IsRemoved { get; private set; }

    internal abstract byte[] Key { get; }

    internal abstract void Write(ByteWriter to);

    internal virtual void Save(IStoreWriter store, ByteWriter scratch)
    {
        scratch.Clear();
        Write(scratch);
        store.Put(Key, scratch.Written);
    }

    internal virtual void Remove(IStoreWriter store)
    {
        IsRemoved = true;
        store.Delete(Key);
    }
}
