using System.Globalization;

namespace Quorate.TestKit;

/// <summary>Reads the table that <c>dev</c> prints when it is ready. Its output is complete at "Ctrl-C".</summary>
public static class DevOutput
{
    /// <summary>The etcd URL of each member.</summary>
    public static string[] ClientUrls(string output) => [.. Row(output, "etcd").Select(static at => $"http://{at}")];

    /// <summary>The process of each member.</summary>
    public static int[] ProcessIds(string output) =>
        [.. Row(output, "process").Select(static id => int.Parse(id, CultureInfo.InvariantCulture))];

    /// <summary>The cells of a row, such as "Redis", one for each member.</summary>
    public static string[] Row(string output, string title) => output.Split('\n')
        .Select(static line => line.Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        .First(cells => cells.Length > 1 && cells[0] == title)[1..];
}
