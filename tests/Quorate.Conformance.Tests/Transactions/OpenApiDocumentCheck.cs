using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Json.Schema;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Validates exchanges against an OpenAPI document, and remembers which parts of it they have used.</summary>
/// <param name="text">The document.</param>
internal sealed class OpenApiDocumentCheck(string text)
{
    private const string Definitions = "/$defs/";

    private readonly HashSet<string> _used = [];
    private readonly HashSet<string> _answers = [];
    private readonly Dictionary<JsonNode, JsonSchema> _parsed = [];
    private readonly EvaluationOptions _options = new() { OutputFormat = OutputFormat.Hierarchical };

    /// <summary>The document, whose schemas refer to each other as those of a JSON Schema do.</summary>
    public JsonNode Json { get; } =
        JsonNode.Parse(text.Replace("#/components/schemas/", $"#{Definitions}", StringComparison.Ordinal))!;

    public JsonNode Schemas => Json["components"]!["schemas"]!;

    /// <summary>Each path with each of its statuses.</summary>
    public IEnumerable<(string Path, string Status)> Answers =>
        from path in Json["paths"]!.AsObject()
        from response in OperationOf(path.Key)["responses"]!.AsObject()
        select (path.Key, response.Key);

    /// <summary>Each status with each of its error codes.</summary>
    public IEnumerable<string> Codes =>
        (from answer in Answers
         let schema = ResponseOf(answer.Path, answer.Status)["content"]!["application/json"]?["schema"]
         from code in schema?["allOf"]?[1]!["properties"]!["error"]!["properties"]!["code"]!["enum"]!.AsArray() ?? []
         select $"{answer.Status} {code}").Distinct();

    /// <summary>The paths with a status that no exchange has had.</summary>
    public IEnumerable<string> UnusedAnswers =>
        Answers.Select(static one => $"{one.Path} {one.Status}").Except(_answers);

    /// <summary>The fields, operations and alternatives that no accepted request and no answer has had.</summary>
    public IEnumerable<string> UnusedSchemas => Schemas.AsObject()
        .SelectMany(static schema => PlacesIn(schema.Value, Definitions + schema.Key)).Except(_used);

    public JsonNode OperationOf(string path) => Assert.Single(Json["paths"]![path]!.AsObject()).Value!;

    public void CheckRequest(string path, string body) =>
        Validate(OperationOf(path)["requestBody"]!["content"]!["application/json"]!["schema"]!, body);

    public void CheckAnswer(string path, int status, string? mediaType, string body)
    {
        JsonNode? content =
            ResponseOf(path, status.ToString(CultureInfo.InvariantCulture))["content"]![mediaType ?? ""];
        Assert.True(content is not null, $"{path} answered {status} with {mediaType}, which the document lacks.");
        if (mediaType == "application/json") { Validate(content["schema"]!, body); }
        _answers.Add($"{path} {status}");
    }

    private static IEnumerable<string> PlacesIn(JsonNode? node, string place) => node switch
    {
        JsonObject fields => fields.SelectMany(field => Below(field.Value, place, field.Key)),
        JsonArray items => items.SelectMany((item, index) => Below(item, place, $"{index}")),
        _ => [],
    };

    private static IEnumerable<string> Below(JsonNode? node, string place, string name) =>
        PlacesIn(node, $"{place}/{name}")
            .Concat(place.Split('/')[^1] is "properties" or "anyOf" or "prefixItems" ? [$"{place}/{name}"] : []);

    private JsonNode ResponseOf(string path, string status)
    {
        JsonNode? response = OperationOf(path)["responses"]![status];
        Assert.True(response is not null, $"{path} answered {status}, which the document lacks.");
        return (string?)response["$ref"] is { } name
            ? Json["components"]!["responses"]![name.Split('/')[^1]]!
            : response;
    }

    private void Validate(JsonNode schema, string body)
    {
        if (!_parsed.TryGetValue(schema, out JsonSchema? parsed))
        {
            _parsed[schema] = parsed = JsonSchema.FromText(
                $$"""{"$defs":{{Schemas.ToJsonString()}},"allOf":[{{schema.ToJsonString()}}]}""",
                new() { Dialect = Dialect.Draft202012, SchemaRegistry = new() });
        }

        EvaluationResults results = parsed.Evaluate(JsonElement.Parse(body), _options);
        Assert.True(results.IsValid, $"{body} does not match {schema.ToJsonString()}.");
        Note(results, "");
    }

    // The evaluation path passes through references, so it starts again at each one.
    private void Note(EvaluationResults results, string place)
    {
        _used.Add(place);
        foreach (EvaluationResults inner in results.Details?.Where(static inner => inner.IsValid) ?? [])
        {
            string step = inner.EvaluationPath.ToString()[results.EvaluationPath.ToString().Length..];
            if (step == "/items/items") { step = "/items"; } // JsonSchema.Net 8 repeats the keyword.
            Note(inner, step == "/$ref" ? Uri.UnescapeDataString(inner.SchemaLocation.Fragment[1..]) : place + step);
        }
    }
}
