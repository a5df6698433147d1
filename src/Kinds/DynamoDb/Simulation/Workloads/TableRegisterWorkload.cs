using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>
/// Each item is a linearizable register. Every write moves it in a local and a global index, and a further index is
/// created and deleted meanwhile.
/// </summary>
internal sealed record TableRegisterWorkload : TableWorkload
{
    // These two sort differently as UTF-8 and as UTF-16.
    private static readonly string[] SortKeys = ["\uFF5E", "\U0001F600"];

    private readonly Dictionary<int, long?> _seen = [];
    private readonly List<long> _written = [];
    private long _values;

    public override string Name => "table-registers";

    protected override string[] Definition =>
    [
        Attributes("p:S", "c:S", "g:N", "v:N"), Schema("p", "c"), WithStream,
        $"'LocalSecondaryIndexes':[{IndexOn("local", "p", "v", "KEYS_ONLY")}]",
        $"'GlobalSecondaryIndexes':[{IndexOn("global", "g", "v")}]",
    ];

    protected override void Act(SimTableClient client, Action done)
    {
        int key = client.Random.Below(Keys);
        long value = ++_values * (client.Random.Chance(1, 2) ? 1 : -1);
        switch (client.Random.Below(40))
        {
            case < 8: Write(client, key, value, done); break;
            case < 11: Write(client, key, value: null, done); break;
            case < 25: Swap(client, key, value, done); break;
            case < 39: Read(client, key, done); break;
            default: ChangeIndex(client, done); break;
        }
    }

    protected override void Finish(TableAudit audit)
    {
        for (int key = 0; key < Keys; key++)
        {
            History.Complete(Invoke("read", $"k{key}"), HistoryEventType.Ok, Cluster.Now, ValueOf(audit.Items, key));
        }

        var records = new StreamAudit(audit).Check().ToLookup(static record => NumberIn(record["NewImage"]?["v"]));
        foreach (long value in _written)
        {
            int count = records[value].Count();
            Cluster.Demand(count == 1, SimCheck.Histories, $"the stream has the write of {value} {count} times");
        }
    }

    private static string KeyOf(int key) => $"{S("p", $"p{key / 2}")},{S("c", SortKeys[key % 2])}";

    private static long? ValueOf(IEnumerable<JsonNode> items, int key) => NumberIn(items.SingleOrDefault(item =>
        (string?)item["p"]!["S"] == $"p{key / 2}" && (string?)item["c"]!["S"] == SortKeys[key % 2])?["v"]);

    // An SDK's retry of an unconditional write can be applied twice, as in DynamoDB, so these are sent once.
    private void Write(SimTableClient client, int key, long? value, Action done)
    {
        HistoryOperation operation = Invoke("write", $"k{key}", value);
        (string verb, string member) = value is { } number
            ? ("Put", Nested("Item", KeyOf(key), N("v", number), number % 5 == 0 ? "" : N("g", number & 3)))
            : ("Delete", Nested("Key", KeyOf(key)));
        (string call, string request) = client.Random.Chance(1, 4)
            ? ("BatchWriteItem", Map(Nested("RequestItems", $"'{Name}':[{Map(Nested($"{verb}Request", member))}]")))
            : ($"{verb}Item", Map(Table, member));
        Call(client, call, request, [], answer =>
        {
            bool isLeft = answer.Json["UnprocessedItems"]?[Name] is not null;
            History.Complete(operation, isLeft ? HistoryEventType.Fail : answer.Outcome, Cluster.Now);
            if (answer.IsSuccess && !isLeft) { NoteWrite(key, value); }
            done();
        });
    }

    private void Swap(SimTableClient client, int key, long value, Action done)
    {
        long? old = _seen.GetValueOrDefault(key);
        HistoryOperation operation = Invoke("cas", $"k{key}", new JsonArray(old, value));
        string request = Map(
            Table, Nested("Key", KeyOf(key)), "'ReturnValues':'ALL_NEW'",
            "'UpdateExpression':'SET v = :v, g = :g, w = if_not_exists(v, :old)'",
            $"'ConditionExpression':'{(old is null ? "attribute_not_exists(v)" : "v = :old")}'",
            Bind(N(":v", value), N(":g", value & 3), N(":old", old ?? 0)));
        client.Attempts = 3;
        Call(client, "UpdateItem", request, [ConditionFailed], answer =>
        {
            History.Complete(operation, answer.Outcome, Cluster.Now, applied: answer.Code != ConditionFailed);
            bool hasOld = !answer.IsSuccess || NumberIn(answer.Json["Attributes"]?["w"]) == (old ?? 0);
            Cluster.Demand(hasOld, SimCheck.Answers, $"{request} did not copy the old value: {answer}");
            if (answer.IsSuccess) { NoteWrite(key, value); }
            done();
        });
    }

    private void Read(SimTableClient client, int key, Action done)
    {
        HistoryOperation operation = Invoke("read", $"k{key}");
        string partition = $"'KeyConditionExpression':'p = :p',{Bind(S(":p", $"p{key / 2}"))}";
        (string call, string request) = client.Random.Below(6) switch
        {
            0 => ("Scan", Map(Table, Consistent)),
            1 => ("Query", Map(Table, Consistent, partition)),
            2 => ("Query", Map(Table, Consistent, partition, "'IndexName':'local'")),
            _ => ("GetItem", Map(Table, Consistent, Nested("Key", KeyOf(key)))),
        };
        Call(client, call, request, [], answer =>
        {
            long? value = ValueOf(answer.Json["Item"] is { } item ? [item] : Each(answer.Json["Items"]), key);
            bool isComplete = answer.IsSuccess && answer.Json["LastEvaluatedKey"] is null;
            History.Complete(operation, isComplete ? HistoryEventType.Ok : HistoryEventType.Fail, Cluster.Now, value);
            if (isComplete) { _seen[key] = value; }
            done();
        });
    }

    private void ChangeIndex(SimTableClient client, Action done)
    {
        string change = client.Random.Chance(2, 3)
            ? $"[{{'Create':{IndexOn("late", "v", sort: null)}}}],{Attributes("v:N")}"
            : "[{'Delete':{'IndexName':'late'}}]";
        string request = Map(Table, $"'GlobalSecondaryIndexUpdates':{change}");
        Call(client, "UpdateTable", request, [InUse, NotFound, "ValidationException"], _ => done());
    }

    private void NoteWrite(int key, long? value)
    {
        _seen[key] = value;
        if (value is { } number) { _written.Add(number); }
    }
}
