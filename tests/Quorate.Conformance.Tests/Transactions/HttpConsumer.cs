using System.Text;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>A consumer at <c>/v1/messages</c>. Single quotes in its JSON stand for double quotes.</summary>
/// <param name="endpoint">The member that it asks.</param>
/// <param name="keyspace">Its keyspace.</param>
/// <param name="source">The fields that name its topic or queue.</param>
internal sealed class HttpConsumer(Uri endpoint, string keyspace, string source)
{
    private static readonly HttpClient Http = NewClient();

    private string? _cursor;

    public Uri Endpoint { get; set; } = endpoint;

    public (string Name, string Value)[] Headers { get; set; } = [];

    public static HttpConsumer OfTopic(Uri endpoint, string keyspace, string topic, string name = "one") =>
        new(endpoint, keyspace, $"'topic':'{topic}','group':'{topic}','consumer':'{name}'");

    public static HttpClient NewClient() =>
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.Deadline };

    /// <summary>The status, and the code if it is an error.</summary>
    public static string OutcomeOf(Answered answer) => answer.Status == 200 ? "200" : answer.Summary;

    public static List<string> ValuesOf(IEnumerable<JsonNode> messages) =>
        [.. messages.Select(static message => $"{message["value"]}")];

    /// <summary>Sends a request, and repeats it while the server asks for that.</summary>
    public async Task<Answered> PostAsync(string route, string request)
    {
        Answered? answer = null;
        await Eventually.TrueAsync(
            async () => (answer = await PostOnceAsync(route, request)).Status != 429, "an answer other than 429");
        return answer!;
    }

    public async Task<Answered> PostOnceAsync(string route, string request)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, new Uri(Endpoint, $"v1/{route}"));
        message.Content = new StringContent(request.Replace('\'', '"'), Encoding.UTF8);
        foreach ((string name, string value) in Headers) { message.Headers.Add(name, value); }
        using HttpResponseMessage response = await Http.SendAsync(message);
        return new((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public string Request(string fields = "'waitMs':0") =>
        $"{{'keyspace':'{keyspace}',{source},{(_cursor is null ? "" : $"'cursor':'{_cursor}',")}{fields}}}";

    public Task<Answered> TryReceiveAsync(string fields = "'waitMs':0") =>
        PostAsync("messages/receive", Request(fields));

    /// <summary>Receives once.</summary>
    public async Task<JsonNode[]> ReceiveAsync(string fields = "'waitMs':0")
    {
        Answered answer = await TryReceiveAsync(fields);
        Assert.True(answer.Status == 200, answer.Text);
        JsonNode json = answer.Json;
        _cursor = (string)json["cursor"]!;
        return [.. json["messages"]!.AsArray().OfType<JsonNode>()];
    }

    /// <summary>Receives until an answer has messages.</summary>
    public async Task<JsonNode[]> NextAsync(string fields = "'waitMs':1000")
    {
        JsonNode[] messages = [];
        await Eventually.TrueAsync(async () => (messages = await ReceiveAsync(fields)).Length > 0, "a message");
        return messages;
    }

    public async Task<string> AcknowledgeAsync(JsonNode message)
    {
        JsonNode part = message["acknowledge"]!.DeepClone();
        part["keyspace"] = keyspace;
        return OutcomeOf(await PostAsync("transactions", $"{{'parts':[{part.ToJsonString()}]}}"));
    }

    /// <summary>Returns the name of the dead letters, or the error.</summary>
    public async Task<string> RejectAsync(JsonNode message, string reason = "poison")
    {
        Answered answer = await PostAsync(
            "messages/reject", $"{{'keyspace':'{keyspace}','receipt':'{message["receipt"]}','reason':'{reason}'}}");
        return answer.Status == 200 ? (string)answer.Json["deadLetters"]! : answer.Summary;
    }

    public async Task<string> LeaveAsync() => OutcomeOf(await PostAsync("messages/leave", Request()));

    /// <summary>Commits operations to its keyspace.</summary>
    public async Task WriteAsync(params IEnumerable<string> operations)
    {
        Answered answer = await PostAsync(
            "transactions", $"{{'parts':[{{'keyspace':'{keyspace}','then':[{string.Join(',', operations)}]}}]}}");
        Assert.True(answer.Status == 200, answer.Text);
    }
}
