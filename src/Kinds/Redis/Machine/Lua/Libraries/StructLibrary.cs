using System.Globalization;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>struct</c>: values as the bytes of a C structure, by a format of letters.</summary>
internal static class StructLibrary
{
    private const int GreatestWhole = 32; // Bytes.
    private const int MachineAlignment = 8;

    public static void AddTo(LuaRuntime runtime) => BaseLibrary.AddTable(runtime, "struct", ("pack", Pack), ("unpack", Unpack), ("size", Size));

    private static int Pack(LuaCall call)
    {
        var format = new Format(call);
        var bytes = new ByteWriter(call.Runtime);
        int argument = 1;
        while (format.MoveNext())
        {
            bytes.Take(format.Padding(bytes.Length)).Clear();
            switch (format.Letter)
            {
                case 'x': bytes.Write(0); break;
                case 'f' or 'd':
                    double number = NumberOf(call, argument++);
                    Write(bytes, format.Letter == 'f' ? Bits((float)number) : Bits(number), format.Size, format.IsBigEndian);
                    break;
                case 'c' or 's':
                    if (argument == call.Count && !call.Runtime.IsLegacy)
                    {
                        throw call.ArgumentError(argument, "string expected, got nil");
                    }

                    ReadOnlySpan<byte> text = call.Text(argument++);
                    if (format.Letter == 's')
                    {
                        bytes.Write(text);
                        bytes.Write(0);
                        break;
                    }

                    int size = format.Size == 0 ? text.Length : format.Size;
                    if (text.Length < size) { throw call.ArgumentError(argument, "string too short"); }
                    bytes.Write(text[..size]);
                    break;
                default:
                    if (!format.IsWhole) { throw format.Unknown(); }
                    double whole = NumberOf(call, argument++);
                    Write(bytes, whole >= 9223372036854775808.0 ? unchecked((ulong)LuaCall.ToWhole(whole - 9223372036854775808.0) + (1UL << 63)) : unchecked((ulong)LuaCall.ToWhole(whole)), format.Size, format.IsBigEndian);
                    break;
            }
        }

        return call.Return(bytes.ToValue());
    }

    private static int Unpack(LuaCall call)
    {
        var format = new Format(call);
        byte[] data = call.Text(1);
        long offset = call.Whole(2, 1);
        if (offset == 0) { throw call.ArgumentError(2, "offset must be 1 or greater"); }
        if (offset < 0 || offset > data.Length + 1L) { offset = int.MaxValue; }
        int at = (int)offset - 1;
        var results = new List<LuaValue>();
        while (format.MoveNext())
        {
            int size = format.Size;
            at = (int)Math.Min(int.MaxValue / 2, (long)at + format.Padding(at));
            NeedBytes(call, data, at, size);
            switch (format.Letter)
            {
                case 'x': break;
                case 'f': results.Add(new LuaValue((double)BitConverter.UInt32BitsToSingle((uint)Read(data.AsSpan(at, 4), format.IsBigEndian)))); break;
                case 'd': results.Add(new LuaValue(BitConverter.UInt64BitsToDouble(Read(data.AsSpan(at, 8), format.IsBigEndian)))); break;
                case 'c':
                    if (size == 0)
                    {
                        LuaValue last = results.Count == 0 ? default : results[^1];
                        if ((call.Runtime.IsLegacy && !last.IsNumber) ||
                            !LuaArithmetic.TryNumber(last, out double given))
                        {
                            throw call.Error("format 'c0' needs a previous size");
                        }

                        size = double.IsNaN(given) && !last.IsNumber ? -1 : (int)Math.Clamp(given, -1, int.MaxValue);
                        results.RemoveAt(results.Count - 1);
                        NeedBytes(call, data, at, size);
                    }

                    results.Add(call.Runtime.NewString(data.AsSpan(at, size)));
                    break;
                case 's':
                    int end = data.AsSpan(at).IndexOf((byte)0);
                    if (end < 0) { throw call.Error("unfinished string in data"); }
                    results.Add(call.Runtime.NewString(data.AsSpan(at, end)));
                    size = end + 1;
                    break;
                default:
                    if (!format.IsWhole) { throw format.Unknown(); }
                    results.Add(new LuaValue(Whole(data.AsSpan(at, size), format)));
                    break;
            }

            at += size;
            call.Runtime.TakeBytes(32);
        }

        results.Add(new LuaValue(at + 1.0));
        results.CopyTo(call.ReturnMany(results.Count));
        return results.Count;
    }

    private static int Size(LuaCall call)
    {
        var format = new Format(call);
        int total = 0;
        while (format.MoveNext())
        {
            if (format.Letter == 's') { throw call.ArgumentError(0, "option 's' has no fixed size"); }
            if (format.Letter == 'c' && format.Size == 0) { throw call.ArgumentError(0, "option 'c0' has no fixed size"); }
            total = (int)Math.Min(int.MaxValue, (long)total + format.Padding(total) + format.Size);
        }

        return call.Return((double)total);
    }

    // A missing one is nil here, as a nil ends the arguments in the original.
    private static double NumberOf(LuaCall call, int index) =>
        index < call.Count ? call.Number(index) : throw call.ArgumentError(index, "number expected, got nil");

    private static void NeedBytes(LuaCall call, byte[] data, int at, int size)
    {
        if (size < 0 || size > data.Length || at > data.Length - size) { throw call.ArgumentError(1, "data string too short"); }
    }

    // All that are none look alike on all machines.
    private static ulong Bits(double number) => double.IsNaN(number) ? 0xFFF8000000000000 : BitConverter.DoubleToUInt64Bits(number);

    private static ulong Bits(float number) => float.IsNaN(number) ? 0xFFC00000 : BitConverter.SingleToUInt32Bits(number);

    private static void Write(ByteWriter bytes, ulong value, int size, bool isBigEndian)
    {
        Span<byte> room = bytes.Take(size);
        for (int i = 0; i < size; i++) { room[isBigEndian ? size - 1 - i : i] = i < 8 ? unchecked((byte)(value >> (8 * i))) : (byte)0; }
    }

    private static ulong Read(ReadOnlySpan<byte> bytes, bool isBigEndian)
    {
        ulong value = 0;
        for (int i = 0; i < bytes.Length; i++) { value = (value << 8) | bytes[isBigEndian ? i : bytes.Length - 1 - i]; }
        return value;
    }

    private static double Whole(ReadOnlySpan<byte> bytes, in Format format)
    {
        ulong value = Read(bytes, format.IsBigEndian);
        if (char.IsAsciiLetterUpper(format.Letter) || bytes.Length == 0) { return value; }
        int unused = Math.Max(64 - (8 * bytes.Length), 0);
        return unchecked((long)(value << unused) >> unused);
    }

    /// <summary>Goes through the letters of a format.</summary>
    private ref struct Format(LuaCall call)
    {
        private readonly LuaCall _call = call;
        private readonly byte[] _text = call.Text(0);
        private int _next;
        private int _alignment = 1;

        public char Letter;
        public int Size;
        public bool IsBigEndian;

        public readonly bool IsWhole => Letter is 'b' or 'B' or 'h' or 'H' or 'l' or 'L' or 'T' or 'i' or 'I';

        public bool MoveNext()
        {
            while (_next < _text.Length && _text[_next] != 0)
            {
                Letter = (char)_text[_next++];
                switch (Letter)
                {
                    case ' ': continue;
                    case '>': IsBigEndian = true; continue;
                    case '<': IsBigEndian = false; continue;
                    case '!':
                        _alignment = Number(MachineAlignment);
                        if (_alignment <= 0 || (_alignment & (_alignment - 1)) != 0) { throw _call.Error(string.Create(CultureInfo.InvariantCulture, $"alignment {_alignment} is not a power of 2")); }
                        continue;
                }

                Size = Letter switch
                {
                    'b' or 'B' or 'x' => 1,
                    'h' or 'H' => 2,
                    'f' => 4,
                    'l' or 'L' or 'T' or 'd' => 8,
                    'i' or 'I' => Number(4),
                    'c' => Number(1),
                    _ => 0,
                };
                if (Letter is 'i' or 'I' && Size > GreatestWhole)
                {
                    throw _call.Error(string.Create(CultureInfo.InvariantCulture, $"integral size {Size} is larger than limit of {GreatestWhole}"));
                }

                return true;
            }

            return false;
        }

        public readonly int Padding(int length)
        {
            if (Size == 0 || Letter == 'c') { return 0; }
            int size = Math.Min(Size, _alignment);
            return (size - (length & (size - 1))) & (size - 1);
        }

        public readonly LuaErrorException Unknown() => _call.ArgumentError(0, $"invalid format option '{Letter}'");

        private int Number(int missing)
        {
            if (_next >= _text.Length || !char.IsAsciiDigit((char)_text[_next])) { return missing; }
            long number = 0;
            for (; _next < _text.Length && char.IsAsciiDigit((char)_text[_next]); _next++)
            {
                number = (number * 10) + _text[_next] - '0';
                if (number > int.MaxValue) { throw _call.Error("integral size overflow"); }
            }

            return (int)number;
        }
    }
}
