using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Doors.Seeding;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Seeding;

/// <summary>
/// Reads items from CSV. A column has the type that its header or the table's keys give it, or else the type that all
/// its cells have. A column that is mostly numbers, or has numbers in a local notation, is an error.
/// </summary>
/// <param name="table">The table.</param>
/// <param name="file">The file's text.</param>
internal sealed partial class ItemCsv(TableDefinition table, SeedNode file)
{
    private const string Separators = ",;\t|";
    private const string Document = "JSON"; // The console exports maps, lists and sets in DynamoDB's JSON.

    /// <summary>Returns the items in DynamoDB's JSON.</summary>
    public IEnumerable<SeedNode> Items()
    {
        char separator = FindSeparator();

        // A title above the header has a single cell.
        List<(long Line, string[] Cells)> rows =
            [.. CsvRows.Read(file, separator).SkipWhile(row => !IsHeader(row.Cells) && IsTitle(row.Cells))];
        if (rows is not [var header, ..] || !IsHeader(header.Cells))
        {
            throw At(rows is [var first, ..] ? first.Line : 1)
                .Error($"the first row must name the attributes, among them the key '{table.Key.Partition.Name}'");
        }

        rows.RemoveAt(0);
        int width = Array.FindLastIndex(header.Cells, static cell => cell.Length > 0) + 1;
        foreach ((long line, string[] cells) in rows)
        {
            if (cells.Length < width
                || cells.Where((cell, i) => cell.Length > 0 && header.Cells.ElementAtOrDefault(i) is null or "").Any())
            {
                throw At(line).Error($"the row does not have the {width} cells that the header names");
            }

            if (cells.SequenceEqual(header.Cells)) { throw At(line).Error("the header is repeated; remove this row"); }
        }

        if (rows is [_, .., (long last, [var label, .. var sums])] && sums.Contains("")
            && label.ToUpperInvariant() is "TOTAL" or "SUM")
        {
            throw At(last).Error("this looks like a row of totals; remove it");
        }

        (int Place, string Name, string Type)[] columns =
        [
            .. header.Cells.Index().Where(static one => one.Item.Length > 0).Select(one => Column(one.Index, one.Item)),
        ];
        if (columns.CountBy(static one => one.Name).FirstOrDefault(static one => one.Value > 1).Key is { } twice)
        {
            throw At(header.Line).Error($"'{twice}' occurs twice");
        }

        return rows.Select(row => Mapping(
            row.Line,
            columns.Where(one => row.Cells[one.Place].Length > 0)
                .Select(one => (one.Name, Value(row.Line, one.Type, row.Cells[one.Place])))));

        (int, string, string) Column(int place, string title)
        {
            (string name, string? type) = Split(title);
            type ??= table.Attributes.Where(one => one.Name == name).Select(static one => $"{one.Type}")
                .FirstOrDefault();
            IEnumerable<(long, string)> cells =
                rows.Where(row => row.Cells[place].Length > 0).Select(row => (row.Line, row.Cells[place]));
            return (place, name, type ?? TypeOf(name, [.. cells], separator));
        }
    }

    private static bool IsTitle(string[] cells) => cells.Count(static cell => cell.Length > 0) == 1;

    private static (string Name, string? Type) Split(string title) =>
        TypedTitle().Match(title) is { Success: true, Groups: var parts }
            ? (parts[1].Value, parts[2].Value)
            : (title, null);

    private static bool IsNumber(string cell) => YamlNumbers.IsNumber(cell) && YamlNumbers.ToJson(cell) == cell;

    [GeneratedRegex(@"\A(.+?) ?\((S|N|B|BOOL)\)\z")]
    private static partial Regex TypedTitle();

    [GeneratedRegex(@"\A((\[|\{\s*""[^""]+""\s*:)?\s*\{\s*""([SNB]S?|BOOL|NULL|M|L)""\s*:|\{\}\z|\[\]\z)")]
    private static partial Regex TypedJson();

    [GeneratedRegex(@"\A[-+\u2212(]?[$€£]?\s?(\d{1,3}([,.'\s]\d{3})+|[1-9]\d*|0?)([.,]\d*)?\s?[-%€)]?\z")]
    private static partial Regex LocalNumber();

    [GeneratedRegex(@"\A(#?n/?a|null|none|nan|-|\\N)\z", RegexOptions.IgnoreCase)]
    private static partial Regex Absent();

    [GeneratedRegex(@"\A-?[1-9]\d{0,2}\.\d{3}\z")]
    private static partial Regex MayBeThousands();

    private bool IsHeader(string[] cells) => cells.Any(cell => Split(cell).Name == table.Key.Partition.Name);

    // It is the most frequent candidate in the first line that names the key.
    private char FindSeparator()
    {
        string header = file.Text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).FirstOrDefault(
            line => IsHeader([.. line.Split([.. Separators]).Select(static cell => cell.Trim(' ', '"'))]), "");
        return Separators.MaxBy(one => header.AsSpan().Count(one));
    }

    private string TypeOf(string name, (long Line, string Text)[] cells, char separator)
    {
        if (cells.All(static one => bool.TryParse(one.Text, out _))) { return "BOOL"; }
        if (cells.All(static one => TypedJson().IsMatch(one.Text))) { return Document; }

        // Codes such as 01234 are strings. Otherwise one damaged cell must not turn a column of numbers into strings.
        int numbers = cells.Count(static one => IsNumber(one.Text) || LocalNumber().IsMatch(one.Text));
        int absent = cells.Count(static one => Absent().IsMatch(one.Text));
        bool hasCodes = cells.Any(static one => one.Text is ['0', _, ..] && one.Text.All(char.IsAsciiDigit));
        if (hasCodes || numbers == 0 || 2 * numbers < cells.Length - absent) { return "S"; }

        // Where semicolons separate the cells, a point may separate thousands.
        (long line, string? unclear) = cells.FirstOrDefault(
            one => !IsNumber(one.Text) || (separator == ';' && MayBeThousands().IsMatch(one.Text)));
        return unclear is null ? "N" : throw At(line).Error(
            $"'{unclear}' in the column '{name}' is ambiguous. Write numbers like 1234.5 and leave missing ones empty, "
            + $"or name the column '{name} (S)' for strings or '{name} (N)' for numbers");
    }

    private SeedNode Value(long line, string type, string cell)
    {
        if (type == Document) { return DocumentOf(line, cell); }
        SeedNode value = type != "BOOL" ? file.Sibling(line, JsonValueKind.String, cell)
            : bool.TryParse(cell, out bool flag)
                ? file.Sibling(line, flag ? JsonValueKind.True : JsonValueKind.False, cell)
            : throw At(line).Error($"'{cell}' must be true or false");
        return Mapping(line, [(type, value)]);
    }

    private SeedNode DocumentOf(long line, string cell)
    {
        try
        {
            var json = JsonElement.Parse(cell, new() { AllowDuplicateProperties = false });
            SeedNode value = NodeOf(json);
            return value.Kind == JsonValueKind.Array ? Mapping(line, [("L", value)])
                : value.Fields is [(_, { Kind: not JsonValueKind.Object })] ? value
                : Mapping(line, [("M", value)]);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw At(line).Error("a cell is not valid JSON");
        }

        SeedNode NodeOf(JsonElement json) => json.ValueKind switch
        {
            JsonValueKind.Object => Mapping(line, json.EnumerateObject().Select(one => (one.Name, NodeOf(one.Value)))),
            JsonValueKind.Array =>
                new(file.File, line, json.ValueKind) { Items = [.. json.EnumerateArray().Select(NodeOf)] },
            _ => file.Sibling(line, json.ValueKind, $"{json}"),
        };
    }

    private SeedNode Mapping(long line, IEnumerable<(string, SeedNode)> fields) =>
        new(file.File, line, JsonValueKind.Object) { Fields = [.. fields] };

    private SeedNode At(long line) => file.Sibling(line, JsonValueKind.Null, "");
}
