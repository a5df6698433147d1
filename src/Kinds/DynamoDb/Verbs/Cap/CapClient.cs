using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>An item of the comparison's table.</summary>
/// <param name="Key">Its partition key.</param>
/// <param name="Tick">When it was written.</param>
/// <param name="Member">The member whose client wrote it.</param>
internal sealed record CapItem(string Key, int Tick, string Member)
{
    /// <summary>The start of the keys that all clients write. Each of these has one item.</summary>
    public const string SharedPrefix = "cart-";

    public bool IsShared => Key.StartsWith(SharedPrefix, StringComparison.Ordinal);

    public static CapItem Parse(JsonNode? item) => new(
        (string)item!["id"]!["S"]!, int.Parse((string)item["tick"]!["N"]!, CultureInfo.InvariantCulture),
        (string)item["writer"]!["S"]!);
}

/// <summary>A response.</summary>
/// <param name="Outcome">What it means.</param>
/// <param name="Json">Its body, or null if none arrived.</param>
internal sealed record CapResponse(CapOutcome Outcome, JsonNode? Json)
{
    public bool IsOk => Outcome == CapOutcome.Ok;

    public IEnumerable<JsonNode?> Items => Json?[nameof(Items)]?.AsArray() ?? Enumerable.Empty<JsonNode?>();

    public string Error => (string?)Json?["message"] ?? "A member did not respond.";
}

/// <summary>A DynamoDB client of one keyspace on one member. It never retries.</summary>
internal sealed class CapClient(HttpClient http, string member, Uri url, CancellationToken stop)
{
    private const string Table = "events";

    private static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan OtherTimeout = TimeSpan.FromSeconds(5);

    public string Member => member;

    public async Task<CapResponse> CreateTableAsync()
    {
        CapResponse response = await SendAsync("CreateTable", OtherTimeout, $$"""
            {"TableName":"{{Table}}","BillingMode":"PAY_PER_REQUEST",
            "KeySchema":[{"AttributeName":"id","KeyType":"HASH"},{"AttributeName":"n","KeyType":"RANGE"}],
            "AttributeDefinitions":[
            {"AttributeName":"id","AttributeType":"S"},{"AttributeName":"n","AttributeType":"N"}]}
            """);
        string type = (string?)response.Json?["__type"] ?? "";
        return type.EndsWith("#ResourceInUseException", StringComparison.Ordinal) ? new(CapOutcome.Ok, null) : response;
    }

    public Task<CapResponse> PutAsync(CapItem item) => SendAsync("PutItem", LoadTimeout, $$"""
        {"TableName":"{{Table}}","Item":{"id":{"S":"{{item.Key}}"},"n":{"N":"{{(item.IsShared ? 0 : item.Tick)}}"},
        "tick":{"N":"{{item.Tick}}"},"writer":{"S":"{{item.Member}}"} } }
        """);

    public Task<CapResponse> ReadNewestAsync(string key) => SendAsync("Query", LoadTimeout, $$"""
        {"TableName":"{{Table}}","Limit":1,"ScanIndexForward":false,"KeyConditionExpression":"id = :key",
        "ExpressionAttributeValues":{":key":{"S":"{{key}}"} } }
        """);

    /// <summary>Reads all items at a consistency level. The longest run writes less than one page.</summary>
    public Task<CapResponse> ScanAsync(string level, string table = Table) =>
        SendAsync("Scan", OtherTimeout, $$"""{"TableName":"{{table}}"}""", level);

    private async Task<CapResponse> SendAsync(string operation, TimeSpan timeout, string json, string? level = null)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(stop);
        late.CancelAfter(timeout);
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new StringContent(json) };
        request.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        if (level is not null) { request.Headers.Add("quorate-read", level); }
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, late.Token);
            CapOutcome outcome = response.IsSuccessStatusCode ? CapOutcome.Ok
                : response.StatusCode < HttpStatusCode.InternalServerError ? CapOutcome.Refused
                : CapOutcome.Unknown;
            return new(outcome, JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(late.Token)));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return new(CapOutcome.Unknown, null);
        }
    }
}
