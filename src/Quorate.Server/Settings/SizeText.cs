using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorate.Settings;

/// <summary>Parses and formats the sizes of all flags and settings: 8GB, 512Mi, 1.5GiB, 1048576.</summary>
/// <remarks>
/// KB, Ki and KiB are 1,024 bytes and K is 1,000, and so on up to T, in any letter case. This agrees with Redis (kb
/// and k), Kubernetes (Ki and k) and PostgreSQL (kB), so a value copied from any of them keeps its meaning.
/// </remarks>
internal static partial class SizeText
{
    private const string Prefixes = "KMGT";

    /// <summary>Parses a size that is not negative. A bare number is a number of bytes.</summary>
    public static bool TryParse(string text, out long bytes)
    {
        bytes = 0;
        Match match = Whole().Match(text.Trim().ToUpperInvariant());
        ReadOnlySpan<char> digits = match.Groups["number"].ValueSpan;
        if (!decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number))
        {
            return false;
        }

        int power = match.Groups["prefix"].Success ? Prefixes.IndexOf(match.Groups["prefix"].ValueSpan[0]) + 1 : 0;
        long factor = (long)Math.Pow(match.Groups["binary"].Success ? 1024 : 1000, power);
        if (number > (decimal)long.MaxValue / factor || (power == 0 && digits.Contains('.'))) { return false; }

        // Rounding up keeps a small size from becoming 0, which often means "no limit".
        bytes = (long)Math.Min(decimal.Ceiling(number * factor), long.MaxValue);
        return true;
    }

    /// <summary>Returns the error sentence for a text that <see cref="TryParse"/> refused.</summary>
    /// <param name="name">The flag or setting, as the user typed it.</param>
    /// <param name="text">The refused value.</param>
    public static string Problem(string name, string text) =>
        $"{name} is '{text}', which is not a size. Use a number of bytes or a unit, for example 1048576, 512Mi or 8GB.";

    /// <summary>Formats a size in the largest binary unit that is exact: 64MiB, 1536KiB, 1000.</summary>
    public static string Format(long bytes)
    {
        int power = 0;
        for (; bytes > 0 && bytes % 1024 == 0 && power < Prefixes.Length; power++) { bytes /= 1024; }
        return bytes.ToString(CultureInfo.InvariantCulture) + (power == 0 ? "" : $"{Prefixes[power - 1]}iB");
    }

    [GeneratedRegex(@"\A\+?(?<number>[0-9]+(?:\.[0-9]+)?) ?(?:B|(?<prefix>[KMGT])(?<binary>IB|I|B)?)?\z")]
    private static partial Regex Whole();
}
