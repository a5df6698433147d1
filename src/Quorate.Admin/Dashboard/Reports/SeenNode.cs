using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>A node as whoever asks it sees it.</summary>
/// <param name="Name">What it is called.</param>
/// <param name="IsUp">It answers; null: it was not asked yet.</param>
/// <param name="Report">Its last answer; null if there never was one.</param>
public sealed record SeenNode(string Name, bool? IsUp, JsonObject? Report)
{
    /// <summary>Since when there is no answer: milliseconds of Unix time.</summary>
    public long Since { get; init; }

    /// <summary>For how long there is none, in milliseconds.</summary>
    public long Silence { get; init; }

    /// <summary>How far its wall clock is ahead of the asker's, in milliseconds.</summary>
    public double Clock { get; init; }

    /// <summary>What it tells now: nothing if it does not answer.</summary>
    internal JsonObject Now => IsUp == true && Report is not null ? Report : [];
}

/// <summary>Reads what another node has written, of whatever release: what is not there, or is something else, is empty.</summary>
internal static class ReportMembers
{
    /// <summary>An object.</summary>
    public static JsonObject Object(this JsonNode? json, string member) => (json as JsonObject)?[member] as JsonObject ?? [];

    /// <summary>A number; 0 if there is none.</summary>
    public static double Number(this JsonNode? json, string member) => (json as JsonObject)?[member].AsNumber() ?? 0;

    /// <summary>A text; empty if there is none.</summary>
    public static string Text(this JsonNode? json, string member) => (json as JsonObject)?[member].AsText() ?? "";

    /// <summary>Whether it is said to be so.</summary>
    public static bool Is(this JsonNode? json, string member) => (json as JsonObject)?[member] is JsonValue value && value.TryGetValue(out bool isSo) && isSo;

    /// <summary>The texts of a list.</summary>
    public static string[] Texts(this JsonNode? json, string member) => [.. ((json as JsonObject)?[member] as JsonArray ?? []).Select(AsText).OfType<string>()];

    /// <summary>A value as a number, or null.</summary>
    public static double? AsNumber(this JsonNode? json) => json is JsonValue value && (value.TryGetValue(out double number) || TryWhole(value, out number)) && double.IsFinite(number) ? number : null;

    /// <summary>A value as a text, or null.</summary>
    public static string? AsText(this JsonNode? json) => json is JsonValue value && value.TryGetValue(out string? text) ? text : null;

    // What was not parsed but made here has the type that it was made of.
    private static bool TryWhole(JsonValue value, out double number)
    {
        number = value.TryGetValue(out long whole) ? whole : value.TryGetValue(out ulong large) ? large : value.TryGetValue(out int small) ? small : double.NaN;
        return !double.IsNaN(number);
    }
}
