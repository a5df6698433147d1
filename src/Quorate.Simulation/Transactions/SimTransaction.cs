using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Quorate.Simulation;

/// <summary>What a transaction asks of one keyspace.</summary>
/// <param name="Keyspace">The keyspace's name.</param>
internal sealed record SimPart(string Keyspace)
{
    /// <summary>The conditions: etcd keys with the revisions at which the client has read them.</summary>
    public List<(string Key, long ModRevision)> Unchanged { get; } = [];

    /// <summary>Further conditions, as in the JSON of a request.</summary>
    public List<JsonObject> Conditions { get; } = [];

    /// <summary>The operations, as in the JSON of a request.</summary>
    public List<JsonArray> Operations { get; } = [];
}

/// <summary>A transaction that a client wants to commit.</summary>
internal sealed class SimTransaction
{
    /// <summary>The id by which the client can repeat it; null if it has none.</summary>
    public string? Id { get; init; }

    /// <summary>Its idempotency key; null if it has none. Without parts, it asks for the key's outcome.</summary>
    public string? Key { get; init; }

    /// <summary>The epoch of its key.</summary>
    public int Epoch { get; init; }

    /// <summary>Words of the error with which a rule may refuse it; null if it breaks no rule.</summary>
    public string? Refusal { get; set; }

    /// <summary>One for each keyspace.</summary>
    public List<SimPart> Parts { get; init; } = [];

    /// <summary>Returns the part of a keyspace, which is added if it is new.</summary>
    public SimPart In(string keyspace)
    {
        if (Parts.Find(part => part.Keyspace == keyspace) is { } known) { return known; }
        Parts.Add(new(keyspace));
        return Parts[^1];
    }

    /// <summary>Adds an operation.</summary>
    /// <returns>The position of its result.</returns>
    public (int Part, int Operation) Add(string keyspace, JsonArray operation)
    {
        SimPart part = In(keyspace);
        part.Operations.Add(operation);
        return (Parts.IndexOf(part), part.Operations.Count - 1);
    }

    /// <summary>Returns the body of <c>POST /v1/transactions</c>.</summary>
    public string ToJson()
    {
        JsonObject body = Parts.Count == 0 && Key is not null ? new() { ["ageMs"] = 0 } : Body();
        if (Key is not null) { body["idempotencyKey"] = Key; }
        if (Epoch > 0) { body["epoch"] = Epoch; }
        return body.ToJsonString();
    }

    private JsonObject Body() => new()
    {
        ["id"] = Id,
        ["parts"] = new JsonArray([.. Parts.Select(static part => new JsonObject
        {
            ["keyspace"] = part.Keyspace,
            ["if"] = new JsonArray([.. part.Unchanged.Select(
                static read => new JsonObject { ["key"] = read.Key, ["modRevision"] = read.ModRevision }),
                .. part.Conditions.Select(static condition => condition.DeepClone())]),
            ["then"] = new JsonArray([.. part.Operations.Select(static operation => operation.DeepClone())]),
        })]),
    };
}

/// <summary>What became of a transaction.</summary>
internal enum CommitFate
{
    /// <summary>It has committed.</summary>
    Committed,

    /// <summary>A condition was false. No request with its id has committed, or ever will.</summary>
    ConditionFailed,

    /// <summary>This request changed nothing, and never will.</summary>
    Refused,

    /// <summary>It may have committed, or may still commit.</summary>
    Unknown,
}

/// <summary>The answer to a transaction.</summary>
/// <param name="Fate">What became of it.</param>
internal sealed record SimCommit(CommitFate Fate)
{
    /// <summary>For each part and operation, the value that it has read. A list is joined with commas.</summary>
    public ImmutableArray<ImmutableArray<string?>> Results { get; init; } = [];

    /// <summary>The epoch of the request's idempotency key, if the request had another one.</summary>
    public int? Epoch { get; init; }

    /// <summary>The value that one operation has read.</summary>
    public string? this[(int Part, int Operation) position] => Results[position.Part][position.Operation];

    /// <summary>Reads a response. Returns null for one that no request of a workload deserves.</summary>
    public static SimCommit? Read(int status, string body, string? refusal = null) => status switch
    {
        200 when JsonNode.Parse(body) is JsonObject { Count: 1 } outcome =>
            new((bool)outcome["committed"]! ? CommitFate.Committed : CommitFate.ConditionFailed),
        200 => new(CommitFate.Committed)
        {
            Results =
            [
                .. JsonNode.Parse(body)!["parts"]!.AsArray()
                    .Select(static part => part!["results"]!.AsArray().Select(TextOf).ToImmutableArray()),
            ],
        },
        409 => new(CommitFate.ConditionFailed),
        422 when body.Contains("already-committed", StringComparison.Ordinal) => new(CommitFate.Committed),
        422 when (int?)JsonNode.Parse(body)!["error"]!["epoch"] is { } epoch =>
            new(CommitFate.ConditionFailed) { Epoch = epoch },
        503 => new(CommitFate.Unknown),
        404 or 429 or 507 => new(CommitFate.Refused),
        400 when body.Contains("The lease ", StringComparison.Ordinal) => new(CommitFate.Refused),
        400 when refusal is not null && body.Contains(refusal, StringComparison.Ordinal) => new(CommitFate.Refused),
        _ => null,
    };

    private static string? TextOf(JsonNode? result) => result switch
    {
        JsonArray list => string.Join(',', list.Select(TextOf)),
        JsonObject record => TextOf(record["value"]),
        _ => result?.ToString(),
    };
}
