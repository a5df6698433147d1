using System.Text;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Registry;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Calls the schema registry of a door in memory. Its JSON has single quotes.</summary>
internal static class RegistryClient
{
    public static HttpClient ConnectRegistry(this KafkaDoor door, string? login = null)
    {
        var client = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, _) => new(new DoorStream(
                connection => RegistryConnection.ServeAsync(connection, door.Keyspace, [], default, default),
                "10.0.0.1")),
        });
        client.DefaultRequestHeaders.Authorization =
            login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        return client;
    }

    /// <summary>Returns a request's body with a schema and further fields.</summary>
    public static string Body(string schema, string more = "") =>
        $"{{'schema':'{schema.Replace("'", "\\'", StringComparison.Ordinal)}'{(more.Length > 0 ? "," : "")}{more}}}";

    /// <summary>Sends a request such as <c>GET /subjects</c>. Returns the response, or "error" and its code.</summary>
    public static async Task<string> AskAsync(this HttpClient client, string line, string? body = null)
    {
        using var request = new HttpRequestMessage(new(line.Split(' ')[0]), $"http://registry{line.Split(' ')[1]}");
        request.Content = body is null ? null : new StringContent(body.Replace('\'', '"'));
        using HttpResponseMessage response = await client.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        if (response.IsSuccessStatusCode) { return text.Replace('"', '\''); }
        string code = $"{JsonNode.Parse(text)!["error_code"]}";
        Assert.Equal(code[..3], $"{(int)response.StatusCode}");
        return $"error {code}";
    }

    public static async Task ExpectAsync(this HttpClient client, string expected, string line, string? body = null) =>
        Assert.Equal($"{line}: {expected}", $"{line}: {await client.AskAsync(line, body)}");

    /// <summary>Returns a field of a successful response.</summary>
    public static async Task<string> FieldAsync(this HttpClient client, string field, string line, string? body = null)
    {
        string text = await client.AskAsync(line, body);
        Assert.StartsWith("{", text, StringComparison.Ordinal);
        return $"{JsonNode.Parse(text.Replace('\'', '"'))![field]}";
    }

    public static Task<string> RegisterAsync(this HttpClient client, string subject, string schema, string more = "") =>
        client.FieldAsync("id", $"POST /subjects/{subject}/versions", Body(schema, more));
}
