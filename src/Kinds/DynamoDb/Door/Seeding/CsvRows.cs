using System.Text;
using System.Text.Json;
using Quorate.Doors.Seeding;

namespace Quorate.DynamoDb.Door.Seeding;

/// <summary>Splits the text of RFC 4180 into rows. Spaces around a cell count only within its quotes.</summary>
internal static class CsvRows
{
    /// <summary>Returns the rows that have any content, each with its first line.</summary>
    public static IEnumerable<(long Line, string[] Cells)> Read(SeedNode file, char separator)
    {
        (string text, int at, long line) = (file.Text, 0, 1);
        while (at < text.Length)
        {
            (long first, List<string> cells) = (line, []);
            do { cells.Add(ReadCell()); }
            while (at < text.Length && text[at++] == separator);
            if (text.AsSpan(at - 1).StartsWith("\r\n")) { at++; }
            line++;
            if (cells.Exists(static cell => cell.Length > 0)) { yield return (first, [.. cells]); }
        }

        string ReadCell()
        {
            (int start, string plain) = (at, ReadPlain());
            if (!plain.StartsWith('"')) { return plain; }
            var cell = new StringBuilder();
            at = text.IndexOf('"', start);
            do
            {
                int end = text.IndexOf('"', ++at);
                if (end < 0) { throw Error("a quote is never closed"); }
                cell.Append(text, at, end + 1 - at);
                at = end + 1;
            }
            while (at < text.Length && text[at] == '"');
            string content = cell.ToString(0, cell.Length - 1);
            line += content.AsSpan().CountAny('\r', '\n') - content.AsSpan().Count("\r\n");
            return ReadPlain().Length == 0 ? content : throw Error("text follows a closing quote. Double inner quotes");
        }

        string ReadPlain()
        {
            int start = at;
            at = text.AsSpan(at).IndexOfAny(separator, '\r', '\n') is >= 0 and var length ? at + length : text.Length;
            return text[start..at].Trim(' ');
        }

        SeedException Error(string problem) => file.Sibling(line, JsonValueKind.Null, "").Error(problem);
    }
}
