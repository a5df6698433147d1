using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Typed access to the fields of an event or a nested object, for models that need more than a key and a value.
/// </summary>
/// <param name="line">The line number for error messages, or 0.</param>
/// <param name="json">An object.</param>
internal readonly struct JsonMembers(int line, JsonElement json)
{
    private readonly JsonElement _json = json;

    /// <summary>True if the field is present and not null.</summary>
    public bool Has(string name) =>
        _json.TryGetProperty(name, out JsonElement member) && member.ValueKind is not (JsonValueKind.Null or JsonValueKind.Undefined);

    /// <summary>Reads a string.</summary>
    /// <exception cref="HistoryException">The field is missing or not a string.</exception>
    public string Text(string name) =>
        _json.TryGetProperty(name, out JsonElement member) && member.ValueKind == JsonValueKind.String
            ? member.GetString()!
            : throw Bad($"\"{name}\" must be a text");

    /// <summary>Reads an integer of at least -1.</summary>
    /// <param name="name">The field.</param>
    /// <param name="otherwise">The default value, or null if the field is required.</param>
    /// <exception cref="HistoryException">The field is not such an integer.</exception>
    public long Number(string name, long? otherwise = null)
    {
        if (otherwise is { } value && !Has(name)) { return value; }
        return _json.TryGetProperty(name, out JsonElement member)
            && member.ValueKind == JsonValueKind.Number && member.TryGetInt64(out long number) && number >= -1
            ? number
            : throw Bad($"\"{name}\" must be a whole number, 0 or more");
    }

    /// <summary>Reads an optional Boolean, which defaults to false.</summary>
    /// <exception cref="HistoryException">The field is not a Boolean.</exception>
    public bool Flag(string name) => Has(name) && RequiredFlag(name);

    /// <summary>Reads a required Boolean.</summary>
    /// <exception cref="HistoryException">The field is missing or not a Boolean.</exception>
    public bool RequiredFlag(string name) =>
        _json.TryGetProperty(name, out JsonElement member) && member.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? member.GetBoolean()
            : throw Bad($"\"{name}\" must be true or false");

    /// <summary>Reads a nested object.</summary>
    /// <exception cref="HistoryException">The field is missing or not an object.</exception>
    public JsonMembers Object(string name) => Of(name, _json.TryGetProperty(name, out JsonElement member) ? member : default);

    /// <summary>Reads a list of objects.</summary>
    /// <exception cref="HistoryException">The field is not a list of objects.</exception>
    public JsonMembers[] List(string name, bool isOptional = false)
    {
        if (isOptional && !Has(name)) { return []; }
        if (!_json.TryGetProperty(name, out JsonElement member) || member.ValueKind != JsonValueKind.Array) { throw Bad($"\"{name}\" must be a list"); }
        var list = new JsonMembers[member.GetArrayLength()];
        int count = 0;
        foreach (JsonElement item in member.EnumerateArray()) { list[count++] = Of(name, item); }
        return list;
    }

    /// <summary>Reads an optional list of strings, which defaults to empty.</summary>
    /// <exception cref="HistoryException">The field is not a list of strings.</exception>
    public IEnumerable<string> Texts(string name)
    {
        if (!Has(name)) { return []; }
        JsonElement member = _json.GetProperty(name);
        return member.ValueKind == JsonValueKind.Array && member.EnumerateArray().All(i => i.ValueKind == JsonValueKind.String)
            ? member.EnumerateArray().Select(i => i.GetString()!)
            : throw Bad($"\"{name}\" must be a list of texts");
    }

    /// <summary>Creates the exception for a problem in this line.</summary>
    public HistoryException Bad(string problem) => new(line, problem + ".");

    private JsonMembers Of(string name, JsonElement element) =>
        element.ValueKind == JsonValueKind.Object ? new JsonMembers(line, element) : throw Bad($"\"{name}\" must hold objects");
}
