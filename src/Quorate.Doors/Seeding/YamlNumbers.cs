using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorate.Doors.Seeding;

/// <summary>The numbers of YAML 1.2's core schema. They are converted as text, so that no digit is lost.</summary>
internal static partial class YamlNumbers
{
    public static bool IsNumber(string plain) => Decimal().IsMatch(plain) || Other().IsMatch(plain);

    /// <summary>Returns a number in JSON's form, or null for infinity, NaN and integers above 128 bits.</summary>
    public static string? ToJson(string number)
    {
        if (number is ['0', 'x' or 'o', .. var digits])
        {
            (UInt128 sum, int bits) = (0, number[1] == 'x' ? 4 : 3);
            foreach (char digit in digits)
            {
                if (sum >> (128 - bits) != 0) { return null; }
                sum = (sum << bits) | (uint)(digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
            }

            return sum.ToString(CultureInfo.InvariantCulture);
        }

        if (Decimal().Match(number) is not { Success: true, Groups: var parts }) { return null; }
        (string whole, string fraction) = (parts[1].Value.TrimStart('0').PadLeft(1, '0'), parts[2].Value.TrimEnd('.'));
        return $"{(number[0] == '-' ? "-" : "")}{whole}{fraction}{parts[3]}";
    }

    [GeneratedRegex(@"\A[-+]?(?=\.?[0-9])([0-9]*)(\.[0-9]*)?([eE][-+]?[0-9]+)?\z")]
    private static partial Regex Decimal();

    [GeneratedRegex(@"\A(0o[0-7]+|0x[0-9a-fA-F]+|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))\z")]
    private static partial Regex Other();
}
