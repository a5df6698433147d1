using System.Text;
using System.Text.Json;
using Quorate.Doors.Seeding;
using Quorate.DynamoDb.Door.Seeding;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>Properties of the CSV reader of seed files.</summary>
public sealed class CsvRowsTests
{
    [Fact]
    public void Any_table_is_read_back_with_its_lines_however_it_is_quoted()
    {
        for (int seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            (char separator, string end) = (",;\t|"[seed % 4], ((string[])["\n", "\r\n", "\r"])[seed % 3]);
            (var text, List<string> expected) = (new StringBuilder(), []);
            for (int row = random.Next(6); row > 0; row--)
            {
                string[] cells = [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => Noise(random, 5))];
                long line = 1 + text.ToString().ReplaceLineEndings("\n").AsSpan().Count('\n');
                if (cells.Any(static cell => cell.Length > 0)) { expected.Add(Describe((line, cells))); }
                text.AppendJoin(separator, cells.Select(Written));
                if (row > 1 || random.Next(2) == 0) { text.Append(end); }
            }

            Assert.Equal(expected, Read(text.ToString(), separator));

            string Written(string cell)
            {
                bool isPlain = !cell.AsSpan().ContainsAny(separator, '\r', '\n') && !cell.StartsWith('"')
                    && cell.Trim(' ') == cell && random.Next(2) == 0;
                string padding = new(' ', random.Next(2));
                return padding + (isPlain ? cell : $"\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\"")
                    + padding;
            }
        }
    }

    [Fact]
    public void Any_text_gives_rows_or_an_error_with_a_line()
    {
        for (int seed = 0; seed < 5000; seed++)
        {
            string text = Noise(new(seed), 20);
            if (Record.Exception(() => Read(text, ',')) is not { } error) { continue; }
            Assert.Matches(@"\Aitems.csv line \d+: .*quote", Assert.IsType<SeedException>(error).Message);
            Assert.Contains('"', text);
        }
    }

    private static string Noise(Random random, int maxLength) =>
        new(random.GetItems("ab ,;\t|\"\"\r\né".AsSpan(), random.Next(maxLength + 1)));

    private static string Describe((long Line, string[] Cells) row) => $"{row.Line}: [{string.Join("][", row.Cells)}]";

    private static List<string> Read(string text, char separator) =>
        [.. CsvRows.Read(new("items.csv", 1, JsonValueKind.String, text), separator).Select(Describe)];
}
