using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Bench;

/// <summary>Sends the requests that a client library sends for a callback with one key in each keyspace.</summary>
/// <param name="http">The connections.</param>
/// <param name="keyspaces">The keyspaces, each with true if it is an etcd keyspace.</param>
internal sealed class BenchTransaction(HttpClient http, (string Name, bool IsEtcd)[] keyspaces)
{
    /// <summary>True if the callback reads its keys. Each read is a request, and becomes a condition.</summary>
    public bool Reads { get; init; }

    /// <summary>True if the callback writes its keys. Otherwise the last request only has conditions.</summary>
    public bool Writes { get; init; }

    /// <summary>True if the caller has an id of its own, which the libraries send as the idempotency key.</summary>
    public bool HasKey { get; init; }

    /// <summary>False to skip the wait for revisions. The libraries never do that.</summary>
    public bool WaitsForRevisions { get; init; }

    /// <summary>Posts a request. Returns the answer, or null if a condition is false.</summary>
    public async Task<byte[]?> PostAsync(Uri route, JsonObject request, CancellationToken stop)
    {
        using var content = new ByteArrayContent(Encoding.UTF8.GetBytes(request.ToJsonString()));
        using HttpResponseMessage answer = await http.PostAsync(route, content, stop);
        byte[] body = await answer.Content.ReadAsByteArrayAsync(stop);
        return answer.StatusCode switch
        {
            HttpStatusCode.OK => body,
            HttpStatusCode.Conflict => null,
            _ => throw new CliException(
                ExitCode.Failed,
                $"the server answered {(int)answer.StatusCode}: {Encoding.UTF8.GetString(body).Trim()}"),
        };
    }

    /// <summary>Runs the callback once. Returns false if a read was outdated, so that it must run again.</summary>
    public async Task<bool> TryRunAsync(Uri route, string key, CancellationToken stop)
    {
        var parts = new JsonArray();
        foreach ((string name, bool isEtcd) in keyspaces)
        {
            var part = new JsonObject { ["keyspace"] = name };
            if (Reads) { part["if"] = new JsonArray(await ReadAsync(route, name, isEtcd, key, stop)); }
            if (Writes) { part["then"] = new JsonArray(new JsonArray(isEtcd ? "put" : "SET", key, "v") as JsonNode); }
            parts.Add(part as JsonNode);
        }

        var request = new JsonObject { ["parts"] = parts };
        if (Writes) { request["id"] = $"quorate-{Guid.NewGuid()}"; }
        if (Writes && HasKey) { request["idempotencyKey"] = $"bench-{Guid.NewGuid()}"; }
        if (!WaitsForRevisions) { request["waitForRevisions"] = false; }
        return await PostAsync(route, request, stop) is not null;
    }

    // Returns the condition that the key is still as it was read.
    private async Task<JsonNode> ReadAsync(Uri route, string keyspace, bool isEtcd, string key, CancellationToken stop)
    {
        JsonNode read = new JsonArray(isEtcd ? "get" : "GET", key);
        JsonNode part = new JsonObject { ["keyspace"] = keyspace, ["then"] = new JsonArray(read) };
        byte[]? answer = await PostAsync(route, new() { ["parts"] = new JsonArray(part) }, stop);
        JsonNode? result = JsonNode.Parse(answer)!["parts"]![0]!["results"]![0];
        return isEtcd
            ? new JsonObject { ["key"] = key, ["modRevision"] = (long?)result?["modRevision"] ?? 0 }
            : new JsonObject { ["read"] = read.DeepClone(), ["equals"] = result?.DeepClone() };
    }
}
