using System.Buffers.Binary;
using System.Globalization;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>cmsgpack</c>: MessagePack as Redis' own library writes it.</summary>
internal static class MessagePackLibrary
{
    private const int MostWritten = 16; // Tables within tables; what is deeper becomes nil.

    public static void AddTo(LuaRuntime runtime)
    {
        LuaTable library = BaseLibrary.AddTable(
            runtime, "cmsgpack",
            ("pack", Pack), ("unpack", static call => Unpack(call, 0, 0)), ("unpack_one", static call => Unpack(call, 1, call.Whole(1, 0))),
            ("unpack_limit", static call => Unpack(call, call.Whole(1), call.Whole(2, 0))));
        library["_NAME"] = new LuaValue("cmsgpack");
        library["_VERSION"] = new LuaValue("lua-cmsgpack 0.4.0");
        library["_COPYRIGHT"] = new LuaValue("Copyright (C) 2012, Salvatore Sanfilippo");
        library["_DESCRIPTION"] = new LuaValue("MessagePack C implementation for Lua");
    }

    private static int Pack(LuaCall call)
    {
        if (call.Count == 0) { throw call.ArgumentError(-1, "MessagePack pack needs input."); }
        var bytes = new ByteWriter(call.Runtime);
        for (int i = 0; i < call.Count; i++) { Write(call, bytes, call[i], 0); }
        return call.Return(bytes.ToValue());
    }

    private static void Write(LuaCall call, ByteWriter bytes, in LuaValue value, int level)
    {
        call.Runtime.TakeSteps(1);
        switch (value.Type)
        {
            case LuaType.Boolean: bytes.Write(value.IsTrue ? (byte)0xC3 : (byte)0xC2); break;
            case LuaType.Number: WriteNumber(bytes, value.Double); break;
            case LuaType.Text:
                int length = value.Bytes.Length;
                if (length < 32) { bytes.Write((byte)(0xA0 | length)); }
                else if (length <= byte.MaxValue) { bytes.Write([0xD9, (byte)length]); }
                else { WriteCount(bytes, length, 0xDA, 0xDB); }
                bytes.Write(value.Bytes.Span);
                break;
            case LuaType.Table when level < MostWritten: WriteTable(call, bytes, value.Table!, level); break;
            default: bytes.Write(0xC0); break;
        }
    }

    private static void WriteNumber(ByteWriter bytes, double number)
    {
        if (number == Math.Truncate(number) && number is >= -9223372036854775808.0 and < 9223372036854775808.0)
        {
            WriteWhole(bytes, (long)number);
            return;
        }

        float single = (float)number;
        if (single == number)
        {
            bytes.Write(0xCA);
            BinaryPrimitives.WriteSingleBigEndian(bytes.Take(4), single);
            return;
        }

        bytes.Write(0xCB);
        BinaryPrimitives.WriteUInt64BigEndian(bytes.Take(8), double.IsNaN(number) ? 0xFFF8000000000000 : BitConverter.DoubleToUInt64Bits(number));
    }

    private static void WriteWhole(ByteWriter bytes, long number)
    {
        (int size, int kind) = number switch
        {
            >= -32 and <= 127 => (0, 0),
            >= 0 and <= byte.MaxValue => (1, 0xCC),
            >= 0 and <= ushort.MaxValue => (2, 0xCD),
            >= 0 and <= uint.MaxValue => (4, 0xCE),
            >= 0 => (8, 0xCF),
            >= sbyte.MinValue => (1, 0xD0),
            >= short.MinValue => (2, 0xD1),
            >= int.MinValue => (4, 0xD2),
            _ => (8, 0xD3),
        };
        if (size > 0) { bytes.Write((byte)kind); }
        for (int shift = 8 * Math.Max(size - 1, 0); shift >= 0; shift -= 8) { bytes.Write(unchecked((byte)(number >> shift))); }
    }

    // A count of 16 or of 32 bits.
    private static void WriteCount(ByteWriter bytes, int count, byte small, byte large)
    {
        bytes.Write(count <= ushort.MaxValue ? small : large);
        if (count <= ushort.MaxValue) { BinaryPrimitives.WriteUInt16BigEndian(bytes.Take(2), (ushort)count); }
        else { BinaryPrimitives.WriteInt32BigEndian(bytes.Take(4), count); }
    }

    private static void WriteTable(LuaCall call, ByteWriter bytes, LuaTable table, int level)
    {
        int count = 0;
        double greatest = 0;
        bool isList = true;
        LuaValue key = default;
        while (table.TryNext(ref key, out _) && key.Object is not null)
        {
            count++;
            isList &= key.IsNumber && key.Double > 0 && key.Double == Math.Truncate(key.Double);
            greatest = Math.Max(greatest, key.Double);
        }

        isList &= greatest == count;
        if (count < 16) { bytes.Write((byte)((isList ? 0x90 : 0x80) | count)); }
        else { WriteCount(bytes, count, isList ? (byte)0xDC : (byte)0xDE, isList ? (byte)0xDD : (byte)0xDF); }
        for (int i = 1; isList && i <= count; i++) { Write(call, bytes, table.Get((double)i), level + 1); }
        key = default;
        while (!isList && table.TryNext(ref key, out LuaValue value) && key.Object is not null)
        {
            Write(call, bytes, key, level + 1);
            Write(call, bytes, value, level + 1);
        }
    }

    // All, or so many from an offset on: then the next offset comes first, or -1 at the end.
    private static int Unpack(LuaCall call, long limit, long offset)
    {
        byte[] data = call.Text(0);
        if (offset < 0 || limit < 0) { throw call.Error(string.Create(CultureInfo.InvariantCulture, $"Invalid request to unpack with offset of {offset} and limit of {data.Length}.")); }
        if (offset > data.Length) { throw call.Error(string.Create(CultureInfo.InvariantCulture, $"Start offset {offset} greater than input length {data.Length}.")); }
        bool isAll = limit == 0 && offset == 0;
        var reader = new Reader(call, data, (int)offset);
        var values = new List<LuaValue>();
        if (!isAll) { values.Add(default); }
        for (long i = 0; !reader.IsAtEnd && (isAll || i < limit); i++)
        {
            values.Add(reader.Read(0));
            call.Runtime.TakeBytes(32);
        }

        if (!isAll) { values[0] = new LuaValue(reader.IsAtEnd ? -1.0 : reader.Position); }
        values.CopyTo(call.ReturnMany(values.Count));
        return values.Count;
    }

    private ref struct Reader(LuaCall call, byte[] data, int position)
    {
        private readonly LuaCall _call = call;

        public int Position { get; private set; } = position;

        public readonly bool IsAtEnd => Position == data.Length;

        public LuaValue Read(int level)
        {
            _call.Runtime.TakeSteps(1);
            byte kind = Take(1)[0];
            return kind switch
            {
                <= 0x7F => new LuaValue((double)kind),
                >= 0xE0 => new LuaValue((double)unchecked((sbyte)kind)),
                <= 0x8F => Map(kind & 0xF, level),
                <= 0x9F => List(kind & 0xF, level),
                <= 0xBF => _call.Runtime.NewString(Take(kind & 0x1F)),
                0xC0 => default,
                0xC2 or 0xC3 => new LuaValue(kind == 0xC3),
                0xCA => new LuaValue((double)BitConverter.UInt32BitsToSingle((uint)Count(4))),
                0xCB => new LuaValue(BitConverter.Int64BitsToDouble(Count(8))),
                >= 0xCC and <= 0xCF => new LuaValue((double)Count(1 << (kind - 0xCC))), // Signed if it has 64 bits.
                >= 0xD0 and <= 0xD3 => new LuaValue((double)Signed(1 << (kind - 0xD0))),
                >= 0xD9 and <= 0xDB => _call.Runtime.NewString(Take(Count(1 << (kind - 0xD9)))),
                0xDC or 0xDD => List(Count(kind == 0xDC ? 2 : 4), level),
                0xDE or 0xDF => Map(Count(kind == 0xDE ? 2 : 4), level),
                _ => throw _call.Error("Bad data format in input."),
            };
        }

        private ReadOnlySpan<byte> Take(long count)
        {
            if (count > data.Length - Position) { throw _call.Error("Missing bytes in input."); }
            Position += (int)count;
            return data.AsSpan(Position - (int)count, (int)count);
        }

        private long Count(int size)
        {
            long value = 0;
            foreach (byte b in Take(size)) { value = (value << 8) | b; }
            return value;
        }

        private long Signed(int size)
        {
            int unused = 64 - (8 * size);
            return Count(size) << unused >> unused;
        }

        // Never room for more than there are bytes: the count is only a claim.
        private readonly LuaTable NewTable(long count, int level, bool isList)
        {
            if (level >= _call.Runtime.MostNested) { throw _call.Error($"stack overflow (in function mp_decode_to_lua_{(isList ? "array" : "hash")})"); }
            int size = (int)Math.Min(count, data.Length - Position);
            return isList ? _call.Runtime.NewTable(size) : _call.Runtime.NewTable(0, size);
        }

        private LuaValue List(long count, int level)
        {
            LuaTable table = NewTable(count, level, isList: true);
            for (long i = 1; i <= count; i++) { table.Set(new LuaValue((double)i), Read(level + 1)); }
            return new LuaValue(table);
        }

        private LuaValue Map(long count, int level)
        {
            LuaTable table = NewTable(count, level, isList: false);
            for (long i = 0; i < count; i++)
            {
                LuaValue key = Read(level + 1);
                _call.Thread.RawSet(table, key, Read(level + 1));
            }

            return new LuaValue(table);
        }
    }
}
