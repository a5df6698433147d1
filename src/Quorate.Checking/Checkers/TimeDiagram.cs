using System.Globalization;
using System.Text;

namespace Quorate.Checking.Checkers;

/// <summary>One operation in a diagram.</summary>
/// <param name="Row">The client, such as "process 3".</param>
/// <param name="Label">The operation and its result, such as "read: 5".</param>
/// <param name="From">The time of the request, in microseconds.</param>
/// <param name="To">The time of the response, or <see cref="long.MaxValue"/> if the outcome is unknown.</param>
/// <param name="Line">The line number of the request in the history file, or 0 if there is no file.</param>
public sealed record DiagramBar(string Row, string Label, long From, long To, int Line)
{
    /// <summary>Creates the bar for an operation.</summary>
    public static DiagramBar Of(HistoryOperation operation, string label) =>
        new($"process {operation.Process}", label, operation.Invoked, operation.Returned, operation.Invoke.Line);
}

/// <summary>
/// Draws a few operations as bars along a time axis, with one row per process. The order of all start and end times is
/// exact, but distances are not to scale.
/// </summary>
public static class TimeDiagram
{
    private const int MaxFaults = 8;

    /// <summary>Draws the bars, followed by a legend with the times and line numbers of the operations.</summary>
    /// <param name="bars">The operations. If there are more than 26, only the legend is written.</param>
    /// <param name="faults">The faults. The first eight within the time range of the bars are shown.</param>
    /// <param name="width">The width in columns. Labels are shortened to fit, down to one letter.</param>
    /// <returns>The diagram as text, with a newline after each line.</returns>
    public static string Draw(IReadOnlyList<DiagramBar> bars, IEnumerable<HistoryEvent> faults, int width)
    {
        DiagramBar[] sorted = [.. bars.OrderBy(bar => bar.From).ThenBy(bar => bar.To)];
        if (sorted.Length == 0) { return ""; }
        long first = sorted[0].From;
        long last = sorted.Max(bar => bar.To == long.MaxValue ? bar.From : bar.To);
        HistoryEvent[] concurrentFaults =
            [.. faults.Where(f => f.Time >= first && f.Time <= last).OrderBy(f => f.Time)];
        var text = new StringBuilder();
        if (sorted.Length <= 26) { AppendBars(text, sorted, concurrentFaults, width); }
        AppendLegend(text, sorted, concurrentFaults);
        return text.ToString();
    }

    private static void AppendBars(StringBuilder text, DiagramBar[] bars, HistoryEvent[] faults, int width)
    {
        string[] rows = [.. bars.Select(bar => bar.Row).Distinct().OrderBy(row => row.Length).ThenBy(row => row, StringComparer.Ordinal)];
        int margin = rows.Max(row => row.Length) + 2;
        SortedDictionary<long, int> columns = [];
        string[] labels = [];
        for (int style = 0; style <= 2; style++)
        {
            labels = [.. bars.Select((bar, i) => Label(bar, i, style))];
            columns = AssignColumns(bars, labels, faults, gap: style == 2 ? 1 : 2);
            if (margin + columns.Values.Max() + 6 <= width) { break; }
        }

        int end = columns.Values.Max() + 4;
        foreach (string row in rows)
        {
            char[] line = new string(' ', end + 1).ToCharArray();
            for (int i = 0; i < bars.Length; i++)
            {
                if (bars[i].Row != row) { continue; }
                bool isOpen = bars[i].To == long.MaxValue;
                int from = columns[bars[i].From];
                int to = isOpen ? end : columns[bars[i].To];
                line.AsSpan(from, to - from + 1).Fill(isOpen ? '.' : '-');
                line[from] = '|';
                line[to] = isOpen ? '?' : '|';
                labels[i].AsSpan(0, Math.Min(labels[i].Length, Math.Max(0, to - from - 1))).CopyTo(line.AsSpan(from + 1));
            }

            text.Append("  ").Append(row.PadRight(margin)).AppendLine(new string(line).TrimEnd());
        }

        if (faults.Length == 0) { return; }
        char[] marks = new string(' ', end + 1).ToCharArray();
        foreach (HistoryEvent fault in faults.Take(MaxFaults)) { marks[columns[fault.Time]] = '^'; }
        text.Append("  ").Append("faults".PadRight(margin)).AppendLine(new string(marks).TrimEnd());
    }

    // Style 0 writes the whole label into the bar. Style 1 truncates the label to twelve characters. Style 2 writes
    // only the letter that identifies the bar in the legend.
    private static string Label(DiagramBar bar, int i, int style)
    {
        string letter = ((char)('a' + i)).ToString();
        return style == 2 ? letter : style == 1 && bar.Label.Length > 12 ? $"{letter} {bar.Label[..11]}~" : $"{letter} {bar.Label}";
    }

    // Assigns a column to each distinct time, so that each bar is at least as long as its label.
    private static SortedDictionary<long, int> AssignColumns(DiagramBar[] bars, string[] labels, HistoryEvent[] faults, int gap)
    {
        var times = new SortedSet<long>(bars.Select(bar => bar.From));
        times.UnionWith(bars.Where(bar => bar.To != long.MaxValue).Select(bar => bar.To));
        times.UnionWith(faults.Take(MaxFaults).Select(f => f.Time));
        var columns = new SortedDictionary<long, int>();
        int next = 0;
        foreach (long time in times)
        {
            int column = next;
            for (int i = 0; i < bars.Length; i++)
            {
                if (bars[i].To == time && bars[i].From < time) { column = Math.Max(column, columns[bars[i].From] + labels[i].Length + 1); }

                // The diagram must be wide enough for the label of a bar that has no end time.
                if (bars[i].To == long.MaxValue && bars[i].From < time && time == times.Max) { column = Math.Max(column, columns[bars[i].From] + labels[i].Length - 3); }
            }

            columns.Add(time, column);
            next = column + gap;
        }

        return columns;
    }

    private static void AppendLegend(StringBuilder text, DiagramBar[] bars, HistoryEvent[] faults)
    {
        text.AppendLine();
        for (int i = 0; i < bars.Length; i++)
        {
            DiagramBar bar = bars[i];
            string letter = bars.Length <= 26 ? $"{(char)('a' + i)}  " : "";
            string until = bar.To == long.MaxValue ? "no answer" : string.Create(CultureInfo.InvariantCulture, $"{bar.To} us");
            string line = bar.Line > 0 ? $", line {bar.Line}" : "";
            text.AppendLine(CultureInfo.InvariantCulture, $"  {letter}{bar.Row} {bar.Label}  ({bar.From} us to {until}{line})");
        }

        foreach (HistoryEvent fault in faults.Take(MaxFaults))
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"  ^  {fault.Function} {Values.CanonicalText(fault.Value)}  ({fault.Time} us)");
        }

        if (faults.Length > MaxFaults) { text.AppendLine(CultureInfo.InvariantCulture, $"  and {faults.Length - MaxFaults} more faults"); }
    }
}
