using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>bit</c>: the operations of LuaJIT's BitOp, on 32 bits with signed results.</summary>
internal static class BitLibrary
{
    public static void AddTo(LuaRuntime runtime) => BaseLibrary.AddTable(
        runtime, "bit",
        ("tobit", static call => call.Return(Bits(call, 0))), ("tohex", ToHex), ("bnot", static call => call.Return(~Bits(call, 0))),
        ("band", static call => Fold(call, static (a, b) => a & b)), ("bor", static call => Fold(call, static (a, b) => a | b)), ("bxor", static call => Fold(call, static (a, b) => a ^ b)),
        ("lshift", static call => Shift(call, static (bits, by) => bits << by)), ("rshift", static call => Shift(call, static (bits, by) => bits >>> by)),
        ("arshift", static call => Shift(call, static (bits, by) => bits >> by)),
        ("rol", static call => Shift(call, static (bits, by) => unchecked((int)BitOperations.RotateLeft((uint)bits, by)))),
        ("ror", static call => Shift(call, static (bits, by) => unchecked((int)BitOperations.RotateRight((uint)bits, by)))),
        ("bswap", static call => call.Return(BinaryPrimitives.ReverseEndianness(Bits(call, 0)))));

    // The sum with 2^52 + 2^51 has the nearest whole number in its lower half.
    private static int Bits(LuaCall call, int index) => unchecked((int)BitConverter.DoubleToInt64Bits(call.Number(index) + 6755399441055744));

    private static int Fold(LuaCall call, Func<int, int, int> combine)
    {
        int bits = Bits(call, 0);
        for (int i = 1; i < call.Count; i++) { bits = combine(bits, Bits(call, i)); }
        return call.Return(bits);
    }

    private static int Shift(LuaCall call, Func<int, int, int> shift) => call.Return(shift(Bits(call, 0), Bits(call, 1) & 31));

    private static int ToHex(LuaCall call)
    {
        int bits = Bits(call, 0);
        int digits = call.Count > 1 ? Bits(call, 1) : 8;
        string text = bits.ToString(digits < 0 ? "X8" : "x8", CultureInfo.InvariantCulture);
        return call.Return(new LuaValue(text[^(int)Math.Min(Math.Abs((long)digits), 8)..]));
    }
}
