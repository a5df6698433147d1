using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Checking.Checkers;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using CompareTarget = Quorate.FrontDoors.Etcd.Protos.Compare.Types.CompareTarget;

namespace Quorate.Simulation;

/// <summary>
/// Transactions read and append to lists in several keyspaces, beside plain reads and writes of single lists. The
/// model <c>append</c> must find all of them strictly serializable.
/// </summary>
internal sealed record ListTransactionWorkload : TransactionWorkload
{
    private const int ListSize = 30;

    private readonly Dictionary<int, int> _appends = []; // By slot.
    private int _ids;

    /// <summary>False to commit each part by itself, which the model must reject. Default: true.</summary>
    public bool IsAtomic { get; init; } = true;

    /// <inheritdoc/>
    public override string Name => "transaction-lists";

    /// <inheritdoc/>
    public override History History { get; } = new() { Model = "append" };

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach ((int slot, int appends) in _appends)
        {
            for (int generation = 0; generation <= appends / ListSize; generation++)
            {
                Step[] read = [StepOf(slot, generation, value: 0)];
                (string keyspace, string name, _) = read[0];
                string? list = ValuesOf(cluster, keyspace) is { } values
                    ? values.ValueIn(cluster, keyspace, values.ReadList(name))
                    : ValueIn(cluster, keyspace, name).Value;
                HistoryOperation operation = Invoke(cluster, "txn", Json(read, lists: null));
                History.Complete(operation, HistoryEventType.Ok, cluster.Now, Json(read, _ => list));
            }
        }
    }

    /// <inheritdoc/>
    protected override void Ask(Session session)
    {
        bool isPlain = session.Random.Chance(1, 2);
        IEnumerable<int> slots = Enumerable.Range(0, Keys).OrderBy(_ => session.Random.Next());
        Step[] steps =
            [.. slots.Take(isPlain ? 1 : 2 + session.Random.Below(3)).Select(slot => NewStep(slot, session))];
        HistoryOperation operation = Invoke(session.Cluster, "txn", Json(steps, lists: null));
        if (isPlain && OperationOf(session, steps[0]) is { } command)
        {
            session.Send(steps[0].Keyspace, command, answer => session.End(
                operation, answer.Fate, answer.Results is [[var list]] ? Json(steps, _ => list) : null));
            return;
        }

        // A transaction reads an etcd list either with a get, or beforehand with a condition.
        IEnumerable<Step> early = steps.Where(step => OperationOf(session, step) is null
            && (isPlain || step.IsAppend || session.Random.Chance(1, 4)));
        session.Read([.. early.Select(static step => (step.Keyspace, step.List))], seen =>
        {
            if (seen is null) { session.End(operation, CommitFate.Refused); }
            else if (!isPlain) { Commit(session, operation, steps, seen); }
            else if (steps[0].IsAppend) { AppendPlainly(session, operation, steps[0], seen[0]); }
            else { session.End(operation, CommitFate.Committed, Json(steps, _ => seen[0].Value)); }
        });
    }

    // Returns null for a list in an etcd keyspace.
    private static JsonArray? OperationOf(Session session, Step step) =>
        ValuesOf(session.Cluster, step.Keyspace) is not { } values ? null
        : step.IsAppend ? values.Append(step.List, step.Value)
        : values.ReadList(step.List);

    private static string Appended(Seen list, Step step) =>
        list.Value is null ? Text(step.Value) : $"{list.Value},{Text(step.Value)}";

    private static JsonArray Json(Step[] steps, Func<Step, string?>? lists) => new(
    [
        .. steps.Select(step => step.IsAppend
            ? new JsonArray("append", step.List, step.Value)
            : new JsonArray("r", step.List, lists is null ? null : JsonNode.Parse($"[{lists(step)}]"))),
    ]);

    private static void AppendPlainly(Session session, HistoryOperation operation, Step step, Seen list)
    {
        ByteString key = ByteString.CopyFromUtf8(step.List);
        var put = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8(Appended(list, step)) };
        var write = new TxnRequest
        {
            Compare = { new Compare { Key = key, Target = CompareTarget.Mod, ModRevision = list.ModRevision } },
            Success = { new RequestOp { RequestPut = put } },
        };
        session.Call(step.Keyspace, Rpcs.Txn, write, answer =>
        {
            if (answer.Response is { Succeeded: true })
            {
                session.End(operation, CommitFate.Committed, Json([step], lists: null));
                return;
            }

            bool isUnknown = answer is { Response: null, Failure: FailureKind.Unknown };
            session.End(operation, isUnknown ? CommitFate.Unknown : CommitFate.Refused);
        });
    }

    // If a later part fails, the earlier ones have happened nevertheless.
    private static void CommitApart(Session session, List<SimPart> parts, SimCommit before, Action<SimCommit> done) =>
        session.Commit(new() { Parts = [parts[before.Results.Length]] }, answer =>
        {
            SimCommit all = answer with { Results = before.Results.AddRange(answer.Results) };
            SimCommit failed = before.Results.IsEmpty ? answer : new(CommitFate.Unknown);
            if (answer.Fate != CommitFate.Committed) { done(failed); }
            else if (all.Results.Length == parts.Count) { done(all); }
            else { CommitApart(session, parts, all, done); }
        });

    private void Commit(Session session, HistoryOperation operation, Step[] steps, List<Seen> seen)
    {
        var request = new SimTransaction { Id = session.Random.Chance(1, 2) ? $"lists-{Text(++_ids)}" : null };
        var positions = new Dictionary<Step, (int, int)>();
        foreach (Step step in steps)
        {
            if (SeenOf(step) is not { } list)
            {
                positions[step] = request.Add(step.Keyspace, OperationOf(session, step) ?? new("get", step.List));
                continue;
            }

            request.In(step.Keyspace).Unchanged.Add((step.List, list.ModRevision));
            if (step.IsAppend) { request.Add(step.Keyspace, new("put", step.List, Appended(list, step))); }
        }

        if (IsAtomic) { session.Commit(request, End); }
        else { CommitApart(session, request.Parts, new(CommitFate.Committed), End); }

        Seen? SeenOf(Step step) => seen.Find(list => list.Key == step.List);

        void End(SimCommit answer) => session.End(operation, answer.Fate, answer.Fate != CommitFate.Committed
            ? null
            : Json(steps, step => SeenOf(step) is { } list ? list.Value : answer[positions[step]]));
    }

    private Step NewStep(int slot, Session session)
    {
        int appends = _appends.GetValueOrDefault(slot);
        bool isAppend = session.Random.Chance(2, 5);
        if (isAppend) { _appends[slot] = appends + 1; }
        return StepOf(slot, appends / ListSize, isAppend ? appends + 1 : 0);
    }

    private Step StepOf(int slot, int generation, int value) =>
        new(Keyspaces[slot % Keyspaces.Length], $"list/{Text(slot)}.{Text(generation)}", value);

    private readonly record struct Step(string Keyspace, string List, int Value)
    {
        public bool IsAppend => Value != 0;
    }
}
