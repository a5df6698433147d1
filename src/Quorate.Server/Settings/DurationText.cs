using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Settings;

/// <summary>Parses and formats the durations of all flags and settings: 100ms, 1.5s, 1h30m, 7d.</summary>
/// <remarks>The notation is that of Go's time.ParseDuration, which etcd's flags use, plus d for 24 hours.</remarks>
internal static partial class DurationText
{
    private static readonly (string Name, long Ticks)[] Units =
    [
        ("d", TimeSpan.TicksPerDay), ("h", TimeSpan.TicksPerHour), ("m", TimeSpan.TicksPerMinute),
        ("s", TimeSpan.TicksPerSecond), ("ms", TimeSpan.TicksPerMillisecond), ("us", TimeSpan.TicksPerMicrosecond),
    ];

    /// <summary>Parses a duration that is not negative. Every number except 0 needs a unit.</summary>
    public static bool TryParse(string text, out TimeSpan duration)
    {
        text = text.Trim();
        Match match = Whole().Match(text);
        CaptureCollection numbers = match.Groups["number"].Captures;
        double ticks = match.Success || text == "0" ? 0 : double.NaN;
        for (int i = 0; i < numbers.Count; i++)
        {
            double number = double.Parse(numbers[i].ValueSpan, CultureInfo.InvariantCulture);
            ticks += number * TicksOf(match.Groups["unit"].Captures[i].Value);
        }

        return TryFromTicks(ticks, out duration);
    }

    /// <summary>Parses a duration that is not negative, for a flag that gives a bare number a unit.</summary>
    /// <param name="text">The value.</param>
    /// <param name="bareUnit">The duration that the bare number 1 stands for.</param>
    /// <param name="duration">The result.</param>
    public static bool TryParse(string text, TimeSpan bareUnit, out TimeSpan duration) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
            ? TryFromTicks(number * bareUnit.Ticks, out duration)
            : TryParse(text, out duration);

    /// <summary>Returns the error sentence for a text that was refused.</summary>
    /// <param name="name">The flag or setting, as the user typed it.</param>
    /// <param name="text">The refused value.</param>
    public static string Problem(string name, string text) =>
        $"{name} is '{text}', which is not a duration. Use a number with a unit, for example 100ms, 30s, 5m, 2h or 7d.";

    /// <summary>Formats a duration that is not negative so that it parses again: 0, 100ms, 1h30m, 7d.</summary>
    public static string Format(TimeSpan duration)
    {
        var text = new StringBuilder();
        long rest = duration.Ticks;
        foreach ((string name, long ticks) in Units)
        {
            if (rest >= ticks) { text.Append(CultureInfo.InvariantCulture, $"{rest / ticks}{name}"); }
            rest %= ticks;
        }

        if (rest > 0) { text.Append(CultureInfo.InvariantCulture, $"{rest * TimeSpan.NanosecondsPerTick}ns"); }
        return text.Length == 0 ? "0" : text.ToString();
    }

    private static bool TryFromTicks(double ticks, out TimeSpan duration)
    {
        bool isInRange = ticks is >= 0 and < long.MaxValue;
        duration = isInRange ? TimeSpan.FromTicks((long)Math.Round(ticks)) : default;
        return isInRange;
    }

    private static double TicksOf(string unit) => unit switch
    {
        "ns" => 1.0 / TimeSpan.NanosecondsPerTick,
        "µs" => TimeSpan.TicksPerMicrosecond,
        _ => Array.Find(Units, u => u.Name == unit).Ticks,
    };

    [GeneratedRegex(@"\A\+?(?:(?<number>[0-9]+(?:\.[0-9]*)?|\.[0-9]+) ?(?<unit>ns|us|µs|ms|s|m|h|d))+\z")]
    private static partial Regex Whole();
}
