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

    /// <summary>Creates a string of one character.</summary>
    public static implicit operator DynamoDbValue(char value) => value.ToString();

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

    /// <summary>Returns a number. <see cref="ToString"/> has the digits of one that does not fit.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    /// <exception cref="OverflowException">A decimal cannot represent the number exactly.</exception>
    public decimal AsNumber()
    {
        string text = Field("N").GetValue<string>();
        decimal number = decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        return Canonical(number.ToString(CultureInfo.InvariantCulture)) == Canonical(text)
            ? number
            : throw new OverflowException($"A decimal cannot represent the number {text} exactly.");
    }

    /// <summary>Returns a Boolean.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    public bool AsBoolean() => Field("BOOL").GetValue<bool>();

    /// <summary>Returns a binary value.</summary>
    /// <exception cref="InvalidOperationException">The value has another type.</exception>
    public byte[] AsBytes() => Convert.FromBase64String(Field("B").GetValue<string>());

    /// <summary>Returns the value in DynamoDB's JSON, such as <c>{"N":"42"}</c>.</summary>
    public override string ToString() => _json.ToJsonString();

    internal JsonNode ToJson() => _json.DeepClone();

    /// <summary>Returns a text that is equal for equal values of a key attribute, such as 1 and 1.0.</summary>
    internal static string IdentityOf(JsonNode? value) =>
        value?["N"] is { } number ? $"N{Canonical(number.ToString())}"
        : value?["B"] is { } bytes ? $"B{Convert.ToHexString(Convert.FromBase64String(bytes.ToString()))}"
        : value?["S"] is { } text ? $"S{text}"
        : "";

    // The sign, the significant digits and the exponent. A number has up to 38 digits, which no built-in type holds.
    private static string Canonical(string number)
    {
        string[] halves = number.Trim().Split('e', 'E');
        string[] sides = halves[0].TrimStart('+', '-').Split('.');
        string digits = string.Concat(sides);
        long exponent = (halves.Length > 1 ? long.Parse(halves[1], CultureInfo.InvariantCulture) : 0)
            + sides[0].Length - (digits.Length - digits.TrimStart('0').Length);
        return digits.Trim('0') is { Length: > 0 } significant
            ? FormattableString.Invariant($"{(halves[0][0] == '-' ? '-' : '+')}{significant}e{exponent}")
            : "0";
    }

    private JsonNode Field(string type) => _json[type]
        ?? throw new InvalidOperationException($"The value has the type {_json.GetAt(0).Key}, not {type}.");
}
