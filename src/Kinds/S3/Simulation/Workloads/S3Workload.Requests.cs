using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

// The requests that all workloads send, and how the history records them.
internal abstract partial record S3Workload
{
    private readonly Dictionary<string, SimBody?> _seen = [];
    private readonly List<(string Target, SimBody Body)> _versions = [];

    protected SimBodies Bodies { get; } = new();

    /// <summary>The body that any client last saw under a key. It may be out of date.</summary>
    protected SimBody? LastSeen(string key) => _seen.GetValueOrDefault(key);

    protected string PathOf(string key) => $"/{Name}/{key}";

    protected SimBody NewBody(SimS3Client client) => Bodies.Create(client.Random, Door.Limits);

    /// <summary>Sends a request, and fails the run on any client error except the expected ones.</summary>
    protected void Send(
        SimS3Client client, SimRequest request, ImmutableArray<string> expected, Action<SimResponse> done) =>
        client.Send(request, response =>
        {
            bool isExpected = response.IsSuccess || response.IsFailure || expected.Contains(response.Code!);
            if (!isExpected) { DemandUnlessLost(false, $"{request} is answered with {response}"); }
            done(response);
        });

    /// <summary>Checks a fact that holds as long as no recovery from quorum loss has lost writes.</summary>
    protected void DemandUnlessLost(bool fact, string failure) =>
        Cluster.Demand(fact || Cluster.Recovery is { HasLostWrites: true }, SimCheck.Answers, $"{Name}: {failure}");

    /// <summary>Writes a new body, optionally only if the key still has what was last seen there.</summary>
    protected void Put(SimS3Client client, string key, bool isConditional, Action<SimResponse> done)
    {
        SimBody body = NewBody(client);
        SimBody? old = LastSeen(key);
        HistoryOperation operation = isConditional ? InvokeSwap(key, old, body) : InvokeWrite(key, body);
        ImmutableArray<string> condition =
            !isConditional ? [] : old is null ? ["If-None-Match: *"] : [$"If-Match: {old.ETag}"];
        var request = new SimRequest("PUT", PathOf(key), condition) { Body = body.Bytes };
        Send(client, request, isConditional ? ["PreconditionFailed", "NoSuchKey"] : [], response =>
        {
            if (response.IsSuccess)
            {
                Cluster.Demand(response.Header("ETag") == body.ETag, SimCheck.Answers, $"{request} has a wrong ETag");
                string version = $"{request.Target}?versionId={response.Header("x-amz-version-id")}";
                if (IsVersioned) { _versions.Add((version, body)); }
            }

            Complete(operation, response, body);
            done(response);
        });
    }

    protected void Delete(SimS3Client client, string key, Action<SimResponse> done)
    {
        HistoryOperation operation = InvokeWrite(key, null);
        Send(client, new("DELETE", PathOf(key)), [], response =>
        {
            Complete(operation, response, null);
            done(response);
        });
    }

    /// <summary>Reads an object or, sometimes, its end, and compares the bytes with those that were written.</summary>
    protected void Get(SimS3Client client, string key, Action<SimResponse> done)
    {
        long asked = Cluster.Now;
        bool isRange = !Cluster.IsHealed && client.Random.Chance(1, 3);
        int tail = isRange ? 1 + client.Random.Below(2 * Door.Limits.ChunkBytes) : int.MaxValue;
        Send(client, new("GET", PathOf(key), isRange ? [$"Range: bytes=-{tail}"] : []), ["NoSuchKey"], response =>
        {
            SimBody? body = response.IsSuccess ? Identify(response.Header("ETag")) : null;
            bool isRight = body is null ||
                body.Bytes.AsSpan(Math.Max(0, body.Bytes.Length - tail)).SequenceEqual(response.Body);
            Cluster.Demand(isRight, SimCheck.Answers, $"GET {PathOf(key)} returns bytes that differ from its ETag");
            if (!response.IsFailure) { RecordRead(key, body, asked); }
            done(response);
        });
    }

    protected SimBody Identify(string? etag)
    {
        SimBody? body = Bodies.Find(etag);
        Cluster.Demand(body is not null, SimCheck.Answers, $"{Name}: no client has written the ETag {etag}");
        return body!;
    }

    /// <summary>Records that a key had a body, or none, at some moment between a request and now.</summary>
    protected void RecordRead(string key, SimBody? body, long asked)
    {
        _seen[key] = body;
        History.Complete(Invoke("read", key, null, asked), HistoryEventType.Ok, Cluster.Now, body?.Number);
    }

    /// <summary>Records that a key had something else than this body, as a compare-and-set that failed.</summary>
    protected void RecordMismatch(string key, SimBody? body, long asked) => History.Complete(
        Invoke("cas", key, new JsonArray(body?.Number, null), asked), HistoryEventType.Ok, Cluster.Now, applied: false);

    protected HistoryOperation InvokeWrite(string key, SimBody? body) =>
        Invoke("write", key, body?.Number, Cluster.Now);

    /// <summary>Records the outcome of a write. Only status 500 and a lost response leave it unknown.</summary>
    protected void Complete(HistoryOperation operation, SimResponse response, SimBody? written)
    {
        bool isMismatch = operation.Function == "cas" && !response.IsSuccess && !response.IsFailure;
        HistoryEventType type = response.IsSuccess || isMismatch ? HistoryEventType.Ok
            : response.IsUnknown ? HistoryEventType.Info : HistoryEventType.Fail;
        History.Complete(operation, type, Cluster.Now, applied: !isMismatch);
        if (response.IsSuccess) { _seen[operation.Key!] = written; }
    }

    private HistoryOperation InvokeSwap(string key, SimBody? old, SimBody body) =>
        Invoke("cas", key, new JsonArray(old?.Number, body.Number), Cluster.Now);

    // One request can make several operations, so each operation is a process of its own.
    private HistoryOperation Invoke(string function, string key, JsonNode? value, long time) =>
        History.Invoke(History.Operations.Count, function, time, key, value);

    private void GetVersion(SimS3Client client, string target, SimBody body, Action<SimResponse> done) =>
        Send(client, new("GET", target), [], response =>
        {
            bool isRight = response.IsFailure || body.Bytes.AsSpan().SequenceEqual(response.Body);
            Cluster.Demand(isRight, SimCheck.Answers, $"GET {target} returns bytes that the version never had");
            done(response);
        });
}
