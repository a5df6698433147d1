using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>BITFIELD: whole numbers of 1 to 64 bits at any offsets of a string, read and changed in one go.</summary>
internal static class BitFields
{
    private const string BadType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.";

    private enum Action
    {
        Get,
        Set,
        Increment,
    }

    private enum Overflow
    {
        Wrap,
        Saturate,
        Fail,
    }

    public static void Run(Call call, bool onlyReads)
    {
        var steps = new List<Step>();
        if (!TryRead(call, onlyReads, steps) || !call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        StringValue old = entry.AsString();
        long end = 0; // Behind the last byte that is written.
        foreach (Step step in steps)
        {
            if (step.Action != Action.Get) { end = Math.Max(end, ((step.Offset + step.Field.Bits - 1) >> 3) + 1); }
        }

        call.Reply.Array(steps.Count);
        if (end == 0)
        {
            foreach (Step step in steps) { call.Reply.Integer((long)step.Field.Get(old, step.Offset)); }
            return;
        }

        var value = new StringEdit(old, (int)end);
        bool grows = value.Length > old.Length; // Even if nothing fits.
        bool isChanged = false;
        foreach (Step step in steps) { isChanged |= Run(call, step, value) is { } isOther && (isOther || grows); }
        if (isChanged || grows) { value.Save(); }
        if (isChanged) { call.Notify(EventKind.String, "setbit"u8, entry); }
    }

    // Whether it has written another number; null if it has written none.
    private static bool? Run(Call call, Step step, StringEdit value)
    {
        Int128 old = step.Field.Get(value, step.Offset);
        if (step.Action == Action.Get)
        {
            call.Reply.Integer((long)old);
            return null;
        }

        Int128 wanted = step.Action == Action.Increment ? old + step.Value : step.Field.IsSigned ? step.Value : unchecked((ulong)step.Value);
        Int128 fitting = Int128.Clamp(wanted, step.Field.Least, step.Field.Most);
        if (fitting != wanted && step.Overflow == Overflow.Fail)
        {
            call.Reply.Null();
            return null;
        }

        Int128 stored = step.Overflow == Overflow.Saturate ? fitting : step.Field.Wrap(wanted);
        step.Field.Set(value, step.Offset, stored);
        call.Reply.Integer((long)(step.Action == Action.Set ? old : stored));
        return stored != old;
    }

    private static bool TryRead(Call call, bool onlyReads, List<Step> steps)
    {
        Overflow overflow = Overflow.Wrap;
        bool hasWrites = false;
        for (int i = 2; i < call.Count;)
        {
            int left = call.Count - i - 1;
            if (call.Is(i, "OVERFLOW"u8) && left >= 1)
            {
                if (!TryOverflow(call, i + 1, out overflow)) { return false; }
                i += 2;
                continue;
            }

            Action? action = call.Is(i, "GET"u8) && left >= 2 ? Action.Get
                : call.Is(i, "SET"u8) && left >= 3 ? Action.Set
                : call.Is(i, "INCRBY"u8) && left >= 3 ? Action.Increment
                : null;
            if (action is not { } known) { return call.Refuse(Errors.Syntax); }
            bool writes = known != Action.Get;
            if (!TryField(call, i + 1, out Field field) || !TryOffset(call, i + 2, field, writes, out long offset)) { return false; }
            long value = 0;
            if (writes && !call.TryInteger(i + 3, out value)) { return false; }
            steps.Add(new Step(known, field, offset, value, overflow));
            hasWrites |= writes;
            i += writes ? 4 : 3;
        }

        return !hasWrites || !onlyReads || call.Refuse("ERR BITFIELD_RO only supports the GET subcommand");
    }

    private static bool TryOverflow(Call call, int index, out Overflow overflow)
    {
        overflow = call.Is(index, "SAT"u8) ? Overflow.Saturate : call.Is(index, "FAIL"u8) ? Overflow.Fail : Overflow.Wrap;
        return overflow != Overflow.Wrap || call.Is(index, "WRAP"u8) || call.Refuse("ERR Invalid OVERFLOW type specified");
    }

    private static bool TryField(Call call, int index, out Field field)
    {
        ReadOnlySpan<byte> type = call[index];
        bool isSigned = type.StartsWith("i"u8);
        field = default;
        bool isKnown = (isSigned || type.StartsWith("u"u8)) && Numbers.TryInteger(type[1..], out long bits) && bits >= 1 && bits <= (isSigned ? 64 : 63);
        if (!isKnown) { return call.Refuse(BadType); }
        Numbers.TryInteger(type[1..], out bits);
        field = new Field((int)bits, isSigned);
        return true;
    }

    // #n: the n-th, if all were of this size.
    private static bool TryOffset(Call call, int index, Field field, bool writes, out long offset)
    {
        bool isCounted = call[index].StartsWith("#"u8);
        bool isNumber = Numbers.TryInteger(isCounted ? call[index][1..] : call[index], out offset) && offset >= 0 && offset < BitmapCommands.MostBits;
        if (isCounted && isNumber) { offset *= field.Bits; }

        // As in Redis, a field may begin at the last offset and end beyond it.
        long end = writes && call.Data.Level < FeatureLevel.ChunkedStrings
            ? (StringCommands.MostBytes * 8L) - field.Bits + 1
            : BitmapCommands.MostBits;
        return (isNumber && offset < end) ||
            call.RefuseAtLimit(BitmapCommands.BadOffset, redisRefuses: !isNumber || offset >= BitmapCommands.MostBits);
    }

    private readonly record struct Step(Action Action, Field Field, long Offset, long Value, Overflow Overflow);

    // Numbers are computed in 128 bits, where none can overflow.
    private readonly record struct Field(int Bits, bool IsSigned)
    {
        public Int128 Least => IsSigned ? -(Int128.One << (Bits - 1)) : 0;

        public Int128 Most => Least + (Int128.One << Bits) - 1;

        private UInt128 Mask => (UInt128.One << Bits) - 1;

        public Int128 Wrap(Int128 value)
        {
            var low = (Int128)(unchecked((UInt128)value) & Mask);
            return low > Most ? low - (Int128.One << Bits) : low;
        }

        // A field lies in at most 9 bytes, which are read into the start of a window of 16.
        public Int128 Get(StringValue value, long offset)
        {
            Span<byte> window = stackalloc byte[16];
            value.Read((int)(offset >> 3), window[..BytesAt(offset)]);
            return Get(window, offset);
        }

        public Int128 Get(StringEdit value, long offset)
        {
            Span<byte> window = stackalloc byte[16];
            value.Read((int)(offset >> 3), window[..BytesAt(offset)]);
            return Get(window, offset);
        }

        public void Set(StringEdit value, long offset, Int128 number)
        {
            Span<byte> window = stackalloc byte[16];
            value.Read((int)(offset >> 3), window[..BytesAt(offset)]);
            UInt128 others = BinaryPrimitives.ReadUInt128BigEndian(window) & ~(Mask << Shift(offset));
            UInt128 own = (unchecked((UInt128)number) & Mask) << Shift(offset);
            BinaryPrimitives.WriteUInt128BigEndian(window, others | own);
            value.Write((int)(offset >> 3), window[..BytesAt(offset)]);
        }

        private Int128 Get(ReadOnlySpan<byte> window, long offset) =>
            Wrap((Int128)((BinaryPrimitives.ReadUInt128BigEndian(window) >> Shift(offset)) & Mask));

        private int BytesAt(long offset) => ((int)(offset & 7) + Bits + 7) / 8;

        private int Shift(long offset) => 128 - (int)(offset & 7) - Bits;
    }
}
