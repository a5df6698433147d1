using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Typed access to the fields of an event or a nested object, for models that need more than a key and a value.
/// </summary>
/// <param name="line">The line number for error messages, or 0.</param>
/// <param name="json">A JSON object.</param>
internal readonly struct JsonFields(int line, JsonElement json)
{
    private readonly JsonElement _json = json;

    /// <summary>True if the field is present and not null.</summary>
    public bool Has(string name) =>
        _json.TryGetProperty(name, out JsonElement property) && property.ValueKind is not (JsonValueKind.Null or JsonValueKind.Undefined);

    /// <summary>Reads a string.</summary>
    /// <exception cref="HistoryException">The field is missing or not a string.</exception>
    public string GetString(string name) =>
        _json.TryGetProperty(name, out JsonElement property) && property.ValueKind == JsonValueKind.String
            ? property.GetString()!
            : throw Error($"\"{name}\" must be a text");

    /// <summary>Reads an integer that is greater than or equal to -1.</summary>
    /// <param name="name">The field.</param>
    /// <param name="defaultValue">The default value, or null if the field is required.</param>
    /// <exception cref="HistoryException">
    /// A required field is missing, or the field is not an integer in that range.
    /// </exception>
    public long GetInt64(string name, long? defaultValue = null)
    {
        if (defaultValue is { } value && !Has(name)) { return value; }
        return _json.TryGetProperty(name, out JsonElement property)
            && property.ValueKind == JsonValueKind.Number && property.TryGetInt64(out long number) && number >= -1
            ? number
            : throw Error($"\"{name}\" must be a whole number, 0 or more");
    }

    /// <summary>Reads an optional Boolean, which defaults to false.</summary>
    /// <exception cref="HistoryException">The field is not a Boolean.</exception>
    public bool GetFlag(string name) => Has(name) && GetRequiredFlag(name);

    /// <summary>Reads a required Boolean.</summary>
    /// <exception cref="HistoryException">The field is missing or not a Boolean.</exception>
    public bool GetRequiredFlag(string name) =>
        _json.TryGetProperty(name, out JsonElement property) && property.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? property.GetBoolean()
            : throw Error($"\"{name}\" must be true or false");

    /// <summary>Reads a nested object.</summary>
    /// <exception cref="HistoryException">The field is missing or not an object.</exception>
    public JsonFields GetObject(string name) => AsObject(name, _json.TryGetProperty(name, out JsonElement property) ? property : default);

    /// <summary>Reads a list of objects.</summary>
    /// <exception cref="HistoryException">The field is not a list of objects.</exception>
    public JsonFields[] GetObjects(string name, bool isOptional = false)
    {
        if (isOptional && !Has(name)) { return []; }
        if (!_json.TryGetProperty(name, out JsonElement property) || property.ValueKind != JsonValueKind.Array) { throw Error($"\"{name}\" must be a list"); }
        var list = new JsonFields[property.GetArrayLength()];
        int count = 0;
        foreach (JsonElement item in property.EnumerateArray()) { list[count++] = AsObject(name, item); }
        return list;
    }

    /// <summary>Reads an optional list of strings, which defaults to empty.</summary>
    /// <exception cref="HistoryException">The field is not a list of strings.</exception>
    public IEnumerable<string> GetStrings(string name)
    {
        if (!Has(name)) { return []; }
        JsonElement property = _json.GetProperty(name);
        return property.ValueKind == JsonValueKind.Array && property.EnumerateArray().All(i => i.ValueKind == JsonValueKind.String)
            ? property.EnumerateArray().Select(i => i.GetString()!)
            : throw Error($"\"{name}\" must be a list of texts");
    }

    /// <summary>Creates the exception for a problem in this line.</summary>
    public HistoryException Error(string problem) => new(line, problem + ".");

    private JsonFields AsObject(string name, JsonElement element) =>
        element.ValueKind == JsonValueKind.Object ? new JsonFields(line, element) : throw Error($"\"{name}\" must hold objects");
}
