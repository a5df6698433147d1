using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>Says what the writes and reads of a load mean, and which model checks them.</summary>
public sealed class LoadModel
{
    private readonly Func<LoadOperation, Meaning> _meaningOf;

    private LoadModel(IModel model, string promise, Func<LoadOperation, Meaning> meaningOf) =>
        (Checker, Promise, _meaningOf) = (model, promise, meaningOf);

    /// <summary>Each key is a linearizable register.</summary>
    public static LoadModel Register { get; } = new(Models.Register, "linearizable", OfRegister)
    {
        KeysInUse = LoadPlan.KeysPerSet,
        MaxRequestsPerSet = int.MaxValue,
    };

    /// <summary>Each key is a partition. A read polls, and a final read returns the whole partition.</summary>
    public static LoadModel Log { get; } = new(new LogModel(), "durable and in order", OfLog);

    /// <summary>
    /// Each key is a queue with at-least-once delivery. The deliveries that are not flagged as repeated must form a
    /// FIFO queue. Final reads take messages until the queue is empty.
    /// </summary>
    public static LoadModel Queue { get; } = new(new QueueModel(), "delivered at least once", OfQueue);

    /// <summary>How many keys of each set the load uses.</summary>
    public int KeysInUse { get; private init; } = 1;

    /// <summary>Limits the history of a key, for models whose check takes more than linear time.</summary>
    internal int MaxRequestsPerSet { get; private init; } = 4000;

    internal IModel Checker { get; }

    /// <summary>What a legal history shows, for the verdict.</summary>
    internal string Promise { get; }

    /// <summary>Returns false if the key of a final read must be read once more.</summary>
    public bool EndsFinalRead(in LoadResponse response) =>
        response.Outcome == LoadOutcome.Ok && (this != Queue || response.Value == 0);

    /// <summary>Checks all operations of one key.</summary>
    internal VerdictKind Decide(IEnumerable<LoadOperation> key) => this == Register
        ? RegisterCheck.Decide(
            [.. key.Select(static operation => operation.ToRegister()).OfType<RegisterOperation>()],
            new CheckOptions().MaxStates).Kind
        : Check(key, []).Kind;

    /// <summary>Does the same, and explains a violation.</summary>
    internal Verdict Check(IEnumerable<LoadOperation> key, IReadOnlyList<LoadFault> faults)
    {
        var history = new History();
        foreach (HistoryEvent line in ToHistory(key, faults)) { history.Add(line); }
        return Checker.Check(history, new());
    }

    /// <summary>Converts faults and operations to history events.</summary>
    internal IEnumerable<HistoryEvent> ToHistory(IEnumerable<LoadOperation> operations, IEnumerable<LoadFault> faults)
    {
        foreach (HistoryEvent line in faults.SelectMany(static fault => fault.ToHistory())) { yield return line; }
        foreach (LoadOperation one in operations)
        {
            (string function, JsonNode? result, bool isIgnored) = _meaningOf(one);
            string key = LoadPlan.NameOf(one.Request.Key);
            yield return HistoryEvent.Create(
                one.Process, HistoryEventType.Invoke, function, one.Invoked, key, ValueOf(one.Request.Value));
            if (one.Response.Outcome == LoadOutcome.Open) { continue; }
            HistoryEventType type = isIgnored || one.Response.Outcome == LoadOutcome.Refused ? HistoryEventType.Fail
                : one.Response.Outcome == LoadOutcome.Ok ? HistoryEventType.Ok
                : HistoryEventType.Info;
            yield return this == Log && type == HistoryEventType.Ok
                ? HistoryEvent.Create(
                    one.Process, type, function, one.Returned, key,
                    extraFields: [(IsWrite(one) ? "offset" : "records", result)])
                : HistoryEvent.Create(one.Process, type, function, one.Returned, key, result);
        }
    }

    private static Meaning OfRegister(LoadOperation operation) =>
        new(IsWrite(operation) ? "write" : "read", ValueOf(operation.Response.Value));

    private static Meaning OfLog(LoadOperation operation)
    {
        if (IsWrite(operation)) { return new("send", operation.Response.Revision); }
        IEnumerable<JsonNode> records = (operation.Response.Records ?? [])
            .Select(static record => new JsonArray(record.Offset, record.Value));
        return new(operation.Request.IsFinalRead ? "drain" : "poll", new JsonArray([.. records]));
    }

    // A final read that finds no message has seen all remaining elements, so the model can tell which ones are lost.
    private static Meaning OfQueue(LoadOperation operation) =>
        IsWrite(operation) ? new("push", null)
        : operation is { Request.IsFinalRead: true, Response: { Outcome: LoadOutcome.Ok, Value: 0 } }
            ? new("rest", new JsonArray())
            : new("pop", ValueOf(operation.Response.Value), operation.Response.IsRedelivered);

    private static bool IsWrite(LoadOperation operation) => operation.Request.Kind == LoadKind.Write;

    private static JsonValue? ValueOf(int value) => value == 0 ? null : JsonValue.Create(value);

    // An ignored operation appears in the history as one without effect.
    private readonly record struct Meaning(string Function, JsonNode? Result, bool IsIgnored = false);
}
