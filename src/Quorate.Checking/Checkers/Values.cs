using System.Globalization;
using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>Helpers that compare and format values for the models.</summary>
internal static class Values
{
    /// <summary>The text that is displayed for a null or missing value.</summary>
    public const string None = "nothing";

    /// <summary>
    /// Returns a value's text for comparisons. A string is unescaped and quoted, so that equal strings have equal text.
    /// Other values keep their JSON text.
    /// </summary>
    /// <returns>Null for a null or missing value.</returns>
    public static string? CanonicalText(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => null,
        JsonValueKind.String => $"\"{value.GetString()}\"",
        _ => value.GetRawText(),
    };

    /// <summary>Formats a count with its noun, such as "1 add" or "1,234 adds".</summary>
    public static string FormatCount(int count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Formats the first items of a list and counts the rest, such as "3, 7, 9 and 12 more".</summary>
    public static string FormatList(IReadOnlyCollection<string> items, int maxItems = 10) =>
        string.Join(", ", items.Take(maxItems)) + (items.Count > maxItems ? $" and {items.Count - maxItems} more" : "");

    /// <summary>Formats an event's line number. Empty for an event created in memory.</summary>
    public static string LineSuffix(HistoryEvent e) => e.Line > 0 ? $" (line {e.Line})" : "";
}
