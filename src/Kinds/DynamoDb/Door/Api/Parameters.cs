using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api;

/// <summary>Reads the members of a request, or of an object in it, and checks their constraints.</summary>
/// <remarks>
/// A wrong JSON type throws at once. DynamoDB reports broken constraints together, so they are collected, and the
/// values may be used only after <see cref="Check"/>. A member that is null counts as absent.
/// </remarks>
internal sealed class Parameters
{
    private const int MinNameLength = 3;
    private const int MaxNameLength = 255;

    // These keep an error small, however large its request is.
    private const int MaxViolations = 10;
    private const int MaxEchoLength = 1024;

    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    private readonly List<string> _violations;
    private readonly string _prefix;

    /// <summary>Starts to read a request.</summary>
    public Parameters(JsonElement request)
        : this(request, "", [])
    {
    }

    private Parameters(JsonElement json, string prefix, List<string> violations) =>
        (Json, _prefix, _violations) = (json, prefix, violations);

    /// <summary>The object.</summary>
    public JsonElement Json { get; }

    /// <summary>Returns a value, or throws if it has another JSON type.</summary>
    public static JsonElement Expect(JsonElement value, JsonValueKind kind) =>
        value.ValueKind == kind ? value : throw WrongType(value, kind.ToString());

    /// <summary>Shortens a part of a request that an error repeats.</summary>
    public static string Echo(string text) =>
        text.Length <= MaxEchoLength ? text : $"{text[..(MaxEchoLength - 5)]}...{text[^2..]}";

    /// <summary>Returns the beginning of an array, for an error.</summary>
    public static string Echo(JsonElement array)
    {
        ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(array);
        return text.Length <= MaxEchoLength
            ? Encoding.UTF8.GetString(text)
            : $"{Encoding.UTF8.GetString(text[..MaxEchoLength])}...]";
    }

    /// <summary>Throws if any constraint of the request is broken.</summary>
    public void Check()
    {
        if (_violations.Count == 0) { return; }
        throw DynamoDbException.Validation(Counted(_violations));
    }

    /// <summary>Returns the message of DynamoDB's request validator.</summary>
    public static string Counted(IReadOnlyList<string> problems) =>
        $"{problems.Count} validation {(problems.Count == 1 ? "error" : "errors")} detected: "
        + string.Join("; ", problems);

    /// <summary>True if the member is present.</summary>
    public bool Has(string name) => Find(name) is not null;

    /// <summary>Requires members to be present.</summary>
    public Parameters Require(params ReadOnlySpan<string> names)
    {
        foreach (string name in names)
        {
            if (!Has(name)) { Violate(name, null, "Member must not be null"); }
        }

        return this;
    }

    /// <summary>Reads a member of a given JSON type.</summary>
    public JsonElement? Member(string name, JsonValueKind kind) => Find(name) is { } value ? Expect(value, kind) : null;

    /// <summary>Reads a string with a length in the given range.</summary>
    public string? String(string name, int min = 0, int max = int.MaxValue)
    {
        string? text = Member(name, JsonValueKind.String)?.GetString();
        if (text is not null && LengthRule(text.Length, min, max) is { } rule) { Violate(name, text, rule); }
        return text;
    }

    /// <summary>Reads one of a fixed set of strings.</summary>
    public string? Choice(string name, params ReadOnlySpan<string> choices)
    {
        string? text = String(name);
        if (text is null || choices.Contains(text)) { return text; }
        Violate(name, text, $"Member must satisfy enum value set: [{string.Join(", ", choices)}]");
        return null;
    }

    /// <summary>Reads true or false.</summary>
    public bool? Bool(string name) => Find(name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.True } => true,
        { ValueKind: JsonValueKind.False } => false,
        { } other => throw WrongType(other, "Boolean"),
    };

    /// <summary>Reads an integer in the given range.</summary>
    public long? Integer(string name, long min, long max = int.MaxValue)
    {
        if (Member(name, JsonValueKind.Number) is not { } value) { return null; }
        if (!value.TryGetInt64(out long number)) { throw WrongType(value, "Integer"); }
        if (number < min) { Violate(name, $"{number}", $"Member must have value greater than or equal to {min}"); }
        if (number > max) { Violate(name, $"{number}", $"Member must have value less than or equal to {max}"); }
        return number;
    }

    /// <summary>Reads an item or a key.</summary>
    public Item? Item(string name) => Find(name) is { } value ? ValueJson.ReadItem(value) : null;

    /// <summary>Reads the name of a table or of an index.</summary>
    public string? Name(string name) => String(name) is { } text ? CheckName(name, text) : null;

    /// <summary>Reads <c>TableName</c>, and throws at once if it is wrong, as DynamoDB does.</summary>
    public string TableName()
    {
        if (String("TableName", min: 1) is not { } text)
        {
            Require("TableName");
            text = "";
        }

        Check();
        return TableName("TableName", text);
    }

    /// <summary>Returns the table that a name or an ARN in a member refers to, or throws.</summary>
    public string TableName(string member, string nameOrArn)
    {
        string table = CheckName(member, Arn.TableOf(nameOrArn) ?? nameOrArn);
        Check();
        return table;
    }

    /// <summary>Reads a nested object.</summary>
    public Parameters? Object(string name) => Find(name) is { } value ? Nested(name, value) : null;

    /// <summary>Continues with an object at a path below this one.</summary>
    public Parameters Nested(string path, JsonElement value) =>
        new(Expect(value, JsonValueKind.Object), $"{PathOf(path)}.", _violations);

    /// <summary>Reads an array of objects. The result is empty if the array is absent or has a wrong length.</summary>
    public Parameters[] Objects(string name, int min, int max) =>
        [.. Elements(name, min, max).Select((value, index) => Nested($"{name}.{index + 1}.member", value))];

    /// <summary>Reads an array of strings, each of 1 to <paramref name="maxLength"/> characters.</summary>
    public string[] Strings(string name, int min, int max, int maxLength)
    {
        string[] texts =
            [.. Elements(name, min, max).Select(static value => Expect(value, JsonValueKind.String).GetString()!)];
        foreach (string text in texts)
        {
            if (LengthRule(text.Length, 1, maxLength) is { } rule) { Violate(name, text, rule); }
        }

        return texts;
    }

    /// <summary>Records a broken constraint.</summary>
    public void Violate(string name, string? value, string rule) =>
        Record($"Value {(value is null ? "null" : $"'{Echo(value)}'")} at '{PathOf(name)}'", rule);

    /// <summary>Records a broken constraint in the form without the value, which a few calls use.</summary>
    public void ViolateAt(string path, string rule) => Record($"Value at '{path}'", rule);

    /// <summary>Returns the constraint that a length breaks, or null.</summary>
    public static string? LengthRule(int length, int min, int max) =>
        length < min ? $"Member must have length greater than or equal to {min}"
        : length > max ? $"Member must have length less than or equal to {max}"
        : null;

    private static DynamoDbException WrongType(JsonElement value, string expected) =>
        DynamoDbException.Serialization($"{value.ValueKind} value cannot be converted to {expected}");

    private JsonElement? Find(string name) =>
        Json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

    private JsonElement[] Elements(string name, int min, int max)
    {
        if (Member(name, JsonValueKind.Array) is not { } array) { return []; }
        if (LengthRule(array.GetArrayLength(), min, max) is not { } rule) { return [.. array.EnumerateArray()]; }
        Violate(name, Echo(array), rule);
        return [];
    }

    private string CheckName(string member, string text)
    {
        if (text.AsSpan().ContainsAnyExcept(NameCharacters))
        {
            Violate(member, text, "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+");
        }

        if (LengthRule(text.Length, MinNameLength, MaxNameLength) is { } rule) { Violate(member, text, rule); }
        return text;
    }

    private void Record(string subject, string rule)
    {
        if (_violations.Count < MaxViolations) { _violations.Add($"{subject} failed to satisfy constraint: {rule}"); }
    }

    private string PathOf(string name) => $"{_prefix}{char.ToLowerInvariant(name[0])}{name.AsSpan(1)}";
}
