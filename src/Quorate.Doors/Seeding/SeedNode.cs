using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Doors.Seeding;

/// <summary>A value of a seed file. Readers get it after the schema has checked its shape.</summary>
/// <param name="file">The path of its file.</param>
/// <param name="line">The line on which it begins, from 1.</param>
/// <param name="kind">Its type.</param>
/// <param name="text">A scalar as it was written, so that <c>1.10</c> can also be read as a string.</param>
internal sealed class SeedNode(string file, long line, JsonValueKind kind, string text = "")
{
    public string File => file;

    /// <summary>Its line. The value of a field has the line of its name.</summary>
    public long Line => line;

    public JsonValueKind Kind => kind;

    public string Text => text;

    /// <summary>The elements of a list.</summary>
    public IReadOnlyList<SeedNode> Items { get; init; } = [];

    /// <summary>The fields of a mapping, in the order of the file.</summary>
    public IReadOnlyList<(string Name, SeedNode Value)> Fields { get; init; } = [];

    public bool IsScalar => kind is not (JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null);

    /// <summary>The name of an entry, which may consist of nothing else.</summary>
    public string Name => IsScalar ? text : this["name"]!.Text;

    public int Number => int.Parse(NumberText, NumberStyles.Float, CultureInfo.InvariantCulture);

    /// <summary>A number as JSON writes it, and any other scalar as it was written.</summary>
    public string NumberText => kind == JsonValueKind.Number ? YamlNumbers.ToJson(text) ?? text : text;

    /// <summary>A number as JSON writes it. It throws for infinity and NaN.</summary>
    public string FiniteNumber => YamlNumbers.ToJson(text)
        ?? throw Error("this number cannot be stored. If it is a string, put it in quotes");

    public bool Flag => bool.Parse(text);

    /// <summary>The path that it names, relative to its file. Both kinds of slash separate folders.</summary>
    public string FullPath => text.Length == 0 || text.Contains('\0', StringComparison.Ordinal)
        ? throw Error("the path is empty or invalid")
        : Path.GetFullPath(text.Replace('\\', '/'), Path.GetDirectoryName(Path.GetFullPath(file))!);

    /// <summary>Returns a value of the same file.</summary>
    public SeedNode Sibling(long at, JsonValueKind type, string content) => new(file, at, type, content);

    /// <summary>Returns a field, or null if it is absent or has no value.</summary>
    public SeedNode? this[string name] =>
        Fields.FirstOrDefault(one => one.Name == name && one.Value.Kind != JsonValueKind.Null).Value;

    /// <summary>Returns the elements of a field that is a list or absent.</summary>
    public IReadOnlyList<SeedNode> List(string name) => this[name]?.Items ?? [];

    /// <summary>Returns the fields of a field that is a mapping or absent.</summary>
    public IReadOnlyList<(string Name, SeedNode Value)> Map(string name) => this[name]?.Fields ?? [];

    /// <summary>Puts the file and the line before a problem.</summary>
    public string Locate(string problem) => $"{file} line {line}: {problem}";

    /// <summary>Returns an error that names the line.</summary>
    public SeedException Error(string problem) => new(Locate(problem));

    public JsonNode? ToJson() => kind switch
    {
        JsonValueKind.Object =>
            new JsonObject(Fields.Select(static one => KeyValuePair.Create(one.Name, one.Value.ToJson()))),
        JsonValueKind.Array => new JsonArray([.. Items.Select(static one => one.ToJson())]),
        JsonValueKind.String => JsonValue.Create(text),
        JsonValueKind.Number => JsonNode.Parse(FiniteNumber),
        JsonValueKind.Null => null,
        _ => JsonValue.Create(Flag),
    };

    /// <summary>Returns a scalar as it was written, and anything else as JSON.</summary>
    public string ToText() => IsScalar ? text : ToJson()?.ToJsonString() ?? "";
}
