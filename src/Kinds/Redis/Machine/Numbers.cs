using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Numbers as Redis reads and writes them: stricter than .NET in what it takes, and with digits of its own.</summary>
/// <remarks>
/// Legacy entries and the RDB format use the rules for doubles in this class, so these must never change. Other
/// entries use <see cref="FloatText"/> and <see cref="LongDouble"/>.
/// </remarks>
public static class Numbers
{
    /// <summary>Room for any number that is written here.</summary>
    public const int MostDigits = 400;

    private const int MostDecimals = 17; // Of INCRBYFLOAT and HINCRBYFLOAT.

    /// <summary>A whole number of 64 bits in its only form: no plus sign, no blanks, no leading zeros.</summary>
    public static bool TryInteger(ReadOnlySpan<byte> text, out long value)
    {
        value = 0;
        bool isNegative = text.Length > 0 && text[0] == (byte)'-';
        ReadOnlySpan<byte> digits = isNegative ? text[1..] : text;
        if (digits.Length is 0 or > 19 || (digits[0] == (byte)'0' && (digits.Length > 1 || isNegative))) { return false; }
        ulong sum = 0;
        foreach (byte digit in digits)
        {
            if (!char.IsAsciiDigit((char)digit)) { return false; }
            sum = (sum * 10) + (ulong)(digit - '0'); // 19 digits always fit.
        }

        if (sum > (ulong)long.MaxValue + (isNegative ? 1UL : 0UL)) { return false; }
        value = isNegative ? unchecked((long)(0 - sum)) : (long)sum;
        return true;
    }

    /// <summary>A number as C reads it: decimal, hexadecimal, or infinity; not what is too large, and no number that is none.</summary>
    public static bool TryFloat(ReadOnlySpan<byte> text, out double value)
    {
        value = 0;
        if (text.Length is 0 or > MostDigits || char.IsWhiteSpace((char)text[0]) || char.IsWhiteSpace((char)text[^1])) { return false; }
        bool isNegative = text[0] == (byte)'-';
        ReadOnlySpan<byte> size = text[0] is (byte)'-' or (byte)'+' ? text[1..] : text;
        if (Ascii.EqualsIgnoreCase(size, "inf"u8) || Ascii.EqualsIgnoreCase(size, "infinity"u8))
        {
            value = isNegative ? double.NegativeInfinity : double.PositiveInfinity;
            return true;
        }

        if (size.Length > 2 && size[0] == (byte)'0' && (size[1] | 0x20) == 'x') { return TryHexadecimal(size[2..], isNegative, out value); }
        if (size.Length == 0 || !(char.IsAsciiDigit((char)size[0]) || size[0] == (byte)'.')) { return false; }
        const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        return double.TryParse(text, Style, CultureInfo.InvariantCulture, out value) && double.IsFinite(value);
    }

    /// <summary>Writes a number with the fewest digits that read back as the same.</summary>
    /// <returns>How many bytes.</returns>
    public static int Write(double value, Span<byte> to)
    {
        if (double.IsNaN(value)) { return Copy("nan"u8, to); }
        if (double.IsInfinity(value)) { return Copy(value > 0 ? "inf"u8 : "-inf"u8, to); }
        if (value == 0) { return Copy(double.IsNegative(value) ? "-0"u8 : "0"u8, to); }

        // .NET finds the digits; where the point stands is C's choice (%g): an exponent below -4 or above 16 is written.
        Span<byte> text = stackalloc byte[32];
        value.TryFormat(text, out int length, "R", CultureInfo.InvariantCulture);
        Span<byte> digits = stackalloc byte[20];
        int count = DigitsOf(text[..length], digits, out int exponent);
        return Layout(value < 0, digits[..count], exponent, to);
    }

    /// <summary>The sum of a number's text and an increment, as INCRBYFLOAT writes it: up to 17 decimals, no exponent. Empty if it is no finite number.</summary>
    /// <remarks>Redis adds in 80 bits, which .NET has not: decimal arithmetic gives the same digits in its range, and 64 bits are left for what lies beyond.</remarks>
    public static string Add(ReadOnlySpan<byte> number, ReadOnlySpan<byte> increment)
    {
        const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        if (decimal.TryParse(number, Style, CultureInfo.InvariantCulture, out decimal left) && Math.Abs(left) < 1e17m &&
            decimal.TryParse(increment, Style, CultureInfo.InvariantCulture, out decimal right) && Math.Abs(right) < 1e17m)
        {
            return Trimmed(Math.Round(left + right, MostDecimals, MidpointRounding.ToEven).ToString("F17", CultureInfo.InvariantCulture));
        }

        bool isNumber = TryFloat(number, out double first) & TryFloat(increment, out double second);
        double sum = first + second;
        return isNumber && double.IsFinite(sum) ? Trimmed(sum.ToString("F17", CultureInfo.InvariantCulture)) : "";
    }

    private static string Trimmed(string text)
    {
        string trimmed = text.Contains('.', StringComparison.Ordinal) ? text.TrimEnd('0').TrimEnd('.') : text;
        return trimmed == "-0" ? "0" : trimmed;
    }

    private static bool TryHexadecimal(ReadOnlySpan<byte> digits, bool isNegative, out double value)
    {
        value = 0;
        foreach (byte digit in digits)
        {
            if (!char.IsAsciiHexDigit((char)digit)) { return false; }
            value = (value * 16) + (digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
        }

        if (isNegative) { value = -value; }
        return double.IsFinite(value);
    }

    // Of a text like -1.25E-07 or 0.00125: its digits without sign, point and outer zeros; and the power of ten of the first.
    private static int DigitsOf(ReadOnlySpan<byte> text, Span<byte> digits, out int exponent)
    {
        int mark = text.IndexOf((byte)'E');
        ReadOnlySpan<byte> size = (mark < 0 ? text : text[..mark]).TrimStart((byte)'-');
        exponent = mark < 0 ? 0 : int.Parse(text[(mark + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        int point = size.IndexOf((byte)'.');
        int whole = point < 0 ? size.Length : point;
        int first = size.IndexOfAnyExcept((byte)'0', (byte)'.');
        exponent += first < whole ? whole - 1 - first : whole - first;
        int count = 0;
        foreach (byte b in size[first..])
        {
            if (b != '.') { digits[count++] = b; }
        }

        while (count > 1 && digits[count - 1] == '0') { count--; }
        return count;
    }

    private static int Layout(bool isNegative, ReadOnlySpan<byte> digits, int exponent, Span<byte> to)
    {
        int length = 0;
        if (isNegative) { to[length++] = (byte)'-'; }
        if (exponent is < -4 or > 16)
        {
            to[length++] = digits[0];
            if (digits.Length > 1) { to[length++] = (byte)'.'; }
            length += Copy(digits[1..], to[length..]);
            length += Copy(exponent < 0 ? "e-"u8 : "e+"u8, to[length..]);
            Math.Abs(exponent).TryFormat(to[length..], out int written, "00", CultureInfo.InvariantCulture);
            return length + written;
        }

        if (exponent < 0)
        {
            length += Copy("0."u8, to[length..]);
            for (int i = -1; i > exponent; i--) { to[length++] = (byte)'0'; }
            return length + Copy(digits, to[length..]);
        }

        for (int i = 0; i <= exponent; i++) { to[length++] = i < digits.Length ? digits[i] : (byte)'0'; }
        if (digits.Length <= exponent + 1) { return length; }
        to[length++] = (byte)'.';
        return length + Copy(digits[(exponent + 1)..], to[length..]);
    }

    private static int Copy(ReadOnlySpan<byte> text, Span<byte> to)
    {
        text.CopyTo(to);
        return text.Length;
    }
}
