using System.Globalization;
using Quorate.Replication;

namespace Quorate.Doors.Host;

/// <summary>How fresh reads must be, as clients and operators write it.</summary>
public static class ReadLevelText
{
    /// <summary>What may be written, for those who wrote something else.</summary>
    public const string Forms = "linearizable, bounded=500ms, bounded=1000entries or any";

    private const string Bounded = "bounded=";
    private const string Entries = "entries";
    private const long MostMilliseconds = 100_000_000_000_000; // Some 3,000 years: a TimeSpan holds little more.
    private const long MostNumber = 1_000_000_000; // So many that a time of any unit can be counted in milliseconds.

    private static readonly (string Unit, long Milliseconds)[] Units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000)]; // Longer ones first.

    /// <summary>Reads a level that says all by itself: of a session it is the caller who knows what was seen.</summary>
    public static bool TryParse(string text, out ReadLevel level)
    {
        ArgumentNullException.ThrowIfNull(text);
        level = text == "any" ? ReadLevel.Local : ReadLevel.Linearizable;
        if (text is "any" or "linearizable") { return true; }
        if (!text.StartsWith(Bounded, StringComparison.Ordinal)) { return false; }
        ReadOnlySpan<char> bound = text.AsSpan(Bounded.Length);
        if (bound.EndsWith(Entries, StringComparison.Ordinal))
        {
            bool isCount = TryNumber(bound[..^Entries.Length], out long entries);
            level = ReadLevel.BoundedEntries(entries);
            return isCount;
        }

        foreach ((string unit, long milliseconds) in Units)
        {
            if (!bound.EndsWith(unit, StringComparison.Ordinal)) { continue; }
            if (!TryNumber(bound[..^unit.Length], out long time) || time == 0) { return false; }
            level = ReadLevel.Bounded(TimeSpan.FromMilliseconds(Math.Min(time * milliseconds, MostMilliseconds)));
            return true;
        }

        return false;
    }

    /// <summary>Writes the level of a port for another member. Null: the port has none.</summary>
    internal static string? Of(ReadLevel? port) => port switch
    {
        null => null,
        { Kind: ReadKind.Local } => "any",
        { Kind: ReadKind.Bounded, MaxStaleness: > 0 and var time } => string.Create(CultureInfo.InvariantCulture, $"{Bounded}{Math.Min(time, MostNumber)}ms"),
        { Kind: ReadKind.BoundedEntries, MaxStaleness: var entries } => string.Create(CultureInfo.InvariantCulture, $"{Bounded}{Math.Min(entries, MostNumber)}{Entries}"),
        _ => "linearizable",
    };

    private static bool TryNumber(ReadOnlySpan<char> text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number <= MostNumber;
}
