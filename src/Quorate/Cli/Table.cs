using System.Globalization;

namespace Quorate.Cli;

/// <summary>Tables for people, and their cells.</summary>
internal static class Table
{
    /// <summary>Writes rows with their columns below each other. The first row has the titles.</summary>
    public static void Write(TextWriter output, IReadOnlyList<string[]> rows)
    {
        int[] widths = [.. Enumerable.Range(0, rows[0].Length).Select(c => rows.Max(r => r[c].Length))];
        foreach (string[] row in rows)
        {
            output.WriteLine(string.Join("  ", row.Select((cell, c) => cell.PadRight(widths[c]))).TrimEnd());
        }
    }

    /// <summary>Appends a column to rows that begin with the titles, unless all its cells are empty.</summary>
    public static string[][] WithColumn(string[][] rows, string title, IEnumerable<string> cells)
    {
        string[] column = [.. cells];
        if (column.All(static cell => cell.Length == 0)) { return rows; }
        return [.. rows.Zip(column.Prepend(title), static string[] (row, cell) => [.. row, cell is "" ? "-" : cell])];
    }

    /// <summary>A member's id as etcdctl writes it.</summary>
    public static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Bytes in the largest unit that keeps the number above 1.</summary>
    public static string Size(long bytes) => bytes switch
    {
        < 1024 => string.Create(CultureInfo.InvariantCulture, $"{bytes} B"),
        < 1024 * 1024 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0.#} KiB"),
        < 1024 * 1024 * 1024 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (1024.0 * 1024):0.#} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / (1024.0 * 1024 * 1024):0.##} GiB"),
    };
}
