using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Reads a history with one JSON object per line, as DESIGN.md describes. Any malformed line is an error.
/// </summary>
public static class HistoryReader
{
    /// <summary>
    /// The reader fails once it has buffered more than 16 MiB without a line break, which is far above any real
    /// operation. Without this limit, a file without line breaks would exhaust memory.
    /// </summary>
    public const int MaxLineBytes = 16 * 1024 * 1024;

    /// <summary>The maximum number of lines: 50 million, which is about what fits in 32 GiB of memory.</summary>
    public const int MaxLines = 50_000_000;

    /// <summary>
    /// The version of the history format that this class reads and <see cref="HistoryWriter"/> writes.
    /// </summary>
    public const int Version = 1;

    private static readonly JsonDocumentOptions StrictOptions = new() { AllowDuplicateProperties = false };

    /// <summary>Reads to the end of the stream.</summary>
    /// <exception cref="HistoryException">
    /// A line is malformed. The message names the line, the rule and the fix.
    /// </exception>
    public static History Read(Stream stream)
    {
        var history = new History();
        int number = 0;
        foreach (ReadOnlyMemory<byte> line in ReadLines(stream))
        {
            number++;
            if (number > MaxLines) { throw new HistoryException(number, $"the file is too long; at most {MaxLines} lines are read."); }
            if (line.Span.IndexOfAnyExcept(" \t\r"u8) < 0) { continue; }
            JsonElement json = Parse(line, number);
            if (number == 1 && json.TryGetProperty("history"u8, out JsonElement version)) { ReadHeader(history, json, version); }
            else { history.Add(HistoryEvent.Parse(json, number)); }
        }

        return history;
    }

    private static JsonElement Parse(ReadOnlyMemory<byte> line, int number)
    {
        JsonElement json;
        try
        {
            json = JsonElement.Parse(line.Span, StrictOptions);
            if (!Utf8.IsValid(line.Span) || line.Span.IndexOf("\\u"u8) >= 0) { ValidateStrings(json); }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new HistoryException(
                number,
                $"this is not one JSON object ({Excerpt(line.Span)}); if the recorder was stopped while it wrote its last line, remove that line.",
                e);
        }

        return json.ValueKind == JsonValueKind.Object
            ? json
            : throw new HistoryException(number, $"a line must be a JSON object, and this is {Excerpt(line.Span)}.");
    }

    // The parser accepts invalid Unicode (a lone surrogate, bad UTF-8), and throws only when the string is read. This
    // method reads all strings immediately, so that the error is reported with its line number.
    private static void ValidateStrings(JsonElement json)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.String:
                json.GetString();
                break;
            case JsonValueKind.Array:
                foreach (JsonElement item in json.EnumerateArray()) { ValidateStrings(item); }
                break;
            case JsonValueKind.Object:
                foreach (JsonProperty member in json.EnumerateObject())
                {
                    _ = member.Name;
                    ValidateStrings(member.Value);
                }

                break;
            default:
                break;
        }
    }

    private static void ReadHeader(History history, JsonElement json, JsonElement version)
    {
        if (version.ValueKind != JsonValueKind.Number || !version.TryGetInt32(out int found) || found != Version)
        {
            throw new HistoryException(1, $"\"history\" is {version.GetRawText()}; this program reads version {Version} of the format.");
        }

        if (json.TryGetProperty("model"u8, out JsonElement model))
        {
            history.Model = model.ValueKind == JsonValueKind.String
                ? model.GetString()
                : throw new HistoryException(1, $"\"model\" is {model.GetRawText()}; it must be a text such as \"register\".");
        }

        if (json.TryGetProperty("about"u8, out JsonElement about)) { history.Metadata = about; }
    }

    // The memory of each returned line is valid only until the enumerator advances.
    private static IEnumerable<ReadOnlyMemory<byte>> ReadLines(Stream stream)
    {
        byte[] buffer = new byte[64 * 1024];
        int start = 0;
        int end = 0;
        int searched = 0;
        int number = 1;
        while (true)
        {
            int newline = buffer.AsSpan(searched, end - searched).IndexOf((byte)'\n');
            if (newline >= 0)
            {
                yield return buffer.AsMemory(start, searched + newline - start);
                number++;
                start = searched = searched + newline + 1;
                continue;
            }

            if (end - start > MaxLineBytes)
            {
                throw new HistoryException(number, $"the line is longer than {MaxLineBytes} bytes; is this a file of JSON lines?");
            }

            if (start > 0)
            {
                buffer.AsSpan(start, end - start).CopyTo(buffer);
                (start, end) = (0, end - start);
            }
            else if (end == buffer.Length)
            {
                Array.Resize(ref buffer, buffer.Length * 2);
            }

            searched = end;
            int read = stream.Read(buffer, end, buffer.Length - end);
            if (read == 0) { break; }
            end += read;
        }

        if (end > start) { yield return buffer.AsMemory(start, end - start); }
    }

    private static string Excerpt(ReadOnlySpan<byte> line)
    {
        string text = Encoding.UTF8.GetString(line[..Math.Min(line.Length, 60)]);
        var shown = new StringBuilder();
        foreach (char c in text) { shown.Append(char.IsControl(c) ? '.' : c); }
        return line.Length > 60 ? $"'{shown}...'" : $"'{shown}'";
    }
}
