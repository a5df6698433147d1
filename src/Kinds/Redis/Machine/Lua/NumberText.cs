using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary>Numbers to text and back as C's <c>printf</c> and <c>strtod</c> do, rounded rightly and the same with every version of .NET.</summary>
public static class NumberText
{
    /// <summary>No number is written longer by <see cref="Write"/>.</summary>
    public const int MaxBytes = 32;

    // 10^k = Tens[k - LeastTen] * 2^(floor(k log2 10) - 127), cut to 128 bits.
    private const int LeastTen = -330;
    private const int GreatestTen = 345;
    private static readonly UInt128[] Tens = MakeTens();

    /// <summary>What <c>tostring</c> and <c>..</c> give: <c>%.14g</c>.</summary>
    public static byte[] Of(double number)
    {
        Span<byte> text = stackalloc byte[MaxBytes];
        return text[..Write(text, number, 14)].ToArray();
    }

    /// <summary>Writes as <c>%.Ng</c>: without trailing zeros, with an exponent below 1e-4 and from 10^N on.</summary>
    /// <param name="text">At least <see cref="MaxBytes"/>.</param>
    /// <param name="number">Any; each that is none is <c>-nan</c>, as what a division makes of 0/0 on the x86 is.</param>
    /// <param name="precision">N: 1 to 17.</param>
    /// <returns>How many bytes were written.</returns>
    public static int Write(Span<byte> text, double number, int precision)
    {
        if (Math.Abs(number) < 1e14 && precision >= 14 && number == Math.Truncate(number))
        {
            bool isNegativeZero = number == 0 && double.IsNegative(number);
            if (isNegativeZero) { text[0] = (byte)'-'; }
            Utf8Formatter.TryFormat((long)number, isNegativeZero ? text[1..] : text, out int written);
            return isNegativeZero ? 2 : written;
        }

        int length = 0;
        if (double.IsNegative(number) || double.IsNaN(number)) { text[length++] = (byte)'-'; }
        if (!double.IsFinite(number))
        {
            (double.IsNaN(number) ? "nan"u8 : "inf"u8).CopyTo(text[length..]);
            return length + 3;
        }

        Span<byte> digits = stackalloc byte[precision];
        int exponent = Digits(Math.Abs(number), digits);
        int count = digits.LastIndexOfAnyExcept((byte)'0') + 1;
        digits = digits[..Math.Max(count, 1)];
        if (exponent < -4 || exponent >= precision)
        {
            text[length++] = digits[0];
            if (digits.Length > 1)
            {
                text[length++] = (byte)'.';
                digits[1..].CopyTo(text[length..]);
                length += digits.Length - 1;
            }

            return length + WriteExponent(text[length..], exponent);
        }

        int whole = Math.Max(exponent + 1, 0);
        if (whole == 0)
        {
            text.Slice(length, 1 - exponent).Fill((byte)'0');
            text[length + 1] = (byte)'.';
            length += 1 - exponent;
        }

        for (int i = 0; i < Math.Max(whole, digits.Length); i++)
        {
            if (i == whole && whole > 0) { text[length++] = (byte)'.'; }
            text[length++] = i < digits.Length ? digits[i] : (byte)'0';
        }

        return length;
    }

    /// <summary>Reads what <c>tonumber</c> and arithmetic take for a number: decimal or hexadecimal, <c>inf</c> and <c>nan</c>, with white space around.</summary>
    public static bool TryRead(ReadOnlySpan<byte> text, out double number)
    {
        int end = text.IndexOf((byte)0); // As C sees it.
        if (end >= 0) { text = text[..end]; }
        text = text.Trim(" \t\n\v\f\r"u8);
        number = 0;
        if (text.IsEmpty) { return false; }
        bool isNegative = text[0] == '-';
        ReadOnlySpan<byte> rest = text[0] is (byte)'-' or (byte)'+' ? text[1..] : text;
        if (rest.Length > 1 && rest[0] == '0' && rest[1] is (byte)'x' or (byte)'X') { return TryReadHexadecimal(rest[2..], isNegative, out number); }
        if (rest.IsEmpty || rest[0] is not ((>= (byte)'0' and <= (byte)'9') or (byte)'.')) { return TryReadWord(rest, isNegative, out number); }
        if (rest.Length < 16 && rest.IndexOfAnyExceptInRange((byte)'0', (byte)'9') < 0)
        {
            long whole = 0;
            foreach (byte digit in rest) { whole = (whole * 10) + digit - '0'; }
            number = isNegative ? -(double)whole : whole;
            return true;
        }

        return double.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out number);
    }

    /// <summary>The first significant digits of a number, the last one rounded (half to even).</summary>
    /// <param name="number">Finite, not negative.</param>
    /// <param name="digits">Takes as many as it has room for.</param>
    /// <returns>The exponent of ten of the first digit.</returns>
    internal static int Digits(double number, Span<byte> digits)
    {
        if (number == 0)
        {
            digits.Fill((byte)'0');
            return 0;
        }

        int exponent = (int)Math.Floor(Math.ILogB(number) * 0.30102999566398120); // Right, or one too low.
        if (!TryFill(number, exponent, digits)) { _ = TryFill(number, ++exponent, digits); }
        return exponent;
    }

    /// <summary>The number times a power of ten, rounded (half to even).</summary>
    internal static BigInteger Scale(double number, int power)
    {
        (ulong mantissa, int exponent) = Split(number);
        BigInteger numerator = mantissa;
        BigInteger denominator = BigInteger.One;
        if (power >= 0) { numerator *= BigInteger.Pow(10, power); } else { denominator = BigInteger.Pow(10, -power); }
        if (exponent >= 0) { numerator <<= exponent; } else { denominator <<= -exponent; }
        BigInteger quotient = BigInteger.DivRem(numerator, denominator, out BigInteger rest);
        int half = (rest << 1).CompareTo(denominator);
        return half > 0 || (half == 0 && !quotient.IsEven) ? quotient + 1 : quotient;
    }

    /// <summary>Writes <c>e+05</c>: a sign and two digits at least.</summary>
    internal static int WriteExponent(Span<byte> text, int exponent)
    {
        text[0] = (byte)'e';
        text[1] = exponent < 0 ? (byte)'-' : (byte)'+';
        Utf8Formatter.TryFormat(Math.Abs(exponent), text[2..], out int length, new System.Buffers.StandardFormat('D', 2));
        return length + 2;
    }

    // False: it has a digit more, perhaps by rounding.
    private static bool TryFill(double number, int exponent, Span<byte> digits)
    {
        int power = digits.Length - 1 - exponent;
        if (digits.Length > 17 || !TryScale(number, power, out ulong scaled))
        {
            string text = Scale(number, power).ToString(CultureInfo.InvariantCulture);
            return text.Length == digits.Length && Encoding.ASCII.GetBytes(text, digits) > 0;
        }

        for (int i = digits.Length - 1; i >= 0; i--)
        {
            digits[i] = (byte)('0' + (scaled % 10));
            scaled /= 10;
        }

        return scaled == 0;
    }

    private static (ulong Mantissa, int Exponent) Split(double number)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(number);
        int exponent = (int)(bits >> 52) & 0x7FF;
        ulong mantissa = bits & ((1UL << 52) - 1);
        return exponent == 0 ? (mantissa, -1074) : (mantissa | (1UL << 52), exponent - 1075);
    }

    // With 128 bits of the power of ten. False: so near to a half that only the whole power can tell.
    private static bool TryScale(double number, int power, out ulong scaled)
    {
        scaled = 0;
        if (power is < LeastTen or > GreatestTen) { return false; }
        (ulong mantissa, int exponent) = Split(number);
        int shift = BitOperations.LeadingZeroCount(mantissa);
        UInt128 ten = Tens[power - LeastTen];
        int fraction = 63 - TenExponent(power) + shift - exponent; // Bits of the product's upper 128 that are behind the point.
        if (fraction is < 64 or > 127) { return false; }
        unchecked
        {
            mantissa <<= shift;
            UInt128 low = (UInt128)mantissa * (ulong)ten;
            UInt128 high = ((UInt128)mantissa * (ulong)(ten >> 64)) + (low >> 64);
            UInt128 half = UInt128.One << (fraction - 1);
            UInt128 rest = high & ((half << 1) - 1);
            scaled = (ulong)(high >> fraction);
            bool isExact = power is >= 0 and <= 55; // 5^55 has 128 bits.
            if (!isExact && rest <= half && rest + 2 > half) { return false; }
            if (rest > half || (rest == half && ((ulong)low != 0 || (scaled & 1) != 0))) { scaled++; }
            return true;
        }
    }

    private static int TenExponent(int power) => (int)Math.Floor(power * 3.3219280948873623);

    private static UInt128[] MakeTens()
    {
        var tens = new UInt128[GreatestTen - LeastTen + 1];
        for (int power = LeastTen; power <= GreatestTen; power++)
        {
            int shift = 127 - TenExponent(power);
            BigInteger ten = BigInteger.Pow(10, Math.Abs(power));
            BigInteger scaled = power < 0 ? (BigInteger.One << shift) / ten : shift >= 0 ? ten << shift : ten >> -shift;
            tens[power - LeastTen] = (UInt128)scaled;
        }

        return tens;
    }

    private static bool TryReadWord(ReadOnlySpan<byte> word, bool isNegative, out double number)
    {
        number = isNegative ? double.NegativeInfinity : double.PositiveInfinity;
        if (Ascii.EqualsIgnoreCase(word, "inf"u8) || Ascii.EqualsIgnoreCase(word, "infinity"u8)) { return true; }
        number = double.NaN;
        return Ascii.EqualsIgnoreCase(word, "nan"u8);
    }

    // With a fraction and a binary exponent if they are there, as in C99.
    private static bool TryReadHexadecimal(ReadOnlySpan<byte> text, bool isNegative, out double number)
    {
        number = 0;
        BigInteger mantissa = BigInteger.Zero;
        int exponent = 0;
        int digits = 0;
        bool isFraction = false;
        int i = 0;
        for (; i < text.Length; i++)
        {
            int digit = text[i] switch
            {
                >= (byte)'0' and <= (byte)'9' => text[i] - '0',
                >= (byte)'a' and <= (byte)'f' => text[i] - 'a' + 10,
                >= (byte)'A' and <= (byte)'F' => text[i] - 'A' + 10,
                (byte)'.' when !isFraction => 16,
                _ => -1,
            };
            if (digit < 0) { break; }
            if (digit == 16)
            {
                isFraction = true;
                continue;
            }

            digits++;
            if (mantissa.GetBitLength() < 128) { mantissa = (mantissa << 4) | digit; } else { exponent += 4; mantissa |= digit == 0 ? 0 : 1; }
            if (isFraction) { exponent -= 4; }
        }

        if (digits == 0) { return false; }
        if (i < text.Length)
        {
            if (text[i] is not ((byte)'p' or (byte)'P') || !Utf8Parser.TryParse(text[(i + 1)..], out int power, out int used) || used != text.Length - i - 1) { return false; }
            exponent += Math.Clamp(power, -100_000, 100_000);
        }

        number = ToDouble(mantissa, exponent);
        if (isNegative) { number = -number; }
        return true;
    }

    // The mantissa times a power of two, rounded (half to even) once.
    private static double ToDouble(BigInteger mantissa, int exponent)
    {
        if (mantissa.IsZero) { return 0; }
        int extra = Math.Max((int)mantissa.GetBitLength() - 53, -1074 - exponent);
        if (extra > 0)
        {
            BigInteger rest = mantissa & ((BigInteger.One << extra) - 1);
            BigInteger half = BigInteger.One << (extra - 1);
            mantissa >>= extra;
            exponent += extra;
            if (rest > half || (rest == half && !mantissa.IsEven)) { mantissa++; }
        }

        return Math.ScaleB((double)(ulong)mantissa, exponent);
    }
}
