using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>
/// Clients append to lists and read them, alone and in transactions, and retry as an SDK does. The history must be
/// strictly serializable, and no list may have a value twice.
/// </summary>
internal sealed record TableListWorkload : TableWorkload
{
    private long _values;

    public override string Name => "table-lists";

    protected override IModel Model => new AppendModel();

    protected override string[] Definition =>
    [
        Attributes("p:S", "v:N"), Schema("p"), WithStream,
        $"'GlobalSecondaryIndexes':[{IndexOn("latest", "v", sort: null, "KEYS_ONLY")}]",
    ];

    private IEnumerable<string> Lists => Enumerable.Range(0, Keys).Select(static key => $"l{key}");

    protected override void Act(SimTableClient client, Action done)
    {
        int count = client.Random.Chance(1, 2) ? 1 : 2 + client.Random.Below(2);
        string[] lists = [.. Lists.OrderBy(_ => client.Random.Next()).Take(count)];
        if (client.Random.Chance(3, 5)) { Append(client, lists, done); }
        else { Read(client, lists, done); }
    }

    protected override void Finish(TableAudit audit)
    {
        string[] lists = [.. Lists];
        JsonArray seen = Reads(lists, i => audit.Items.Find(item => (string?)item["p"]!["S"] == lists[i]));
        History.Complete(Invoke("txn", key: null, Reads(lists, itemAt: null)), HistoryEventType.Ok, Cluster.Now, seen);
        new StreamAudit(audit).Check();
    }

    private static JsonArray ArrayOf(IEnumerable<JsonNode?> elements) => new(elements.ToArray());

    private static JsonArray Reads(string[] lists, Func<int, JsonNode?>? itemAt) =>
        ArrayOf(lists.Select((list, i) => new JsonArray("r", list, itemAt is null ? null : ValuesIn(itemAt(i)))));

    private static JsonArray ValuesIn(JsonNode? item) =>
        ArrayOf(Each(item?["l"]?["L"]).Select(static value => (JsonNode?)NumberIn(value)));

    private static string Actions(string verb, IEnumerable<string> actions, string last = "") =>
        $"'TransactItems':[{string.Join(',', actions.Select(action => Map($"'{verb}':{action}")))}{last}]";

    private void Append(SimTableClient client, string[] lists, Action done)
    {
        long value = ++_values;
        HistoryOperation operation = Invoke("txn", key: null, Steps());
        IEnumerable<string> updates = lists.Select(list => Map(
            Table, Nested("Key", S("p", list)),
            "'UpdateExpression':'SET l = list_append(if_not_exists(l, :none), :one), v = :v'",
            Bind("':none':{'L':[]}", Nested(":one", $"'L':[{{'N':'{value}'}}]"), N(":v", value))));

        // Some transactions have a false condition, and must leave no trace.
        bool isDoomed = lists.Length > 1 && client.Random.Chance(1, 8);
        string check = !isDoomed ? "" : "," + Map(Nested(
            "ConditionCheck", Table, Nested("Key", S("p", $"x{value}")),
            "'ConditionExpression':'attribute_exists(p)'"));
        (string call, string request) = lists.Length == 1
            ? ("UpdateItem", updates.Single())
            : ("TransactWriteItems", Map(Actions("Update", updates, check), $"'ClientRequestToken':'{value}'"));
        client.Attempts = 4;
        Call(client, call, request, isDoomed ? ["TransactionCanceledException"] : [], answer =>
        {
            Cluster.Demand(!isDoomed || !answer.IsSuccess, SimCheck.Answers, $"{request} succeeded");
            History.Complete(operation, isDoomed ? HistoryEventType.Fail : answer.Outcome, Cluster.Now, Steps());
            done();
        });

        JsonArray Steps() => ArrayOf(lists.Select(list => new JsonArray("append", list, value)));
    }

    private void Read(SimTableClient client, string[] lists, Action done)
    {
        HistoryOperation operation = Invoke("txn", key: null, Reads(lists, itemAt: null));
        (string call, string request) = lists is [var only]
            ? ("GetItem", Map(Table, Consistent, Nested("Key", S("p", only))))
            : ("TransactGetItems", Map(Actions("Get", lists.Select(list => Map(Table, Nested("Key", S("p", list)))))));
        Call(client, call, request, [], answer =>
        {
            JsonArray? seen =
                answer.IsSuccess ? Reads(lists, i => (answer.Json["Responses"]?[i] ?? answer.Json)["Item"]) : null;
            History.Complete(operation, seen is null ? HistoryEventType.Fail : HistoryEventType.Ok, Cluster.Now, seen);
            done();
        });
    }
}
