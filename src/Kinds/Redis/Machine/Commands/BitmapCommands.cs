using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Quorate.Redis.Machine;

/// <summary>Strings as rows of bits; the first is the highest of the first byte. What lies behind the end is 0.</summary>
internal static class BitmapCommands
{
    /// <summary>The number of bits in Redis' longest string.</summary>
    public const long MostBits = 512L * 1024 * 1024 * 8;

    public const string BadOffset = "ERR bit offset is not an integer or out of range";

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("bitcount", -2, "r", "1,1,1", "@1:0/1 RO", "2.6", "read bitmap slow", Count),
        new("bitfield", -2, "mw", "1,1,1", "@1:0/1 RW access update variable_flags", "3.2", "write bitmap slow", static call => BitFields.Run(call, onlyReads: false)),
        new("bitfield_ro", -2, "Fr", "1,1,1", "@1:0/1 RO", "6.0", "read bitmap fast", static call => BitFields.Run(call, onlyReads: true)),
        new("bitop", -4, "mw", "2,-1,1", "@2:0/1 OW; @3:-1/1 RO", "2.6", "write bitmap slow", BitOperation.Run),
        new("bitpos", -3, "r", "1,1,1", "@1:0/1 RO", "2.8.7", "read bitmap slow", FindFirst),
        new("getbit", 3, "Fr", "1,1,1", "@1:0/1 RO", "2.2", "read bitmap fast", Get),
        new("setbit", 4, "mw", "1,1,1", "@1:0/1 RW", "2.2", "write bitmap slow", Set),
    ];

    private static void Get(Call call)
    {
        if (!call.TryInteger(2, out long offset, BadOffset)) { return; }
        if (offset is < 0 or >= MostBits)
        {
            call.Refuse(BadOffset);
            return;
        }

        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        call.Reply.Integer((entry.AsString().ByteAt((int)(offset >> 3)) & Mask(offset)) != 0);
    }

    private static void Set(Call call)
    {
        if (!call.TryInteger(2, out long offset, BadOffset)) { return; }
        if (offset < 0 || offset >= StringValue.MaxLength(call.Data) * 8L)
        {
            call.RefuseAtLimit(BadOffset, redisRefuses: offset is < 0 or >= MostBits);
            return;
        }

        const string BadBit = "ERR bit is not an integer or out of range";
        if (!call.TryInteger(3, out long bit, BadBit)) { return; }
        if (bit is not (0 or 1))
        {
            call.Refuse(BadBit);
            return;
        }

        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        StringValue old = entry.AsString();
        int at = (int)(offset >> 3);
        byte before = old.ByteAt(at);
        bool wasSet = (before & Mask(offset)) != 0;
        if (at >= old.Length || wasSet != (bit == 1))
        {
            old.Write(at, [(byte)(bit == 1 ? before | Mask(offset) : before & ~Mask(offset))]);
            call.Notify(EventKind.String, "setbit"u8, entry);
        }

        call.Reply.Integer(wasSet);
    }

    private static byte Mask(long offset) => (byte)(0x80 >> (int)(offset & 7));

    private static void Count(Call call)
    {
        Entry? entry = null;
        if (call.IsLegacy && !TryOpenValue(call, missing: 0, ref entry)) { return; }

        long start = 0;
        long end = -1;
        if (call.Count > 2)
        {
            if (call.Count is not (4 or 5))
            {
                call.Refuse(Errors.Syntax);
                return;
            }

            if (!call.TryInteger(2, out start) || !call.TryInteger(3, out end)) { return; }
        }

        if (!TryUnit(call, 4, out bool isBits) || !TryOpenValue(call, missing: 0, ref entry)) { return; }
        StringValue value = entry.AsString();
        bool isBackwards = start < 0 && end < 0 && start > end;
        (start, end) = Clamp(start, end, value.Length, isBits);
        call.Reply.Integer(isBackwards || start > end ? 0 : CountOnes(value, start, end));
    }

    // Looks the key up once, and replies if it is missing. Legacy entries do so before they read the range.
    private static bool TryOpenValue(Call call, long missing, [NotNullWhen(true)] ref Entry? entry)
    {
        if (entry is null && !call.TryOpen(1, KeyType.String, out entry)) { return false; }
        if (!entry.IsThere) { call.Reply.Integer(missing); }
        return entry.IsThere;
    }

    // The word BYTE or BIT, if there is one.
    private static bool TryUnit(Call call, int index, out bool isBits)
    {
        isBits = call.Count > index && call.Is(index, "BIT"u8);
        return isBits || call.Count <= index || call.Is(index, "BYTE"u8) || call.Refuse(Errors.Syntax);
    }

    // The first and the last bit of a range, of which negative ends count from the end of the value.
    private static (long First, long Last) Clamp(long start, long end, int length, bool isBits)
    {
        long all = isBits ? length * 8L : length;
        start = Math.Max(0, start < 0 ? start + all : start);
        end = Math.Min(all - 1, Math.Max(0, end < 0 ? end + all : end));
        if (start > end) { return (1, 0); }
        return isBits ? (start, end) : (start * 8, (end * 8) + 7);
    }

    // The first and the last bit of a range that lie in the current piece, counted from the start of the piece.
    private static (long First, long Last) Within(scoped in StringWalk walk, long first, long last) =>
        (Math.Max(0, first - (walk.Offset * 8L)), Math.Min((walk.Bytes.Length * 8L) - 1, last - (walk.Offset * 8L)));

    private static long CountOnes(StringValue value, long first, long last)
    {
        long count = 0;
        using var walk = new StringWalk(value, (int)(first >> 3), (int)(last >> 3) + 1);
        while (walk.Next())
        {
            (long from, long to) = Within(walk, first, last);
            count += CountOnes(walk.Bytes, from, to);
        }

        return count;
    }

    private static long CountOnes(ReadOnlySpan<byte> value, long first, long last)
    {
        ReadOnlySpan<byte> part = value[(int)(first >> 3)..((int)(last >> 3) + 1)];
        long count = -BitOperations.PopCount((uint)part[0] >> (int)(8 - (first & 7))) - BitOperations.PopCount(part[^1] & (0x7Fu >> (int)(last & 7)));
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(part);
        foreach (ulong word in words) { count += BitOperations.PopCount(word); }
        foreach (byte b in part[(words.Length * 8)..]) { count += BitOperations.PopCount(b); }
        return count;
    }

    private static void FindFirst(Call call)
    {
        if (!call.TryInteger(2, out long bit)) { return; }
        if (bit is not (0 or 1))
        {
            call.Refuse("ERR The bit argument must be 1 or 0.");
            return;
        }

        Entry? entry = null;
        if (call.IsLegacy && !TryOpenValue(call, missing: -bit, ref entry)) { return; }

        long start = 0;
        long end = -1;
        if (call.Count > 6)
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        if (call.Count > 3 && !call.TryInteger(3, out start)) { return; }
        if (!TryUnit(call, 5, out bool isBits) || (call.Count > 4 && !call.TryInteger(4, out end))) { return; }
        if (!TryOpenValue(call, missing: -bit, ref entry)) { return; }
        StringValue value = entry.AsString();
        (start, end) = Clamp(start, end, value.Length, isBits);
        long found = start > end ? -1 : Find(value, bit == 1, start, end);

        // Without an end given, the zeros behind the value count too.
        call.Reply.Integer(found < 0 && start <= end && bit == 0 && call.Count <= 4 ? value.Length * 8L : found);
    }

    private static long Find(StringValue value, bool bit, long first, long last)
    {
        long next = first; // The first bit that has not been looked at.
        using var walk = new StringWalk(value, (int)(first >> 3), (int)(last >> 3) + 1);
        while (walk.Next() && (bit || walk.Offset * 8L <= next)) // A gap between two pieces is a run of zeros.
        {
            (long from, long to) = Within(walk, first, last);
            if (Find(walk.Bytes, bit, from, to) is >= 0 and long found) { return (walk.Offset * 8L) + found; }
            next = (walk.Offset + walk.Bytes.Length) * 8L;
        }

        return bit || next > last ? -1 : next;
    }

    private static long Find(ReadOnlySpan<byte> value, bool bit, long first, long last)
    {
        byte others = bit ? (byte)0 : (byte)0xFF; // A byte without the bit that is looked for.
        int at = (int)(first >> 3);
        int found = (value[at] ^ others) & (0xFF >> (int)(first & 7));
        if (found == 0)
        {
            int skipped = value[(at + 1)..((int)(last >> 3) + 1)].IndexOfAnyExcept(others);
            if (skipped < 0) { return -1; }
            at += skipped + 1;
            found = value[at] ^ others;
        }

        long place = (at * 8L) + BitOperations.LeadingZeroCount((uint)found) - 24;
        return place <= last ? place : -1;
    }
}
