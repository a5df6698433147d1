using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Converts the CBOR (RFC 8949) in which Redis 8.8 saves a document to JSON text. Arrays of numbers may be typed arrays
/// (RFC 8746). The caller must parse the text, which also rejects NaN and member names that are not strings.
/// </summary>
internal static class CborJson
{
    private const ulong BrainFloats = 0x10000; // Redis' own tag.

    /// <summary>Converts one value.</summary>
    public static ReadOnlySpan<byte> Convert(ReadOnlySpan<byte> cbor, WorkBudget budget)
    {
        var from = new ByteReader(cbor);
        ByteWriter to = budget.NewBuffer();
        Copy(ref from, to, 0, budget);
        return from.AtEnd ? to.Written : throw Malformed();
    }

    private static JsonRefusalException Malformed() => new("ERR malformed CBOR");

    private static void Copy(ref ByteReader from, ByteWriter to, int depth, WorkBudget budget)
    {
        budget.Step();
        JsonText.CheckSize(to.Length);
        if (depth > JsonText.MaxDepth) { throw Malformed(); }
        (int major, int size, ulong value) = ReadHead(ref from);
        switch (major)
        {
            case 0 or 1:
                Write(major == 0 ? value : -1 - (Int128)value, to);
                break;
            case 3:
                JsonText.Quote(from.Raw(int.CreateSaturating(value)), to);
                break;
            case 4 or 5:
                to.Raw(major == 4 ? "["u8 : "{"u8);
                for (ulong i = 0; i < value; i++)
                {
                    if (i > 0) { to.Raw(","u8); }
                    Copy(ref from, to, depth + 1, budget);
                    if (major == 4) { continue; }
                    to.Raw(":"u8);
                    Copy(ref from, to, depth + 1, budget);
                }

                to.Raw(major == 4 ? "]"u8 : "}"u8);
                break;
            case 6 when ReadHead(ref from) is (2, _, var length):
                CopyTyped(value, from.Raw(int.CreateSaturating(length)), to, budget);
                break;
            case 7 when size >= 2:
                Write(ToFloat(value, size), to);
                break;
            case 7 when value is >= 20 and <= 22:
                to.Raw(value == 20 ? "false"u8 : value == 21 ? "true"u8 : "null"u8);
                break;
            default:
                throw Malformed();
        }
    }

    private static (int Major, int Size, ulong Value) ReadHead(ref ByteReader from)
    {
        (int major, int minor) = Math.DivRem((int)from.U8(), 32);
        int size = minor < 24 ? 0 : minor < 28 ? 1 << (minor - 24) : throw Malformed();
        ulong value = size == 0 ? (ulong)minor : 0;
        foreach (byte next in from.Raw(size)) { value = (value << 8) | next; }
        return from.Failed ? throw Malformed() : (major, size, value);
    }

    // The tags are those of little-endian unsigned integers, signed integers and floats, in this order.
    private static void CopyTyped(ulong tag, ReadOnlySpan<byte> bytes, ByteWriter to, WorkBudget budget)
    {
        int size = tag switch
        {
            64 or 72 => 1,
            69 or 77 or 84 or BrainFloats => 2,
            70 or 78 or 85 => 4,
            71 or 79 or 86 => 8,
            _ => throw Malformed(),
        };
        if (bytes.Length % size != 0) { throw Malformed(); }
        int unused = 64 - (8 * size);
        to.Raw("["u8);
        for (int at = 0; at < bytes.Length; at += size)
        {
            budget.Step(2);
            JsonText.CheckSize(to.Length);
            if (at > 0) { to.Raw(","u8); }
            ulong bits = 0;
            for (int i = 0; i < size; i++) { bits |= (ulong)bytes[at + i] << (8 * i); }
            if (tag < 72) { Write((Int128)bits, to); }
            else if (tag < 80) { Write((Int128)(unchecked((long)bits) << unused >> unused), to); }
            else { Write(ToShown(tag, bits, size), to); }
        }

        to.Raw("]"u8);
    }

    // Redis shows a narrow float in an array with the fewest digits that identify it among the floats of its width.
    private static double ToShown(ulong tag, ulong bits, int size)
    {
        double exact = tag == BrainFloats ? ToFloat(bits << 16, 4) : ToFloat(bits, size);
        if (size == 8 || (size == 2 && double.IsInteger(exact))) { return exact; }
        if (size == 4) { return Round((float)exact, "R"); }
        return Enumerable.Range(1, 5).Select(digits => Round(exact, $"G{digits}")).FirstOrDefault(IsSame, exact);

        bool IsSame(double near) => bits == (tag == BrainFloats
            ? (BitConverter.SingleToUInt32Bits((float)near) + 0x8000UL) >> 16
            : BitConverter.HalfToUInt16Bits((Half)near));

        static double Round(IFormattable number, string format) =>
            double.Parse(number.ToString(format, CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
    }

    private static double ToFloat(ulong bits, int size) => size switch
    {
        2 => (double)BitConverter.UInt16BitsToHalf((ushort)bits),
        4 => BitConverter.UInt32BitsToSingle((uint)bits),
        _ => BitConverter.UInt64BitsToDouble(bits),
    };

    private static void Write(double number, ByteWriter to) =>
        to.Raw(double.IsFinite(number) ? JsonText.Format(number) : "NaN"u8);

    private static void Write(Int128 number, ByteWriter to) =>
        to.Raw(Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
}
