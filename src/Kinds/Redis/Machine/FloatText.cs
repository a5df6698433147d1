using System.Buffers;
using System.Globalization;
using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>Reads and writes doubles as Redis 8 does. <see cref="Numbers"/> has the rules for legacy entries.</summary>
internal static class FloatText
{
    /// <summary>The length of the longest text that Redis reads as a long double.</summary>
    public const int MaxLength = 5 * 1024 - 1;

    private const double MaxPlainInteger = 1L << 62;

    private static readonly SearchValues<byte> ZeroCharacters = SearchValues.Create("+-.0xX"u8);

    /// <summary>Reads a whole text as a double. It refuses NaN, white space, overflow and underflow.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, bool isLegacy, out double value)
    {
        if (isLegacy) { return Numbers.TryFloat(text, out value); }
        value = 0;
        if (!IsBare(text) || !NumberText.TryRead(text, out value) || double.IsNaN(value)) { return false; }
        return double.IsInfinity(value) ? IsInfinity(text) : value != 0 || !HasNonZeroDigit(text);
    }

    /// <summary>Reads the bound of a score range, where an empty text is 0 and an overflow is infinity.</summary>
    public static bool TryParseBound(ReadOnlySpan<byte> text, bool isLegacy, out double value)
    {
        if (isLegacy) { return Numbers.TryFloat(text, out value); }
        value = 0;
        text = UpToZeroByte(text);
        return text.IsEmpty || (IsBare(text[^1..]) && text.Length <= MaxLength &&
            NumberText.TryRead(text, out value) && !double.IsNaN(value));
    }

    /// <summary>The part of a text that a function of C sees.</summary>
    public static ReadOnlySpan<byte> UpToZeroByte(ReadOnlySpan<byte> text) =>
        text.IndexOf((byte)0) is >= 0 and int end ? text[..end] : text;

    /// <summary>True if a text is not empty or too long, and has no white space or control characters.</summary>
    public static bool IsBare(ReadOnlySpan<byte> text) =>
        text.Length is > 0 and <= MaxLength && !text.ContainsAnyInRange((byte)0, (byte)' ');

    /// <summary>True if a text that is a number spells out infinity.</summary>
    public static bool IsInfinity(ReadOnlySpan<byte> number) => number.ContainsAny("iI"u8);

    /// <summary>Writes a double, and returns the length of its text.</summary>
    public static int Write(double value, bool isLegacy, Span<byte> to)
    {
        if (isLegacy || value == 0 || !double.IsFinite(value)) { return Numbers.Write(value, to); }
        if (Math.Abs(value) <= MaxPlainInteger && double.IsInteger(value)) { return Write((long)value, to); }
        int length = 0;
        if (value < 0) { to[length++] = (byte)'-'; }
        Span<byte> digits = stackalloc byte[24];
        (ulong significand, int scale) = Grisu.Digits(Math.Abs(value));
        significand.TryFormat(digits, out int count, default, CultureInfo.InvariantCulture);
        return length + Layout(digits[..count], scale, to[length..]);
    }

    private static int Write(long value, Span<byte> to)
    {
        value.TryFormat(to, out int length, default, CultureInfo.InvariantCulture);
        return length;
    }

    private static bool HasNonZeroDigit(ReadOnlySpan<byte> number)
    {
        int exponent = number.IndexOfAny(number.ContainsAny("xX"u8) ? "pP"u8 : "eE"u8);
        return (exponent < 0 ? number : number[..exponent]).ContainsAnyExcept(ZeroCharacters);
    }

    // Writes digits * 10^scale.
    private static int Layout(ReadOnlySpan<byte> digits, int scale, Span<byte> to)
    {
        int whole = digits.Length + scale;
        int exponent = whole - 1;
        if (scale >= 0 ? scale > 7 : scale <= -7 && Math.Abs(exponent) >= 4)
        {
            int length = digits.Length == 1 ? Layout(digits, 0, to) : WithPoint(digits, 1, to);
            (exponent < 0 ? "e-"u8 : "e+"u8).CopyTo(to[length..]);
            return length + 2 + Write(Math.Abs(exponent), to[(length + 2)..]);
        }

        if (scale < 0 && whole > 0) { return WithPoint(digits, whole, to); }
        int total = scale >= 0 ? whole : 2 - scale;
        to[..total].Fill((byte)'0');
        if (scale < 0) { to[1] = (byte)'.'; }
        digits.CopyTo(scale < 0 ? to[(total - digits.Length)..] : to);
        return total;
    }

    private static int WithPoint(ReadOnlySpan<byte> digits, int whole, Span<byte> to)
    {
        digits[..whole].CopyTo(to);
        to[whole] = (byte)'.';
        digits[whole..].CopyTo(to[(whole + 1)..]);
        return digits.Length + 1;
    }
}
