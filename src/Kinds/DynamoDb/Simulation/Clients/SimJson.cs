using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Builds requests and reads responses. It shares no code with the door.</summary>
/// <remarks>Requests are written with single quotes, which <see cref="SimTableClient"/> replaces.</remarks>
internal static class SimJson
{
    /// <summary>Returns an object with these members, leaving out the empty ones.</summary>
    public static string Map(params string[] members) =>
        $"{{{string.Join(',', members.Where(static member => member.Length > 0))}}}";

    /// <summary>Returns a member whose value is an object.</summary>
    public static string Nested(string name, params string[] members) => $"'{name}':{Map(members)}";

    /// <summary>Returns a string attribute.</summary>
    public static string S(string name, string value) => Nested(name, $"'S':'{value}'");

    /// <summary>Returns a number attribute.</summary>
    public static string N(string name, long value) => Nested(name, FormattableString.Invariant($"'N':'{value}'"));

    public static string Bind(params string[] values) => Nested("ExpressionAttributeValues", values);

    /// <summary>Returns the AttributeDefinitions for attributes such as <c>p:S</c>.</summary>
    public static string Attributes(params string[] attributes) => "'AttributeDefinitions':["
        + string.Join(',', attributes.Select(one => Map($"'AttributeName':'{one[..^2]}','AttributeType':'{one[^1]}'")))
        + "]";

    public static string Schema(string partition, string? sort = null) =>
        $"'KeySchema':[{{'AttributeName':'{partition}','KeyType':'HASH'}}"
        + (sort is null ? "]" : $",{{'AttributeName':'{sort}','KeyType':'RANGE'}}]");

    public static string IndexOn(string name, string partition, string? sort, string projection = "ALL") =>
        Map($"'IndexName':'{name}'", Schema(partition, sort), Nested("Projection", $"'ProjectionType':'{projection}'"));

    /// <summary>Returns the value of a number attribute, or null if it is missing.</summary>
    public static long? NumberIn(JsonNode? attribute) =>
        (string?)attribute?["N"] is { } text ? long.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns the elements of an array that may be missing.</summary>
    public static IEnumerable<JsonNode> Each(JsonNode? array) => array?.AsArray().OfType<JsonNode>() ?? [];

    /// <summary>Returns a text that is equal for equal items, of all attributes or of the named ones.</summary>
    public static string TextOf(JsonNode? item, IEnumerable<string>? names = null) => item is null
        ? "nothing"
        : string.Join(' ', item.AsObject().Where(one => names?.Contains(one.Key) != false)
            .Select(static one => $"{one.Key}={one.Value!.ToJsonString()}").Order(StringComparer.Ordinal));
}
