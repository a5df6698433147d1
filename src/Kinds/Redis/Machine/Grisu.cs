using System.Numerics;

namespace Quorate.Redis.Machine;

/// <summary>
/// Finds the decimal digits of a double with Grisu2 (Florian Loitsch, "Printing Floating-Point Numbers Quickly and
/// Accurately with Integers", 2010). They always read back as the same double, but for about one double in a thousand
/// they are not the shortest, which .NET would print. Redis uses Grisu2, and scripts store its digits.
/// </summary>
internal static class Grisu
{
    private const int FirstPower = -348;
    private const int PowerStep = 8;
    private const int PowerCount = 87;
    private const ulong HiddenBit = 1UL << 52;

    private static readonly (ulong Significand, int Exponent)[] Powers =
        [.. Enumerable.Range(0, PowerCount).Select(static i => PowerOfTen(FirstPower + (i * PowerStep)))];

    /// <summary>Returns a positive, finite double as Significand * 10^Scale.</summary>
    public static (ulong Significand, int Scale) Digits(double value)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(value);
        int biased = (int)(bits >> 52);
        ulong significand = (bits & (HiddenBit - 1)) | (biased > 0 ? HiddenBit : 0);
        int shift = BitOperations.LeadingZeroCount(significand);
        int exponent = Math.Max(biased, 1) - 1075 - shift;

        // The boundaries lie halfway to the neighbouring doubles.
        ulong middle = significand << shift;
        ulong upper = middle + (1UL << (shift - 1));
        ulong lower = middle - (1UL << (shift - (significand == HiddenBit ? 2 : 1)));

        // A power of ten brings the binary exponent into the range from -60 to -32.
        int index = ((int)(-(exponent + PowerCount) * 0.30102999566398114) - FirstPower) / PowerStep;
        while (exponent + Powers[index].Exponent + 64 < -60) { index++; }
        while (exponent + Powers[index].Exponent + 64 > -32) { index--; }
        (ulong power, int powerExponent) = Powers[index];
        upper = Multiply(upper, power) - 1;
        (ulong digits, int scale) = Generate(
            upper, upper - Multiply(middle, power), upper - Multiply(lower, power) - 1, -exponent - powerExponent - 64);
        return (digits, scale - FirstPower - (index * PowerStep));
    }

    // Cuts digits off the upper boundary, a fixed-point number, until the rest is within the width of the interval.
    private static (ulong Digits, int Scale) Generate(ulong upper, ulong toValue, ulong width, int point)
    {
        ulong whole = upper >> point;
        ulong fraction = upper & ((1UL << point) - 1);
        for ((ulong unit, int place) = (1_000_000_000, 9); place >= 0; unit /= 10, place--)
        {
            ulong rest = ((whole % unit) << point) + fraction;
            if (rest <= width) { return (Approach(whole / unit, rest, unit << point, toValue, width), place); }
        }

        int scale = 0;
        do
        {
            (fraction, width, toValue) = unchecked((fraction * 10, width * 10, toValue * 10));
            whole = (whole * 10) + (fraction >> point);
            fraction &= (1UL << point) - 1;
            scale--;
        }
        while (fraction >= width);
        return (Approach(whole, fraction, 1UL << point, toValue, width), scale);
    }

    // Lowers the last digit while that stays within the interval and comes closer to the value.
    private static ulong Approach(ulong digits, UInt128 rest, ulong unit, ulong toValue, ulong width)
    {
        for (; rest + unit <= width && (2 * rest) + unit < 2 * (UInt128)toValue; rest += unit) { digits--; }
        return digits;
    }

    private static ulong Multiply(ulong left, ulong right) => Math.BigMul(left, right, out ulong low) + (low >> 63);

    private static (ulong Significand, int Exponent) PowerOfTen(int power)
    {
        LongDouble rounded = LongDouble.FromDecimal(BigInteger.One, power);
        return ((ulong)rounded.Significand, rounded.Exponent);
    }
}
