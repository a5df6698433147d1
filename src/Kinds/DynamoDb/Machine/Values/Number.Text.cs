using System.Globalization;
using System.Text;

namespace Quorate.DynamoDb.Machine.Values;

public readonly partial record struct Number
{
    // No text has enough digits to bring a larger exponent back into range.
    private const long ExponentCap = 1L << 40;
    private const int MaxQuotedBytes = 256;

    /// <inheritdoc cref="Parse(ReadOnlySpan{byte})"/>
    public static Number Parse(string text) => Parse(Encoding.UTF8.GetBytes(text));

    /// <summary>Parses a decimal with an optional sign, fraction and exponent.</summary>
    /// <exception cref="ValidationException">The text is no number, or the number cannot be stored.</exception>
    public static Number Parse(ReadOnlySpan<byte> text)
    {
        ReadOnlySpan<byte> mantissa = WithoutSign(text, out int sign);
        long exponent = 0;
        if (mantissa.IndexOfAny("eE"u8) is >= 0 and int mark)
        {
            exponent = ParseExponent(mantissa[(mark + 1)..]) ?? throw NotNumeric(text);
            mantissa = mantissa[..mark];
        }

        int point = mantissa.IndexOf((byte)'.');
        ReadOnlySpan<byte> whole = point < 0 ? mantissa : mantissa[..point];
        ReadOnlySpan<byte> fraction = point < 0 ? [] : mantissa[(point + 1)..];
        if (whole.Length + fraction.Length == 0 || !AreDigits(whole) || !AreDigits(fraction))
        {
            throw NotNumeric(text);
        }

        int last = mantissa.LastIndexOfAnyExcept("0."u8);
        if (last < 0) { return Zero; }
        exponent += whole.Length - last - (last < whole.Length ? 1 : 0);
        ReadOnlySpan<byte> significant = mantissa.Trim("0."u8);
        if (RangeProblem(significant.Length - significant.Count((byte)'.'), exponent) is { } problem)
        {
            throw new ValidationException(problem);
        }

        Int128 coefficient = 0;
        foreach (byte digit in significant)
        {
            if (digit != '.') { coefficient = (coefficient * 10) + (digit - '0'); }
        }

        return new(sign * coefficient, (int)exponent);
    }

    /// <summary>Returns the number as DynamoDB prints it, without an exponent or needless zeros.</summary>
    public override string ToString()
    {
        string sign = _coefficient < 0 ? "-" : "";
        string digits = Digits();
        if (_exponent >= 0) { return sign + digits + new string('0', _exponent); }
        digits = digits.PadLeft(1 - _exponent, '0');
        return sign + digits.Insert(digits.Length + _exponent, ".");
    }

    private string Digits() => Int128.Abs(_coefficient).ToString(CultureInfo.InvariantCulture);

    private static long? ParseExponent(ReadOnlySpan<byte> text)
    {
        ReadOnlySpan<byte> digits = WithoutSign(text, out int sign);
        if (digits.IsEmpty || !AreDigits(digits)) { return null; }
        long exponent = 0;
        foreach (byte digit in digits) { exponent = Math.Min(ExponentCap, (exponent * 10) + (digit - '0')); }
        return sign * exponent;
    }

    private static ReadOnlySpan<byte> WithoutSign(ReadOnlySpan<byte> text, out int sign)
    {
        sign = text is [(byte)'-', ..] ? -1 : 1;
        return text is [(byte)'-' or (byte)'+', ..] ? text[1..] : text;
    }

    private static bool AreDigits(ReadOnlySpan<byte> text) => !text.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    private static ValidationException NotNumeric(ReadOnlySpan<byte> text) => new(
        "The parameter cannot be converted to a numeric value" +
        (text.IsEmpty ? "" : $": {Encoding.UTF8.GetString(text[..Math.Min(text.Length, MaxQuotedBytes)])}"));
}
