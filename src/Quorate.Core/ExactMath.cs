using System.Numerics;

namespace Quorate.Core;

/// <summary>
/// Math functions that return the same bits on every platform and .NET version, because replicated state depends on
/// their results.
/// </summary>
/// <remarks>
/// <see cref="Math"/> calls the C library, whose results differ between platforms in the last bit. This class uses only
/// the operations that IEEE 754 defines exactly: addition, multiplication, division and square root. It computes mostly
/// in double-double arithmetic (about 100 bits) and rounds once. The result is almost always correctly rounded; in very
/// rare cases it is off by one unit in the last place.
///
/// See Dekker, "A floating-point technique for extending the available precision" (1971), and Payne and Hanek, "Radian
/// reduction for trigonometric functions" (1983).
/// </remarks>
public static class ExactMath
{
    private const int ConstantBits = 1408;
    private const int TableSteps = 16; // The tables have one entry per multiple of 1/16.

    // Pi times 2^ConstantBits, computed by Machin's formula.
    private static readonly BigInteger PiBits =
        (16 * InverseTangentOfReciprocal(5, -1)) - (4 * InverseTangentOfReciprocal(239, -1));
    private static readonly ulong[] TwoOverPi = MakeTwoOverPi();
    private static readonly DoubleDouble Pi = ToDoubleDouble(PiBits);
    private static readonly DoubleDouble HalfPi = new(Pi.High / 2, Pi.Low / 2);
    private static readonly DoubleDouble Ln2 = ToDoubleDouble(2 * InverseTangentOfReciprocal(3, 1));
    private static readonly DoubleDouble[] ExpTerms = MakeCoefficients(9, static k => (k + 1, 1));
    private static readonly DoubleDouble[] SinTerms = MakeCoefficients(14, static k => (2 * k * ((2 * k) + 1), -1));
    private static readonly DoubleDouble[] CosTerms = MakeCoefficients(15, static k => ((2 * k) - 1) * 2 * k is var divisor ? (divisor, -1) : default);
    private static readonly DoubleDouble[] AtanTerms = [.. Enumerable.Range(0, 12).Select(static k => new DoubleDouble(k % 2 == 0 ? 1 : -1) / new DoubleDouble((2 * k) + 1))];
    private static readonly DoubleDouble[] LogTerms = [.. Enumerable.Range(0, 12).Select(static k => new DoubleDouble(2) / new DoubleDouble((2 * k) + 1))];
    private static readonly DoubleDouble[] Atans = MakeAtans();
    private static readonly DoubleDouble[] Logs = MakeLogs();
    private static readonly DoubleDouble InverseLn10 = new DoubleDouble(1) / LogOf(10);

    /// <summary>e to the power of x.</summary>
    public static double Exp(double x) => double.IsNaN(x) ? x : x > 710 ? double.PositiveInfinity : x < -746 ? 0 : RoundedExp(new DoubleDouble(x));

    /// <summary>The natural logarithm.</summary>
    public static double Log(double x) => x > 0 && double.IsFinite(x) ? LogOf(x).Sum : x == 0 ? double.NegativeInfinity : x > 0 ? x : double.NaN;

    /// <summary>The logarithm to the base 10.</summary>
    public static double Log10(double x) => x > 0 && double.IsFinite(x) ? (LogOf(x) * InverseLn10).Sum : Log(x);

    /// <summary>x to the power of y, with the same results as C for infinities and zeros.</summary>
    public static double Pow(double x, double y)
    {
        if (y == 0 || x == 1) { return 1; }
        if (double.IsNaN(x) || double.IsNaN(y)) { return double.NaN; }
        if (y == 1) { return x; }
        if (y == 2) { return x * x; }
        bool isInteger = y == Math.Floor(y);
        bool isOdd = isInteger && Math.Abs(y) < 9007199254740992 && ((long)y & 1) != 0;
        double size = Math.Abs(x);
        double power;
        if (double.IsInfinity(y)) { power = size == 1 ? 1 : size > 1 == y > 0 ? double.PositiveInfinity : 0; }
        else if (size == 0 || double.IsInfinity(size)) { power = size == 0 == y > 0 ? 0 : double.PositiveInfinity; }
        else if (x < 0 && !isInteger) { return double.NaN; }
        else
        {
            DoubleDouble exponent = LogOf(size);
            double estimate = exponent.High * y;
            power = estimate == 0 ? 1 : estimate > 710 ? double.PositiveInfinity : estimate < -746 ? 0 : RoundedExp(exponent * new DoubleDouble(y));
        }

        return isOdd && double.IsNegative(x) ? -power : power;
    }

    /// <summary>The sine of an angle in radians.</summary>
    public static double Sin(double x)
    {
        if (Math.Abs(x) < 1e-8 || !double.IsFinite(x)) { return x - (double.IsFinite(x) ? 0 : x); }
        int quadrant = Reduce(x, out DoubleDouble remainder);
        double sine = (quadrant & 1) == 0 ? SinOf(remainder).Sum : CosOf(remainder).Sum;
        return quadrant < 2 ? sine : -sine;
    }

    /// <summary>The cosine of an angle in radians.</summary>
    public static double Cos(double x)
    {
        if (!double.IsFinite(x)) { return double.NaN; }
        int quadrant = Reduce(x, out DoubleDouble remainder);
        double cosine = (quadrant & 1) == 0 ? CosOf(remainder).Sum : SinOf(remainder).Sum;
        return quadrant is 0 or 3 ? cosine : -cosine;
    }

    /// <summary>The tangent of an angle in radians.</summary>
    public static double Tan(double x)
    {
        if (Math.Abs(x) < 1e-8 || !double.IsFinite(x)) { return x - (double.IsFinite(x) ? 0 : x); }
        int quadrant = Reduce(x, out DoubleDouble remainder);
        return (quadrant & 1) == 0
            ? (SinOf(remainder) / CosOf(remainder)).Sum
            : -(CosOf(remainder) / SinOf(remainder)).Sum;
    }

    /// <summary>The arcsine, from -pi/2 to pi/2.</summary>
    public static double Asin(double x)
    {
        if (!(Math.Abs(x) < 1)) { return Math.Abs(x) == 1 ? Math.CopySign(HalfPi.High, x) : double.NaN; }
        return Math.Abs(x) < 1e-8
            ? x
            : Math.CopySign(AtanOf(new DoubleDouble(Math.Abs(x)) / SqrtOneMinusSquare(x)).Sum, x);
    }

    /// <summary>The arccosine, from 0 to pi.</summary>
    public static double Acos(double x)
    {
        if (!(Math.Abs(x) < 1)) { return x == 1 ? 0 : x == -1 ? Pi.High : double.NaN; }
        if (Math.Abs(x) < 1e-17) { return HalfPi.High; }
        DoubleDouble angle = AtanOf(SqrtOneMinusSquare(x) / new DoubleDouble(Math.Abs(x)));
        return x > 0 ? angle.Sum : (Pi - angle).Sum;
    }

    /// <summary>The arctangent, from -pi/2 to pi/2.</summary>
    public static double Atan(double x)
    {
        double size = Math.Abs(x);
        return double.IsNaN(x) || size < 1e-8 ? x : Math.CopySign(size > 1e17 ? HalfPi.High : AtanOf(new DoubleDouble(size)).Sum, x);
    }

    /// <summary>The angle from -pi to pi of the point (x, y).</summary>
    public static double Atan2(double y, double x)
    {
        if (double.IsNaN(x) || double.IsNaN(y)) { return double.NaN; }
        (double height, double width) = (Math.Abs(y), Math.Abs(x));
        if (double.IsInfinity(height) && double.IsInfinity(width)) { (height, width) = (1, 1); }
        bool isLeft = double.IsNegative(x);
        if (height == 0 || double.IsInfinity(width)) { return Math.CopySign(isLeft ? Pi.High : 0, y); }
        if (width == 0 || double.IsInfinity(height)) { return Math.CopySign(HalfPi.High, y); }
        int scale = Math.ILogB(width);
        int difference = Math.ILogB(height) - scale;
        if (difference > 60) { return Math.CopySign(HalfPi.High, y); }
        if (difference < -60) { return Math.CopySign(isLeft ? Pi.High : height / width, y); }
        DoubleDouble angle =
            AtanOf(new DoubleDouble(Math.ScaleB(height, -scale)) / new DoubleDouble(Math.ScaleB(width, -scale)));
        return Math.CopySign((isLeft ? Pi - angle : angle).Sum, y);
    }

    /// <summary>The hyperbolic sine.</summary>
    public static double Sinh(double x)
    {
        double size = Math.Abs(x);
        if (double.IsNaN(x) || size < 1e-8) { return x; }
        return Math.CopySign(size > 711 ? double.PositiveInfinity : size > 40 ? RoundedExp(new DoubleDouble(size), -1) : ((ExpOf(size) - ExpOf(-size)) * new DoubleDouble(0.5)).Sum, x);
    }

    /// <summary>The hyperbolic cosine.</summary>
    public static double Cosh(double x)
    {
        double size = Math.Abs(x);
        return double.IsNaN(x) ? x : size > 711 ? double.PositiveInfinity : size > 40 ? RoundedExp(new DoubleDouble(size), -1) : ((ExpOf(size) + ExpOf(-size)) * new DoubleDouble(0.5)).Sum;
    }

    /// <summary>The hyperbolic tangent.</summary>
    public static double Tanh(double x)
    {
        double size = Math.Abs(x);
        return double.IsNaN(x) || size < 1e-8 ? x : Math.CopySign(size > 40 ? 1 : ((ExpOf(size) - ExpOf(-size)) / (ExpOf(size) + ExpOf(-size))).Sum, x);
    }

    /// <summary>The exact remainder of x / y, with the sign of x.</summary>
    public static double Fmod(double x, double y)
    {
        (double dividend, double divisor) = (Math.Abs(x), Math.Abs(y));
        if (!double.IsFinite(x) || double.IsNaN(y) || divisor == 0) { return double.NaN; }
        if (dividend < divisor) { return x; }
        (ulong remainder, int exponent) = Split(dividend);
        (ulong mantissa, int divisorExponent) = Split(divisor);
        remainder %= mantissa;

        // The remainder has at most 53 bits, so it can be shifted by 11 bits at a time without overflowing a ulong.
        for (int left = exponent - divisorExponent; left > 0 && remainder != 0; left -= 11) { remainder = (remainder << Math.Min(left, 11)) % mantissa; }
        return Math.CopySign(Math.ScaleB((double)remainder, divisorExponent), x);
    }

    private static (ulong Mantissa, int Exponent) Split(double number)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(number);
        int exponent = (int)(bits >> 52);
        ulong mantissa = bits & ((1UL << 52) - 1);
        return exponent == 0 ? (mantissa, -1074) : (mantissa | (1UL << 52), exponent - 1075);
    }

    // ---- Double-double algorithms

    // Uses e^x = 2^k e^r. Returns e^r, and sets power to k. The method computes e^(r/256) and squares it eight times.
    // Intermediate values are stored minus 1, so that small terms keep their precision.
    private static DoubleDouble ExpOf(DoubleDouble x, out int power)
    {
        power = (int)Math.Round(x.High / Ln2.High);
        DoubleDouble remainder = x - (Ln2 * new DoubleDouble(power));
        remainder = new DoubleDouble(remainder.High / 256, remainder.Low / 256);
        DoubleDouble result = remainder * Sum(ExpTerms, remainder, precise: 5);
        for (int i = 0; i < 8; i++) { result = result + result + (result * result); }
        return result + new DoubleDouble(1);
    }

    private static DoubleDouble ExpOf(double x)
    {
        DoubleDouble result = ExpOf(new DoubleDouble(x), out int power);
        return new DoubleDouble(Math.ScaleB(result.High, power), Math.ScaleB(result.Low, power));
    }

    private static double RoundedExp(DoubleDouble exponent, int power = 0) => Math.ScaleB(ExpOf(exponent, out int binaryExponent).Sum, binaryExponent + power);

    // x = 2^k m, and log m = log c + 2 atanh((m - c) / (m + c)), where c is the multiple of 1/16 nearest to m.
    private static DoubleDouble LogOf(double x)
    {
        int power = Math.ILogB(x);
        double mantissa = Math.ScaleB(x, -power);
        if (mantissa > 1.4142135623730951)
        {
            mantissa /= 2;
            power++;
        }

        int tableIndex = (int)Math.Round(mantissa * TableSteps);
        double tablePoint = tableIndex / (double)TableSteps;
        DoubleDouble quotient =
            new DoubleDouble(mantissa - tablePoint) / (new DoubleDouble(mantissa) + new DoubleDouble(tablePoint));
        DoubleDouble result = quotient * Sum(LogTerms, quotient * quotient, precise: 6);
        if (tableIndex != TableSteps) { result += Logs[tableIndex]; }
        return power == 0 ? result : result + (Ln2 * new DoubleDouble(power));
    }

    // atan t = atan c + atan((t - c) / (1 + t c)), where c is the multiple of 1/16 nearest to t.
    private static DoubleDouble AtanOf(DoubleDouble tangent)
    {
        if (tangent.High > 1) { return HalfPi - AtanOf(new DoubleDouble(1) / tangent); }
        int tableIndex = (int)Math.Round(tangent.High * TableSteps);
        var tablePoint = new DoubleDouble(tableIndex / (double)TableSteps);
        DoubleDouble quotient = (tangent - tablePoint) / (new DoubleDouble(1) + (tangent * tablePoint));
        DoubleDouble result = quotient * Sum(AtanTerms, quotient * quotient, precise: 6);
        return tableIndex == 0 ? result : Atans[tableIndex] + result;
    }

    private static DoubleDouble SinOf(DoubleDouble angle) => angle * Sum(SinTerms, angle * angle, precise: 6);

    private static DoubleDouble CosOf(DoubleDouble angle) => Sum(CosTerms, angle * angle, precise: 7);

    // The square root of 1 - x^2.
    private static DoubleDouble SqrtOneMinusSquare(double x)
    {
        DoubleDouble square = (new DoubleDouble(1) - new DoubleDouble(x)) * (new DoubleDouble(1) + new DoubleDouble(x));
        var root = new DoubleDouble(Math.Sqrt(square.High));
        return root + ((square - (root * root)) / new DoubleDouble(2 * root.High));
    }

    // Reduces the angle by a multiple of pi/2 to [-pi/4, pi/4], and returns that multiple modulo 4.
    private static int Reduce(double angle, out DoubleDouble remainder)
    {
        remainder = new DoubleDouble(angle);
        if (Math.Abs(angle) <= 0.785) { return 0; }
        unchecked
        {
            // Multiply by the 256 relevant bits of 2/pi: higher bits only add multiples of 2 pi, and lower bits are
            // negligible. The product has two bits before the binary point.
            (ulong mantissa, int exponent) = Split(Math.Abs(angle));
            int first = exponent - 2 + 64; // The table begins with 64 zero bits.
            Span<ulong> product = stackalloc ulong[4];
            UInt128 carry = 0;
            for (int i = 3; i >= 0; i--)
            {
                int word = (first / 64) + i;
                int shift = first % 64;
                ulong bits = shift == 0 ? TwoOverPi[word] : (TwoOverPi[word] << shift) | (TwoOverPi[word + 1] >> (64 - shift));
                carry += (UInt128)mantissa * bits;
                product[i] = (ulong)carry;
                carry >>= 64;
            }

            int quadrant = (int)(product[0] >> 62);
            var high = new UInt128((product[0] << 2) | (product[1] >> 62), (product[1] << 2) | (product[2] >> 62));
            var low = new UInt128((product[2] << 2) | (product[3] >> 62), product[3] << 2);
            bool roundsUp = high >> 127 != 0; // True if the angle is nearer to the next multiple of pi/2.
            if (roundsUp)
            {
                quadrant++;
                high = low == 0 ? 0 - high : ~high;
                low = 0 - low;
            }

            int zeros = (int)UInt128.LeadingZeroCount(high);
            if (zeros > 0) { high = (high << zeros) | (low >> (128 - zeros)); }
            double upper = Math.ScaleB((double)(ulong)(high >> 75), -53 - zeros);
            double lower = Math.ScaleB((double)((ulong)(high >> 22) & ((1UL << 53) - 1)), -106 - zeros);
            remainder = DoubleDouble.FastTwoSum(upper, lower) * HalfPi;
            if (roundsUp != double.IsNegative(angle)) { remainder = new DoubleDouble(-remainder.High, -remainder.Low); }
            return (double.IsNegative(angle) ? -quadrant : quadrant) & 3;
        }
    }

    // Evaluates a polynomial by Horner's method. The terms at index `precise` and above are so small that they are
    // evaluated in plain double precision.
    private static DoubleDouble Sum(DoubleDouble[] terms, DoubleDouble x, int precise)
    {
        double small = terms[^1].High;
        for (int i = terms.Length - 2; i >= precise; i--) { small = (small * x.High) + terms[i].High; }
        var sum = new DoubleDouble(small);
        for (int i = precise - 1; i >= 0; i--) { sum = (sum * x) + terms[i]; }
        return sum;
    }

    // ---- Constants, computed once

    // Builds the coefficients of a series. Each coefficient is the previous coefficient divided by a signed integer.
    private static DoubleDouble[] MakeCoefficients(int count, Func<int, (int Divisor, int Sign)> next)
    {
        var terms = new DoubleDouble[count];
        terms[0] = new DoubleDouble(1);
        for (int i = 1; i < count; i++) { terms[i] = terms[i - 1] / new DoubleDouble(next(i).Divisor * next(i).Sign); }
        return terms;
    }

    private static DoubleDouble[] MakeAtans()
    {
        var atans = new DoubleDouble[TableSteps + 1];
        for (int i = 1; i < atans.Length; i++)
        {
            // The tangent of the difference between two adjacent table entries.
            DoubleDouble step =
                new DoubleDouble(TableSteps) / new DoubleDouble((TableSteps * TableSteps) + (i * (i - 1)));
            atans[i] = atans[i - 1] + (step * Sum(AtanTerms, step * step, AtanTerms.Length));
        }

        return atans;
    }

    private static DoubleDouble[] MakeLogs()
    {
        var logs = new DoubleDouble[(2 * TableSteps) + 1];
        for (int i = TableSteps + 1; i < logs.Length; i++) { logs[i] = logs[i - 1] + LogOfRatio(i, i - 1); }
        for (int i = TableSteps - 1; i >= TableSteps / 2; i--) { logs[i] = logs[i + 1] + LogOfRatio(i, i + 1); }
        return logs;
    }

    private static DoubleDouble LogOfRatio(int numerator, int denominator)
    {
        DoubleDouble quotient = new DoubleDouble(numerator - denominator) / new DoubleDouble(numerator + denominator);
        return quotient * Sum(LogTerms, quotient * quotient, LogTerms.Length);
    }

    // Returns atan(1/n) if sign is -1, or atanh(1/n) if sign is 1, multiplied by 2^ConstantBits.
    private static BigInteger InverseTangentOfReciprocal(int n, int sign)
    {
        BigInteger power = (BigInteger.One << (ConstantBits + 32)) / n;
        BigInteger sum = power;
        for (int i = 3; !power.IsZero; i += 2)
        {
            power /= n * n * sign;
            sum += power / i;
        }

        return sum >> 32;
    }

    private static ulong[] MakeTwoOverPi()
    {
        BigInteger bits = (BigInteger.One << ((2 * ConstantBits) + 1)) / PiBits;
        var words = new ulong[(ConstantBits / 64) + 1];
        for (int i = 1; i < words.Length; i++) { words[i] = (ulong)((bits >> (ConstantBits - (64 * i))) & ulong.MaxValue); }
        return words;
    }

    private static DoubleDouble ToDoubleDouble(BigInteger constant)
    {
        int shift = (int)constant.GetBitLength() - 53;
        var high = (ulong)(constant >> shift);
        var low = (ulong)((constant >> (shift - 53)) & ((1UL << 53) - 1));
        return DoubleDouble.FastTwoSum(Math.ScaleB((double)high, shift - ConstantBits), Math.ScaleB((double)low, shift - 53 - ConstantBits));
    }

    /// <summary>
    /// A double-double number: the sum of High and Low, where Low is smaller than one unit in the last place of High.
    /// </summary>
    private readonly struct DoubleDouble(double high, double low = 0)
    {
        public readonly double High = high;
        public readonly double Low = low;

        public double Sum => High + Low;

        /// <summary>
        /// Returns the exact sum of two numbers. The magnitude of <paramref name="larger"/> must be at least that of
        /// <paramref name="smaller"/>.
        /// </summary>
        public static DoubleDouble FastTwoSum(double larger, double smaller)
        {
            double sum = larger + smaller;
            return new(sum, smaller - (sum - larger));
        }

        public static DoubleDouble operator +(DoubleDouble a, DoubleDouble b)
        {
            DoubleDouble high = TwoSum(a.High, b.High);
            DoubleDouble low = TwoSum(a.Low, b.Low);
            DoubleDouble sum = FastTwoSum(high.High, high.Low + low.High);
            return FastTwoSum(sum.High, sum.Low + low.Low);
        }

        public static DoubleDouble operator -(DoubleDouble a, DoubleDouble b) => a + new DoubleDouble(-b.High, -b.Low);

        public static DoubleDouble operator *(DoubleDouble a, DoubleDouble b)
        {
            double product = a.High * b.High;
            (double a1, double a2) = SplitHalves(a.High);
            (double b1, double b2) = SplitHalves(b.High);
            double error = ((a1 * b1) - product) + (a1 * b2) + (a2 * b1) + (a2 * b2);
            return FastTwoSum(product, error + ((a.High * b.Low) + (a.Low * b.High)));
        }

        public static DoubleDouble operator /(DoubleDouble a, DoubleDouble b)
        {
            double first = a.High / b.High;
            DoubleDouble remainder = a - (b * new DoubleDouble(first));
            double second = remainder.High / b.High;
            remainder -= b * new DoubleDouble(second);
            DoubleDouble quotient = FastTwoSum(first, second);
            return quotient + new DoubleDouble(remainder.High / b.High);
        }

        private static DoubleDouble TwoSum(double a, double b)
        {
            double sum = a + b;
            double part = sum - a;
            return new(sum, (a - (sum - part)) + (b - part));
        }

        // Splits a double into two halves of 26 bits, whose products are exact.
        private static (double, double) SplitHalves(double number)
        {
            double shifted = number * 134217729;
            double high = shifted - (shifted - number);
            return (high, number - high);
        }
    }
}
