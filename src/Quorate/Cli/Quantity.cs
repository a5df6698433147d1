using System.CommandLine.Parsing;
using System.Globalization;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>
/// Custom parsers for options that take a size or a duration. A plain number keeps the option's own unit and is
/// passed on as it is, even if it is negative, so that each command checks its own range.
/// </summary>
internal static class Quantity
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Parses a duration into seconds.</summary>
    public static double Seconds(ArgumentResult given) => Count(given, Second);

    /// <summary>Parses a duration into minutes.</summary>
    public static double Minutes(ArgumentResult given) => Count(given, TimeSpan.FromMinutes(1));

    /// <summary>Parses a duration of whole seconds, such as the TTL of a lease.</summary>
    public static long WholeSeconds(ArgumentResult given) => WholeCount(given, Second, "seconds");

    /// <summary>Parses a duration of whole days.</summary>
    public static long WholeDays(ArgumentResult given) => WholeCount(given, TimeSpan.FromDays(1), "days");

    /// <summary>Parses a size into bytes.</summary>
    public static long Bytes(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (long.TryParse(text, CultureInfo.InvariantCulture, out long bytes)) { return bytes; }
        if (!SizeText.TryParse(text, out bytes)) { given.AddError(SizeText.Problem(UsageErrors.NameOf(given), text)); }
        return bytes;
    }

    /// <summary>Parses a size below 2 GiB into bytes.</summary>
    public static int SmallBytes(ArgumentResult given)
    {
        long bytes = Bytes(given);
        if (bytes is >= int.MinValue and <= int.MaxValue) { return (int)bytes; }
        given.AddError($"{UsageErrors.NameOf(given)} is '{given.Tokens[0].Value}', which is out of range.");
        return 0;
    }

    private static double Count(ArgumentResult given, TimeSpan unit)
    {
        string text = given.Tokens[0].Value;
        if (double.TryParse(text, CultureInfo.InvariantCulture, out double number)) { return number; }
        if (DurationText.TryParse(text, out TimeSpan duration)) { return duration / unit; }
        given.AddError(DurationText.Problem(UsageErrors.NameOf(given), text));
        return 0;
    }

    private static long WholeCount(ArgumentResult given, TimeSpan unit, string unitName)
    {
        string text = given.Tokens[0].Value;
        if (long.TryParse(text, CultureInfo.InvariantCulture, out long number)) { return number; }
        double count = Count(given, unit);
        if (double.IsInteger(count) && Math.Abs(count) < long.MaxValue) { return (long)count; }
        given.AddError($"{UsageErrors.NameOf(given)} is '{text}'; it must be a whole number of {unitName}.");
        return 0;
    }
}
