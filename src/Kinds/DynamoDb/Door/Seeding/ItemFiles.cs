using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Doors.Seeding;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Seeding;

/// <summary>Finds the items of a table in a seed file, and in the files that the AWS tools read and write.</summary>
/// <param name="table">The table.</param>
/// <param name="source">Reads files.</param>
internal sealed class ItemFiles(TableDefinition table, ISeedSource source)
{
    private const int MaxFolderDepth = 3; // An export has AWSDynamoDB/ID/data/FILE.

    private static readonly string[] Envelopes =
        ["Items", "Item", "PutRequest", "Put", "RequestItems", "TransactItems", "Responses", "TableData", "DataModel"];

    private string KeyName => table.Key.Partition.Name;

    /// <summary>Returns the items of a list, or of the file or folder that a value names.</summary>
    public IEnumerable<SeedNode> ItemsOf(SeedNode? value) => value switch
    {
        null => [],
        { IsScalar: false } => Unwrap(value),
        _ when Directory.Exists(value.FullPath) => FilesIn(value).SelectMany(ItemsOfFile),
        _ => ItemsOfFile(value),
    };

    /// <summary>Returns an item in DynamoDB's JSON. Only in that form is its key a mapping.</summary>
    public JsonNode? Typed(SeedNode item) =>
        item[KeyName] is { Kind: JsonValueKind.Object } ? item.ToJson() : WithType(item)["M"];

    private static JsonObject WithType(SeedNode value) => value.Kind switch
    {
        JsonValueKind.Object => new()
        {
            ["M"] = new JsonObject(
                value.Fields.Select(static one => KeyValuePair.Create(one.Name, (JsonNode?)WithType(one.Value)))),
        },
        JsonValueKind.Array => new() { ["L"] = new JsonArray([.. value.Items.Select(WithType)]) },
        JsonValueKind.String => new() { ["S"] = value.Text },
        JsonValueKind.Number => new() { ["N"] = value.FiniteNumber },
        JsonValueKind.Null => new() { ["NULL"] = true },
        _ => new() { ["BOOL"] = value.Flag },
    };

    private static string FormatOf(string path) =>
        Path.GetExtension(path.ToUpperInvariant() is [.. var name, '.', 'G', 'Z'] ? name : path).ToUpperInvariant();

    private static List<SeedNode> FilesIn(SeedNode folder)
    {
        var options = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = MaxFolderDepth };
        List<SeedNode> files =
        [
            .. Directory.EnumerateFiles(folder.FullPath, "*", options).Order(StringComparer.Ordinal)
                .Where(static path => !Path.GetFileName(path).StartsWith("manifest-", StringComparison.Ordinal)
                    && FormatOf(path) is ".JSON" or ".JSONL" or ".NDJSON" or ".YAML" or ".YML" or ".CSV" or ".TSV"
                        or ".ION")
                .Select(path => folder.Sibling(folder.Line, JsonValueKind.String, path)),
        ];
        return files.Count > 0 ? files : throw folder.Error($"{folder.FullPath} has no files of JSON, YAML or CSV");
    }

    private IEnumerable<SeedNode> ItemsOfFile(SeedNode path) => FormatOf(path.FullPath) switch
    {
        ".CSV" or ".TSV" => new ItemCsv(table, source.LoadText(path)).Items(),
        ".ION" => throw path.Error("Amazon Ion is not supported. Export the table as DynamoDB JSON"),

        // An export has an empty file for each empty partition.
        _ => source.Load(path) is var all && (all.Count > 0 || path.Text.EndsWith(".gz", StringComparison.Ordinal))
            ? all.SelectMany(Unwrap)
            : throw path.Error($"{path.FullPath} is empty"),
    };

    private IEnumerable<SeedNode> Unwrap(SeedNode value)
    {
        if (value.Kind == JsonValueKind.Array) { return value.Items.SelectMany(Unwrap); }
        if (value.IsScalar) { throw value.Error("an item must be a mapping. The name of a CSV file ends with .csv"); }
        if (value[KeyName] is not null) { return [value]; }
        if ((value["DeleteRequest"] ?? value["Keys"] ?? value["Update"] ?? value["Delete"]) is { IsScalar: false })
        {
            throw value.Error("a seed can only put items, so it takes no deletions, updates or incremental exports");
        }

        if (value["TableName"] is { IsScalar: true } name && name.Text != table.Name
            && (value["Item"] ?? value["TableData"]) is not null)
        {
            throw name.Error($"this belongs to the table {name.Text}, and not to {table.Name}");
        }

        // A batch has a list for each table. One for a single table may still have the name from another account.
        SeedNode? content = Envelopes.Append(table.Name).Select(field => value[field])
            .FirstOrDefault(static one => one is { IsScalar: false });
        content ??= value.Fields is [(_, { Items: [{ Kind: JsonValueKind.Object }, ..] } only)] ? only : null;
        return content is null ? [value] : Unwrap(content);
    }
}
