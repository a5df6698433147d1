using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>Uses one table through one member. It never retries, so a test sees every failure.</summary>
internal sealed class ItemClient(string host, int port) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new($"http://{host}:{port}"),
    };

    /// <summary>Creates the table, and waits until it is active.</summary>
    public async Task CreateTableAsync()
    {
        await CallAsync("CreateTable", """
            "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}]
            """);
        await Eventually.HoldsAsync(async () =>
            Assert.Equal("ACTIVE", (string?)(await CallAsync("DescribeTable"))["Table"]!["TableStatus"]));
    }

    /// <summary>Writes an item, with the keyspace's W or another.</summary>
    public Task PutAsync(string key, string? sites = null) => CallAsync("PutItem", $"\"Item\": {KeyOf(key)}", sites);

    /// <summary>Writes an item with a text, which must need no escapes.</summary>
    public Task PutTextAsync(string key, string text) =>
        CallAsync("PutItem", $$""" "Item": {"k": {"S": "{{key}}"}, "v": {"S": "{{text}}"} }""");

    public Task DeleteAsync(string key) => CallAsync("DeleteItem", $"\"Key\": {KeyOf(key)}");

    /// <summary>Waits until a scan returns exactly these keys.</summary>
    public Task ExpectAsync(params IEnumerable<string> keys) => Eventually.HoldsAsync(async () => Assert.Equal(
        keys.Order(StringComparer.Ordinal),
        (await CallAsync("Scan"))["Items"]!.AsArray().Select(static item => (string)item!["k"]!["S"]!)
            .Order(StringComparer.Ordinal)));

    public void Dispose() => _http.Dispose();

    private static string KeyOf(string key) => $$"""{"k": {"S": "{{key}}"} }""";

    private async Task<JsonNode> CallAsync(string operation, string? fields = null, string? sites = null)
    {
        string body = $$"""{"TableName": "items"{{(fields is null ? "" : ", " + fields)}} }""";
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Content = new StringContent(body) };
        request.Content.Headers.ContentType = new("application/x-amz-json-1.0");
        request.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        if (sites is not null) { request.Headers.Add("quorate-write", sites); }
        using HttpResponseMessage response = await _http.SendAsync(request);
        string answer = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{operation} at {_http.BaseAddress} failed: {answer}");
        return JsonNode.Parse(answer)!;
    }
}
