using System.Text.Json;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>One object of a definitions file. It reports wrong fields, and those that nothing has read.</summary>
/// <param name="json">The object.</param>
/// <param name="path">Its place in the file, such as <c>queues[3]</c>.</param>
/// <param name="findings">Gets the reports.</param>
internal sealed class FileObject(JsonElement json, string path, Findings findings)
{
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);

    /// <summary>What reports call it. The reader sets it once it knows the name.</summary>
    public string Subject { get; set; } = path;

    /// <summary>Returns a field, or null if it is absent or null.</summary>
    public JsonElement? Field(string name)
    {
        _read.Add(name);
        return json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
    }

    /// <summary>Returns a string, or null if the field is absent.</summary>
    public string? Text(string name)
    {
        if (Field(name) is not { } value) { return null; }
        if (value.ValueKind == JsonValueKind.String) { return value.GetString(); }
        Error($"'{name}' must be a string in quotes");
        return "";
    }

    /// <summary>Returns a string that must be present.</summary>
    public string Required(string name)
    {
        if (Text(name) is { } text) { return text; }
        Error($"'{name}' is missing");
        return "";
    }

    /// <summary>Returns a Boolean. Like RabbitMQ, it accepts one in quotes.</summary>
    public bool Flag(string name, bool otherwise = false)
    {
        if (Field(name) is not { } value) { return otherwise; }
        if (!bool.TryParse(value.ToString(), out bool flag)) { Error($"'{name}' must be true or false"); }
        return flag;
    }

    /// <summary>Returns the fields of an object. Old exports write an empty one as <c>[]</c>.</summary>
    public Dictionary<string, JsonElement> Table(string name) =>
        Inner(name)?.Fields.ToDictionary(static one => one.Name, static one => one.Value, StringComparer.Ordinal) ?? [];

    /// <summary>Returns a nested object, or null if it is absent or empty.</summary>
    public FileObject? Inner(string name)
    {
        if (Field(name) is not { } value) { return null; }
        if (value.ValueKind == JsonValueKind.Object) { return new(value, Subject, findings); }
        if (value.ValueKind != JsonValueKind.Array || value.GetArrayLength() > 0)
        {
            Error($"'{name}' must be an object");
        }

        return null;
    }

    /// <summary>Reads each object of an array, and then reports its unread fields.</summary>
    public void Each(string name, Action<FileObject> read)
    {
        if (Field(name) is not { } list) { return; }
        if (list.ValueKind != JsonValueKind.Array)
        {
            Error($"'{name}' must be an array");
            return;
        }

        foreach ((int index, JsonElement item) in list.EnumerateArray().Index())
        {
            var entry = new FileObject(item, $"{name}[{index}]", findings);
            if (item.ValueKind != JsonValueKind.Object) { entry.Error("it must be an object"); }
            else
            {
                read(entry);
                entry.ReportUnread();
            }
        }
    }

    /// <summary>Reports an error.</summary>
    public void Error(string problem) => findings.Error(Subject, problem);

    /// <summary>Reports that the whole object is left out.</summary>
    public void Skip(string reason)
    {
        findings.Skip(Subject, reason);
        _read.UnionWith(Fields.Select(static field => field.Name));
    }

    /// <summary>Reports those of these fields that have a value as left out.</summary>
    public void SkipFields(string reason, params string[] names)
    {
        foreach (string name in names.Where(name => Field(name)?.ToString() is not (null or "" or "[]" or "{}")))
        {
            findings.Skip($"'{name}' of {Subject}", reason);
        }
    }

    /// <summary>Reports the fields that nothing has read.</summary>
    public void ReportUnread()
    {
        foreach (JsonProperty field in Fields.Where(field => !_read.Contains(field.Name)))
        {
            findings.Skip($"'{field.Name}' of {Subject}", "The import does not know these fields.");
        }
    }

    private JsonElement.ObjectEnumerator Fields => json.EnumerateObject();
}
