using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Makes a report fit into an answer: whichever list is the longest loses a half, as often as it takes.</summary>
internal static class ReportSize
{
    /// <summary>The answer, with all that there is room for.</summary>
    public static byte[] Fit(JsonObject report, int mostBytes)
    {
        while (true)
        {
            byte[] answer = ReportQuestion.WriteAnswer(report);
            if (answer.Length <= mostBytes) { return answer; }
            if (Lists(report).MaxBy(static list => DashboardJson.Bytes(list).Length) is not { } longest) { return []; }
            Halve(longest);
        }
    }

    private static IEnumerable<JsonNode> Lists(JsonObject report)
    {
        foreach ((string name, JsonNode? value) in report)
        {
            if (value is JsonArray { Count: > 0 } or JsonObject { Count: > 0 } && name != "node") { yield return value; }
        }

        foreach ((string _, JsonNode? value) in report["node"] as JsonObject ?? [])
        {
            if (value is JsonArray { Count: > 0 } or JsonObject { Count: > 0 }) { yield return value; }
        }
    }

    // Of events the newest stay, of groups and calls the first.
    private static void Halve(JsonNode list)
    {
        if (list is JsonArray array) { array.RemoveRange(0, (array.Count + 1) / 2); }
        else if (list is JsonObject members)
        {
            foreach (string name in members.Select(static member => member.Key).Skip(members.Count / 2).ToArray()) { members.Remove(name); }
        }
    }
}
