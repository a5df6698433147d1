using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Mathematics that replicas agree on: at most one double away from the platform's, and the same bits for ever.</summary>
public sealed class ExactMathTests
{
    private static readonly (string Name, Func<double, double> Own, Func<double, double> Platform, double From, double To)[] Functions =
    [
        ("exp", ExactMath.Exp, Math.Exp, -700, 700), ("log", ExactMath.Log, Math.Log, 1e-300, 10), ("log of many", ExactMath.Log, Math.Log, 0.9, 1.1),
        ("log10", ExactMath.Log10, Math.Log10, 0, 1e6), ("sin", ExactMath.Sin, Math.Sin, -10, 10), ("sin of great angles", ExactMath.Sin, Math.Sin, -1e18, 1e18),
        ("cos", ExactMath.Cos, Math.Cos, -10, 10), ("cos of great angles", ExactMath.Cos, Math.Cos, -1e300, 1e300), ("tan", ExactMath.Tan, Math.Tan, -10, 10),
        ("asin", ExactMath.Asin, Math.Asin, -1, 1), ("acos", ExactMath.Acos, Math.Acos, -1, 1), ("atan", ExactMath.Atan, Math.Atan, -20, 20),
        ("sinh", ExactMath.Sinh, Math.Sinh, -50, 50), ("cosh", ExactMath.Cosh, Math.Cosh, -50, 50), ("tanh", ExactMath.Tanh, Math.Tanh, -5, 5),
        ("pow 1.5", static x => ExactMath.Pow(x, 1.5), static x => Math.Pow(x, 1.5), 0, 1e9), ("pow -7", static x => ExactMath.Pow(x, -7), static x => Math.Pow(x, -7), -3, 3),
        ("2 to the power", static x => ExactMath.Pow(2, x), static x => Math.Pow(2, x), -1070, 1020),
        ("atan2", static x => ExactMath.Atan2(x, -2), static x => Math.Atan2(x, -2), -9, 9), ("fmod", static x => ExactMath.Fmod(x, 0.7), static x => x % 0.7, -1e20, 1e20),
    ];

    // glibc errs by less than one unit in the last place too (two for the hyperbolic functions), so the two may differ by that much more.
    [Fact]
    public void Results_are_next_to_those_of_the_platform()
    {
        var random = new Prng(1);
        var wrong = new List<string>();
        foreach ((string name, Func<double, double> own, Func<double, double> platform, double from, double to) in Functions)
        {
            int different = 0;
            for (int i = 0; i < 5000; i++)
            {
                double x = from + ((to - from) * (random.Next() >> 11) / (1L << 53));
                long distance = Math.Abs(BitConverter.DoubleToInt64Bits(own(x)) - BitConverter.DoubleToInt64Bits(platform(x)));
                if (distance > (name is "sinh" or "cosh" or "tanh" ? 2 : 1)) { wrong.Add($"{name}({x:R}) is {own(x):R}, the platform's {platform(x):R}"); }
                if (distance != 0) { different++; }
            }

            if (different > 2500) { wrong.Add($"{name}: {different} of 5000 differ"); }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong.Take(60)));
    }

    // A change of any bit parts replicas of two builds.
    [Fact]
    public void Results_stay_the_same_to_the_last_bit()
    {
        var random = new Prng(2);
        ulong hash = 0;
        foreach ((string _, Func<double, double> own, Func<double, double> _, double from, double to) in Functions)
        {
            for (int i = 0; i < 1000; i++)
            {
                double x = from + ((to - from) * (random.Next() >> 11) / (1L << 53));
                hash = (ulong.RotateLeft(hash, 5) ^ BitConverter.DoubleToUInt64Bits(own(x))) * 0x9E3779B97F4A7C15;
            }
        }

        Assert.Equal(16830425664329852450UL, hash);
    }

    [Theory]
    [InlineData(10, 3, 1000)]
    [InlineData(2, 10, 1024)]
    [InlineData(2, -1074, 5E-324)]
    [InlineData(10, 308, 1E308)]
    [InlineData(-2, 3, -8)]
    [InlineData(-2, 0.5, double.NaN)]
    [InlineData(0, -1, double.PositiveInfinity)]
    [InlineData(-0.0, -3, double.NegativeInfinity)]
    [InlineData(double.NaN, 0, 1)]
    [InlineData(0.5, double.PositiveInfinity, 0)]
    [InlineData(-1, double.PositiveInfinity, 1)]
    [InlineData(double.NegativeInfinity, 3, double.NegativeInfinity)]
    [InlineData(10, 400, double.PositiveInfinity)]
    [InlineData(9, 0.5, 3)]
    public void Powers_are_exact_where_they_can_be(double x, double y, double power) => Assert.Equal(power, ExactMath.Pow(x, y));

    [Fact]
    public void Logarithms_of_powers_of_ten_are_whole()
    {
        for (int i = -300; i <= 300; i++) { Assert.Equal(i, ExactMath.Log10(double.Parse($"1e{i}", System.Globalization.CultureInfo.InvariantCulture))); }
    }
}
