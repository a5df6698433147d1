using System.Numerics;

namespace Quorate.DynamoDb.Machine.Values;

/// <summary>A decimal with up to 38 significant digits: zero, or a magnitude from 1E-130 to below 1E+126.</summary>
public readonly partial record struct Number : IComparable<Number>
{
    private const int MaxDigits = 38;
    private const int MinMagnitude = -130;
    private const int MaxMagnitude = 125;
    private const string Overflow =
        "Number overflow. Attempting to store a number with magnitude larger than supported range";

    // The value is _coefficient * 10^_exponent. The coefficient has no trailing zero, so each value has one form.
    private readonly Int128 _coefficient;
    private readonly int _exponent;

    private Number(Int128 coefficient, int exponent) => (_coefficient, _exponent) = (coefficient, exponent);

    /// <summary>The number 0.</summary>
    public static Number Zero => default;

    /// <summary>Converts an integer.</summary>
    public static Number From(long value)
    {
        int exponent = 0;
        for (; value != 0 && value % 10 == 0; exponent++) { value /= 10; }
        return new(value, exponent);
    }

    /// <summary>Returns the exact sum.</summary>
    /// <exception cref="ValidationException">The sum has too many digits or is out of range.</exception>
    public static Number operator +(Number left, Number right) =>
        Sum(left, right, out Number sum) is { } problem ? throw new ValidationException(problem) : sum;

    /// <summary>Returns the exact difference.</summary>
    /// <exception cref="ValidationException">The difference has too many digits or is out of range.</exception>
    public static Number operator -(Number left, Number right) => left + -right;

    /// <summary>Changes the sign.</summary>
    public static Number operator -(Number number) => new(-number._coefficient, number._exponent);

    /// <summary>Computes the exact sum, or returns false if no number can hold it.</summary>
    public static bool TryAdd(Number left, Number right, out Number sum) => Sum(left, right, out sum) is null;

    /// <inheritdoc/>
    public int CompareTo(Number other)
    {
        int exponent = Math.Min(_exponent, other._exponent);
        return ScaledTo(exponent).CompareTo(other.ScaledTo(exponent));
    }

    /// <summary>Drops the fraction, and returns the nearest 64-bit integer.</summary>
    public long ToInt64() =>
        long.CreateSaturating(_exponent >= 0 ? ScaledTo(0) : _coefficient / BigInteger.Pow(10, -_exponent));

    private BigInteger ScaledTo(int exponent) => _coefficient * BigInteger.Pow(10, _exponent - exponent);

    private static string? Sum(Number left, Number right, out Number sum)
    {
        sum = Zero;
        int exponent = Math.Min(left._exponent, right._exponent);
        BigInteger total = left.ScaledTo(exponent) + right.ScaledTo(exponent);
        if (total.IsZero) { return null; }
        for (; (total % 10).IsZero; exponent++) { total /= 10; }

        int digits = 0;
        for (BigInteger rest = total; !rest.IsZero; rest /= 10) { digits++; }

        // DynamoDB also calls a sum with too many digits an overflow.
        string? problem = digits > MaxDigits ? Overflow : RangeProblem(digits, exponent);
        if (problem is null) { sum = new((Int128)total, exponent); }
        return problem;
    }

    private static string? RangeProblem(int digits, long exponent) => (exponent + digits - 1) switch
    {
        > MaxMagnitude => Overflow,
        < MinMagnitude => "Number underflow. Attempting to store a number with magnitude smaller than supported range",
        _ => digits > MaxDigits ? "Attempting to store more than 38 significant digits in a Number" : null,
    };
}
