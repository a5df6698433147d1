using System.Text;
using System.Text.Json;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>The #names and :values of a request, and which of them its expressions have used.</summary>
internal sealed class Placeholders
{
    public const string NamesMember = "ExpressionAttributeNames";
    public const string ValuesMember = "ExpressionAttributeValues";

    private const int MaxKeyLength = 255;

    // DynamoDB's limit for all placeholders. Here each use counts, because each use is a copy in the encoded tree.
    private const int MaxSubstitutedBytes = 2 * 1024 * 1024;

    private readonly Dictionary<string, string> _names;
    private readonly Dictionary<string, AttributeValue> _values;
    private readonly HashSet<string> _used = [];

    public Placeholders(Parameters request)
    {
        _names = ReadMap(request, NamesMember, '#', static json =>
            ValueJson.CheckName(Parameters.Expect(json, JsonValueKind.String).GetString()!));
        _values = ReadMap(request, ValuesMember, ':', ValueJson.ReadValue);
    }

    /// <summary>The size of the names and values, counted once for each use.</summary>
    public int SubstitutedBytes { get; private set; }

    /// <summary>Returns the name that a placeholder stands for, or null.</summary>
    public string? UseName(string key)
    {
        if (_names.TryGetValue(key, out string? name)) { Use(key, Encoding.UTF8.GetByteCount(name)); }
        return name;
    }

    /// <summary>Returns the value that a placeholder stands for, or null.</summary>
    public AttributeValue? UseValue(string key)
    {
        if (_values.TryGetValue(key, out AttributeValue? value)) { Use(key, value.Size); }
        return value;
    }

    /// <summary>Throws if a placeholder occurs in no expression.</summary>
    public void CheckAllUsed()
    {
        if (_used.Count == _names.Count + _values.Count) { return; }
        CheckUsed(NamesMember, _names.Keys);
        CheckUsed(ValuesMember, _values.Keys);
    }

    private static Dictionary<string, T> ReadMap<T>(
        Parameters request, string member, char mark, Func<JsonElement, T> read)
    {
        Dictionary<string, T> map = [];
        if (request.Member(member, JsonValueKind.Object) is not { } json) { return map; }
        if (json.GetPropertyCount() > ExpressionFormat.MaxNodes)
        {
            throw new ValidationException($"{member} has more than {ExpressionFormat.MaxNodes} entries");
        }

        foreach (JsonProperty property in json.EnumerateObject())
        {
            string key = property.Name;
            if (key.Length is < 2 or > MaxKeyLength || key[0] != mark || Tokens.EndOfWord(key, 1) < key.Length)
            {
                throw new ValidationException(
                    $"{member} contains invalid key: Syntax error; key: \"{Parameters.Echo(key)}\"");
            }

            try
            {
                map[key] = read(property.Value);
            }
            catch (ValidationException error)
            {
                throw new ValidationException($"{member} contains invalid value: {error.Message} for key {key}", error);
            }
        }

        return map.Count > 0 ? map : throw new ValidationException($"{member} must not be empty");
    }

    private void Use(string key, int bytes)
    {
        _used.Add(key);
        SubstitutedBytes += bytes;
        if (SubstitutedBytes > MaxSubstitutedBytes)
        {
            throw new ValidationException(
                $"The names and values used in expressions exceed the maximum size of {MaxSubstitutedBytes} bytes");
        }
    }

    private void CheckUsed(string member, IEnumerable<string> keys)
    {
        string unused = Parameters.Echo(string.Join(", ", keys.Except(_used)));
        if (unused.Length == 0) { return; }
        throw new ValidationException($"Value provided in {member} unused in expressions: keys: {{{unused}}}");
    }
}
