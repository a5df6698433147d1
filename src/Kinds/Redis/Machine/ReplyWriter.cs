using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Writes replies in the protocol that a connection speaks (RESP2 or RESP3), so that commands need not know it.</summary>
/// <param name="to">Gets the bytes.</param>
public sealed class ReplyWriter(ByteWriter to)
{
    /// <summary>The room that the head of a collection needs when it is put before its elements.</summary>
    internal const int MostHeadBytes = 32;

    private const int LargeBufferBytes = 1024 * 1024;
    private const int MaxGrownBytes = 4 * 1024 * 1024; // A larger reply is measured first, and allocated once.

    private long _end = long.MaxValue; // What would go beyond it is not written.

    /// <summary>2 or 3.</summary>
    public int Protocol { get; set; } = 2;

    /// <inheritdoc cref="Dataset.IsLegacy"/>
    internal bool IsLegacy { get; set; }

    /// <summary>Asked for more room before a reply of ordinary size is given up; null: there is no more.</summary>
    internal IReplyRoom? Room { get; set; }

    /// <summary>Where the bytes go.</summary>
    public ByteWriter Bytes => to;

    /// <summary>True if the last reply but for those in a collection was an error.</summary>
    public bool HasFailed { get; set; }

    /// <summary>True if something was not written, since it would have gone beyond what <see cref="Allow"/> says: then nothing that was written since is a reply.</summary>
    public bool IsOverfull { get; private set; }

    /// <summary>
    /// The bytes since the last <see cref="Allow"/>, including those that were not written for lack of room. Every
    /// replica counts the same number, whether or not it keeps the reply.
    /// </summary>
    public long Size { get; private set; }

    /// <summary>Says up to which length the bytes may grow.</summary>
    public void Allow(long length)
    {
        _end = length;
        Size = 0;
        IsOverfull = false;
    }

    /// <summary>Lowers the length up to which the bytes may grow.</summary>
    internal void Restrict(long length) => _end = Math.Min(_end, length);

    /// <summary>What was begun will not be whole.</summary>
    public void Cut()
    {
        IsOverfull = true;
        Size += int.MaxValue;
    }

    /// <summary>Adds replies that are encoded already.</summary>
    public void Raw(ReadOnlySpan<byte> replies)
    {
        Size += replies.Length;
        to.Raw(replies);
    }

    /// <summary>Puts an error in the place of what was written from a length on.</summary>
    public void Replace(int length, string error)
    {
        to.Truncate(length);
        Allow(long.MaxValue);
        Error(error);
    }

    /// <summary>A short text without line breaks.</summary>
    public void Simple(ReadOnlySpan<byte> text) => Line((byte)'+', text);

    /// <summary>OK.</summary>
    public void Ok() => Put("+OK\r\n"u8);

    /// <summary>An error. Its first word is what clients go by; without one of its own it is ERR.</summary>
    public void Error(string text) => Error(Encoding.UTF8.GetBytes(text));

    /// <summary>An error of bytes that a client has sent, or that a script made: not always text.</summary>
    public void Error(ReadOnlySpan<byte> text)
    {
        HasFailed = true;
        Line((byte)'-', text);
    }

    /// <summary>A whole number.</summary>
    public void Integer(long value) => Number((byte)':', value);

    /// <summary>1 or 0.</summary>
    public void Integer(bool value) => Put(value ? ":1\r\n"u8 : ":0\r\n"u8);

    /// <summary>Bytes.</summary>
    public void Bulk(ReadOnlySpan<byte> value)
    {
        // The elements of collections are mostly short, and need only one check for room.
        int head = value.Length < 10 ? 4 : 5;
        int length = head + value.Length + 2;
        if (value.Length >= 100 || IsOverfull || length > Math.Min(_end, to.Capacity) - to.Length)
        {
            Number((byte)'$', value.Length);
            Put(value);
            Put("\r\n"u8);
            return;
        }

        Size += length;
        Span<byte> bulk = to.Reserve(length);
        (bulk[0], bulk[1]) = ((byte)'$', (byte)('0' + (value.Length / 10)));
        (bulk[head - 3], bulk[head - 2], bulk[head - 1]) = ((byte)('0' + (value.Length % 10)), (byte)'\r', (byte)'\n');
        value.CopyTo(bulk[head..]);
        (bulk[^2], bulk[^1]) = ((byte)'\r', (byte)'\n');
    }

    /// <summary>Writes a bulk string and returns its bytes for the caller to fill, or none if it has no room.</summary>
    internal Span<byte> ReserveBulk(int length)
    {
        Number((byte)'$', length);
        Size += length + 2;
        if (!HasRoom(length + 2)) { return default; }
        Span<byte> bulk = to.Reserve(length + 2);
        "\r\n"u8.CopyTo(bulk[length..]);
        return bulk[..length];
    }

    /// <summary>A text.</summary>
    public void Bulk(string value) => Bulk(Encoding.UTF8.GetBytes(value));

    /// <summary>A whole number as bytes.</summary>
    public void BulkInteger(long value)
    {
        Span<byte> digits = stackalloc byte[24];
        value.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        Bulk(digits[..length]);
    }

    /// <summary>A double as bytes, in both protocols.</summary>
    public void BulkDouble(double value)
    {
        Span<byte> digits = stackalloc byte[Numbers.MostDigits];
        Bulk(digits[..FloatText.Write(value, IsLegacy, digits)]);
    }

    /// <summary>A double: RESP2 has it as bytes.</summary>
    public void Double(double value)
    {
        Span<byte> digits = stackalloc byte[Numbers.MostDigits];
        Double(digits[..FloatText.Write(value, IsLegacy, digits)]);
    }

    /// <summary>A double whose digits are known: RESP2 has it as bytes.</summary>
    public void Double(ReadOnlySpan<byte> digits)
    {
        if (Protocol == 2) { Bulk(digits); }
        else { Line((byte)',', digits); }
    }

    /// <summary>True or false: RESP2 has 1 and 0.</summary>
    public void Boolean(bool value)
    {
        if (Protocol == 2) { Integer(value); }
        else { Put(value ? "#t\r\n"u8 : "#f\r\n"u8); }
    }

    /// <summary>A text for people, with its format ("txt", "mkd").</summary>
    public void Verbatim(ReadOnlySpan<byte> format, ReadOnlySpan<byte> text)
    {
        if (Protocol == 2)
        {
            Bulk(text);
            return;
        }

        Number((byte)'=', text.Length + 4);
        Put(format);
        Raw(":"u8);
        Put(text);
        Put("\r\n"u8);
    }

    /// <summary>A whole number of any size.</summary>
    public void BigNumber(ReadOnlySpan<byte> digits)
    {
        if (Protocol == 2) { Bulk(digits); }
        else { Line((byte)'(', digits); }
    }

    /// <summary>Nothing, where a value could be.</summary>
    public void Null() => Put(Protocol == 2 ? "$-1\r\n"u8 : "_\r\n"u8);

    /// <summary>Nothing, where an array could be.</summary>
    public void NullArray() => Put(Protocol == 2 ? "*-1\r\n"u8 : "_\r\n"u8);

    /// <summary>An array of so many replies, which follow.</summary>
    public void Array(long count) => Number((byte)'*', count);

    /// <summary>So many pairs, which follow: RESP2 has a flat array.</summary>
    public void Map(long pairs)
    {
        if (Protocol == 2) { Array(2 * pairs); }
        else { Number((byte)'%', pairs); }
    }

    /// <summary>A set of so many replies, which follow: RESP2 has an array.</summary>
    public void Set(long count) => Number(Protocol == 2 ? (byte)'*' : (byte)'~', count);

    /// <summary>Something nobody asked for, of so many parts, which follow: RESP2 has an array.</summary>
    public void Push(long count) => Number(Protocol == 2 ? (byte)'*' : (byte)'>', count);

    /// <summary>Bytes with whether they are pairs in RESP3: members with scores, fields with values.</summary>
    /// <param name="count">Pairs.</param>
    /// <remarks>RESP2 has them flat, RESP3 an array of arrays of two: say <see cref="Pair"/> before each.</remarks>
    public void Pairs(long count) => Array(Protocol == 2 ? 2 * count : count);

    /// <summary>Before each pair of <see cref="Pairs"/>.</summary>
    public void Pair()
    {
        if (Protocol != 2) { Array(2); }
    }

    /// <summary>Begins a collection whose size is not known yet.</summary>
    /// <returns>For <see cref="EndArray"/>.</returns>
    public int BeginArray() => to.Length;

    /// <summary>Puts the head of an array before what was written since.</summary>
    public void EndArray(int begin, long count) => InsertHead(begin, (byte)'*', count);

    /// <summary>The same for a set.</summary>
    public void EndSet(int begin, long count) => InsertHead(begin, Protocol == 2 ? (byte)'*' : (byte)'~', count);

    /// <summary>The same for pairs of a map.</summary>
    public void EndMap(int begin, long pairs) => InsertHead(begin, Protocol == 2 ? (byte)'*' : (byte)'%', Protocol == 2 ? 2 * pairs : pairs);

    private void Put(ReadOnlySpan<byte> bytes)
    {
        Size += bytes.Length;
        if (HasRoom(bytes.Length)) { to.Raw(bytes); }
    }

    private bool HasRoom(int length)
    {
        long needed = to.Length + (long)length;
        if (IsOverfull || (needed > _end && !TryGetRoom(needed)))
        {
            IsOverfull = true;
            return false;
        }

        // A large buffer must not double to a size that the reply can never have.
        if (to.Capacity - to.Length < length && to.Capacity > LargeBufferBytes && 2L * to.Capacity > _end)
        {
            to.GrowTo((int)Math.Max(_end, to.Capacity + (to.Capacity / 8)));
        }

        return true;
    }

    private bool TryGetRoom(long needed)
    {
        if (needed > MaxGrownBytes || Room is null || !Room.TryGrow(needed)) { return false; }
        _end = Room.Bytes;
        return true;
    }

    private void InsertHead(int begin, byte kind, long count)
    {
        bool hasRoom = HasRoom(MostHeadBytes);
        int length = to.Length - begin;
        Number(kind, count);
        if (!hasRoom) { return; }
        int head = to.Length - begin - length;
        Span<byte> all = to.Patch(begin, length + head);
        Span<byte> moved = stackalloc byte[head];
        all[length..].CopyTo(moved);
        all[..length].CopyTo(all[head..]);
        moved.CopyTo(all);
    }

    private void Number(byte kind, long value)
    {
        Span<byte> line = stackalloc byte[24];
        line[0] = kind;
        value.TryFormat(line[1..], out int length, default, CultureInfo.InvariantCulture);
        "\r\n"u8.CopyTo(line[(length + 1)..]);
        Put(line[..(length + 3)]);
    }

    private void Line(byte kind, ReadOnlySpan<byte> text)
    {
        Size += text.Length + 3;
        if (!HasRoom(text.Length + 3)) { return; }
        Span<byte> line = to.Reserve(text.Length + 3);
        line[0] = kind;
        text.CopyTo(line[1..]);
        foreach (ref byte b in line[..^2])
        {
            if (b is (byte)'\r' or (byte)'\n') { b = (byte)' '; }
        }

        "\r\n"u8.CopyTo(line[^2..]);
    }
}
