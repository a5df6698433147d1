using System.Text.Json.Nodes;
using Amazon.DynamoDBv2.Model;
using Quorate.Client;
using Item = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;

namespace Quorate.Aws;

/// <summary>The methods of <see cref="DynamoDbPart"/> with the AWS SDK's <see cref="AttributeValue"/>.</summary>
public static class DynamoDbPartExtensions
{
    /// <summary>Reads a whole item now. The transaction commits only if the item has not changed by then.</summary>
    /// <returns>Null if the item does not exist.</returns>
    /// <exception cref="InvalidOperationException">The transaction has updated the item.</exception>
    public static Task<Item?> GetItemAsync(this DynamoDbPart part, string table, Item key)
    {
        ArgumentNullException.ThrowIfNull(part);

        // An async method would hide from the transaction which of its tasks has started the read.
        return ConvertAsync(part.GetAsync(table, ToValues(key)));

        static async Task<Item?> ConvertAsync(Task<Dictionary<string, DynamoDbValue>?> read) =>
            (await read.ConfigureAwait(false))?.ToDictionary(
                static one => one.Key,
                static one => FromJson(JsonNode.Parse(one.Value.ToString(), null, new() { MaxDepth = 256 })));
    }

    /// <summary>Creates an item at the commit, or replaces all attributes of an existing one.</summary>
    public static void PutItem(this DynamoDbPart part, string table, Item item)
    {
        ArgumentNullException.ThrowIfNull(part);
        part.Put(table, ToValues(item));
    }

    /// <inheritdoc cref="DynamoDbPart.Update"/>
    public static void UpdateItem(
        this DynamoDbPart part, string table, Item key, string update, Item? values = null,
        Dictionary<string, string>? names = null)
    {
        ArgumentNullException.ThrowIfNull(part);
        part.Update(table, ToValues(key), update, ToValues(values ?? []), names);
    }

    /// <inheritdoc cref="DynamoDbPart.Delete"/>
    public static void DeleteItem(this DynamoDbPart part, string table, Item key)
    {
        ArgumentNullException.ThrowIfNull(part);
        part.Delete(table, ToValues(key));
    }

    /// <inheritdoc cref="DynamoDbPart.Require"/>
    public static void RequireItem(
        this DynamoDbPart part, string table, Item key, string condition, Item? values = null,
        Dictionary<string, string>? names = null)
    {
        ArgumentNullException.ThrowIfNull(part);
        part.Require(table, ToValues(key), condition, ToValues(values ?? []), names);
    }

    private static Dictionary<string, DynamoDbValue> ToValues(Item item)
    {
        ArgumentNullException.ThrowIfNull(item);
        return item.ToDictionary(
            static one => one.Key, static one => DynamoDbValue.FromJson(ToJson(one.Value).ToJsonString()));
    }

    private static JsonNode ToJson(AttributeValue value)
    {
        ArgumentNullException.ThrowIfNull(value);
        var json = new JsonObject();
        if (value.S is { } text) { json["S"] = Checked(text); }
        if (value.N is { } number) { json["N"] = number; }
        if (value.B is { } bytes) { json["B"] = Base64(bytes); }
        if (value.BOOL is { } flag) { json["BOOL"] = flag; }
        if (value.NULL is { } isNull) { json["NULL"] = isNull; }
        if (value.SS is { Count: > 0 }) { json["SS"] = ArrayOf(value.SS, static one => Checked(one)); }
        if (value.NS is { Count: > 0 }) { json["NS"] = ArrayOf(value.NS, static one => one); }
        if (value.BS is { Count: > 0 }) { json["BS"] = ArrayOf(value.BS, static one => Base64(one)); }
        if (value.IsLSet) { json["L"] = ArrayOf(value.L, ToJson); }
        if (value.IsMSet)
        {
            json["M"] = new JsonObject(
                value.M.Select(static one => KeyValuePair.Create(Checked(one.Key), (JsonNode?)ToJson(one.Value))));
        }

        return json.Count == 1
            ? json
            : throw new ArgumentException("An AttributeValue must have exactly one type, and a set cannot be empty.");
    }

    private static AttributeValue FromJson(JsonNode? json)
    {
        (string type, JsonNode? value) = json!.AsObject().Single();
        return type switch
        {
            "S" => new() { S = Text(value) },
            "N" => new() { N = Text(value) },
            "B" => new() { B = Bytes(value) },
            "BOOL" => new() { BOOL = value!.GetValue<bool>() },
            "NULL" => new() { NULL = true },
            "SS" => new() { SS = [.. value!.AsArray().Select(Text)] },
            "NS" => new() { NS = [.. value!.AsArray().Select(Text)] },
            "BS" => new() { BS = [.. value!.AsArray().Select(Bytes)] },
            "L" => new() { IsLSet = true, L = [.. value!.AsArray().Select(FromJson)] },
            "M" => new()
            {
                IsMSet = true,
                M = value!.AsObject().ToDictionary(static one => one.Key, static one => FromJson(one.Value)),
            },
            _ => throw new InvalidOperationException($"'{type}' is not a type of DynamoDB."),
        };
    }

    // The conversion refuses an unpaired surrogate, which JSON would silently replace.
    private static string Checked(string text) => ((Blob)text).ToString();

    private static JsonArray ArrayOf<T>(List<T> items, Func<T, JsonNode> toJson) => new([.. items.Select(toJson)]);

    private static string Base64(MemoryStream bytes) => Convert.ToBase64String(bytes.ToArray());

    private static string Text(JsonNode? json) => json!.GetValue<string>();

    private static MemoryStream Bytes(JsonNode? json) => new(Convert.FromBase64String(Text(json)));
}
