using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Client;

/// <summary>
/// The value of a DynamoDB attribute. Strings, numbers, Booleans and byte arrays convert implicitly. Use
/// <see cref="FromJson"/> and <see cref="ToString"/> for the other types.
/// </summary>
[SuppressMessage("Usage", "CA2225", Justification = "FromJson is the named form.")]
public sealed class DynamoDbValue
{
    private readonly JsonObject _json;

    private DynamoDbValue(JsonObject json) => _json = json;

    /// <summary>Creates a string.</summary>
    public static implicit operator DynamoDbValue(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return new(new() { ["S"] = value });
    }

    /// <summary>Creates a number.</summary>
    public static implicit operator DynamoDbValue(decimal value) =>
        new(new() { ["N"] = value.ToString(CultureInfo.InvariantCulture) });

    /// <summary>Creates a Boolean.</summary>
    public static implicit operator DynamoDbValue(bool value) => new(new() { ["BOOL"] = value });

    /// <summary>Creates a binary value.</summary>
    public static implicit operator DynamoDbValue(byte[] value) => new(new() { ["B"] = Convert.ToBase64String(value) });

    /// <summary>Reads a value of any type from DynamoDB's JSON, such as <c>{"SS":["red","blue"]}</c>.</summary>
    /// <exception cref="JsonException">The text is not a JSON object with one field.</exception>
    public static DynamoDbValue FromJson(string json) =>
        JsonNode.Parse(json, documentOptions: Calls.TransactionRpc.Limits) is JsonObject { Count: 1 } value
            ? new(value)
            : throw new JsonException("""A DynamoDB value is an object with one field, such as {"S":"text"}.""");

    /// <summary>Returns a string.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    public string AsString() => Field("S").GetValue<string>();

    /// <summary>Returns a number, rounded to the 28 digits of a decimal.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    /// <exception cref="OverflowException">The number is too large for a decimal.</exception>
    public decimal AsNumber() =>
        decimal.Parse(Field("N").GetValue<string>(), NumberStyles.Float, CultureInfo.InvariantCulture);

    /// <summary>Returns a Boolean.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    public bool AsBoolean() => Field("BOOL").GetValue<bool>();

    /// <summary>Returns a binary value.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    public byte[] AsBytes() => Convert.FromBase64String(Field("B").GetValue<string>());

    /// <summary>Returns the value in DynamoDB's JSON, such as <c>{"N":"42"}</c>.</summary>
    public override string ToString() => _json.ToJsonString();

    internal JsonNode ToJson() => _json.DeepClone();

    private JsonNode Field(string type) => _json[type]
        ?? throw new InvalidOperationException($"The value has the type {_json.GetAt(0).Key}, not {type}.");
}
