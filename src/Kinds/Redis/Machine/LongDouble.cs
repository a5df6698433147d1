using System.Globalization;
using System.Numerics;
using System.Text;
using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>
/// The 80-bit floating-point number of x86, in which Redis computes INCRBYFLOAT and HINCRBYFLOAT. Its value is
/// Significand * 2^Exponent. The arithmetic uses integers, so every processor gives the same digits.
/// </summary>
internal readonly record struct LongDouble(BigInteger Significand, int Exponent)
{
    private const int Precision = 64;
    private const int MinExponent = -16445;
    private const int MaxExponent = 16384 - Precision;
    private const int MaxWrittenExponent = 25_000; // Beyond it, no text that is short enough is within the range.
    private const int Decimals = 17;

    private static readonly BigInteger DecimalScale = BigInteger.Pow(10, Decimals);

    /// <summary>False for infinity.</summary>
    public bool IsFinite => Exponent <= MaxExponent;

    /// <summary>Reads a whole text. It refuses NaN, white space and numbers that are out of range.</summary>
    /// <param name="text">A decimal or hexadecimal number, or infinity.</param>
    /// <param name="data">Is charged for the work, which grows with the length and the exponent.</param>
    /// <param name="value">The nearest number.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, Dataset data, out LongDouble value)
    {
        value = new LongDouble(BigInteger.One, int.MaxValue);
        if (!FloatText.IsBare(text)) { return false; }
        if (!NumberText.TryRead(text, out double near) || double.IsNaN(near)) { return false; }
        if (FloatText.IsInfinity(text)) { return true; }

        string number = Encoding.ASCII.GetString(text.TrimStart("+-"u8)).ToUpperInvariant();
        bool isHex = number.StartsWith("0X", StringComparison.Ordinal);
        string[] parts = isHex ? number[2..].Split('P') : number.Split('E');
        int point = parts[0].IndexOf('.', StringComparison.Ordinal);
        int places = point < 0 ? 0 : parts[0].Length - point - 1;
        BigInteger digits = BigInteger.Parse(
            "0" + (point < 0 ? parts[0] : parts[0].Remove(point, 1)),
            isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None,
            CultureInfo.InvariantCulture);
        double written = parts.Length > 1 ? double.Parse(parts[1], CultureInfo.InvariantCulture) : 0;
        int exponent = (int)Math.Clamp(written, -MaxWrittenExponent, MaxWrittenExponent);
        data.Cost += 64L * (text.Length + Math.Abs(exponent));

        digits = text[0] == '-' ? -digits : digits;
        value = isHex ? Round(digits, 1, exponent - (4 * places)) : FromDecimal(digits, exponent - places);
        return value.IsFinite && value.Significand.IsZero == digits.IsZero;
    }

    /// <summary>The number that is nearest to digits * 10^scale.</summary>
    public static LongDouble FromDecimal(BigInteger digits, int scale) => scale >= 0
        ? Round(digits * BigInteger.Pow(5, scale), 1, scale)
        : Round(digits, BigInteger.Pow(5, -scale), scale);

    /// <summary>Returns the sum with up to 17 decimals and no exponent, or an empty text if it is not finite.</summary>
    public static string Add(LongDouble left, LongDouble right)
    {
        if (!left.IsFinite || !right.IsFinite) { return ""; }
        int low = Math.Min(left.Exponent, right.Exponent);
        LongDouble sum = Round(
            (left.Significand << (left.Exponent - low)) + (right.Significand << (right.Exponent - low)), 1, low);
        if (!sum.IsFinite) { return ""; }

        BigInteger scaled = Divide(BigInteger.Abs(sum.Significand) * DecimalScale, 1, sum.Exponent);
        string digits = scaled.ToString(CultureInfo.InvariantCulture).PadLeft(Decimals + 1, '0');
        string sign = sum.Significand.Sign < 0 && !scaled.IsZero ? "-" : "";
        return $"{sign}{digits[..^Decimals]}.{digits[^Decimals..]}".TrimEnd('0').TrimEnd('.');
    }

    // Rounds numerator / denominator * 2^exponent to a significand of 64 bits.
    private static LongDouble Round(BigInteger numerator, BigInteger denominator, int exponent)
    {
        if (numerator.IsZero) { return default; }
        BigInteger size = BigInteger.Abs(numerator);
        int excess = (int)(size.GetBitLength() - denominator.GetBitLength()) - Precision;
        for (int target = Math.Max(exponent + excess, MinExponent); ; target++)
        {
            BigInteger rounded = Divide(size, denominator, exponent - target);
            if (rounded.GetBitLength() <= Precision) { return new LongDouble(rounded * numerator.Sign, target); }
        }
    }

    // Rounds numerator / denominator * 2^shift to an integer, and a tie to the even one.
    private static BigInteger Divide(BigInteger numerator, BigInteger denominator, int shift)
    {
        denominator <<= Math.Max(0, -shift);
        (BigInteger quotient, BigInteger rest) = BigInteger.DivRem(numerator << Math.Max(0, shift), denominator);
        int side = (rest << 1).CompareTo(denominator);
        return side > 0 || (side == 0 && !quotient.IsEven) ? quotient + 1 : quotient;
    }
}
