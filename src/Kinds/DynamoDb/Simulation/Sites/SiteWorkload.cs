using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Puts, deletes, additions, gets and scans, each with a random W or R, on any member.</summary>
internal sealed record SiteWorkload : TableWorkload
{
    // The keys in use move on, so that later writes do not repair what a bug has done to an item.
    private const int WritesPerKey = 6;
    private const int AdditionsPerCounter = 30;

    private int _writes;
    private int _additions;

    public override string Name => "dynamodb-sites";

    public required int Sites { get; init; }

    /// <summary>True if one site at a time can lose its data.</summary>
    public bool LosesSites { get; init; }

    public bool HasCounters { get; init; }

    protected override string[] Definition =>
    [
        Attributes("p:S", "v:N"), Schema("p"), $"'GlobalSecondaryIndexes':[{IndexOn("by-value", "v", sort: null)}]",
        HasCounters ? "'Tags':[{'Key':'quorate:counters','Value':'n'}]" : "",
    ];

    private SiteHistory Seen => field ??= new(Sites, LosesSites);

    public override void Settle(SimCluster cluster)
    {
        base.Settle(cluster);
        SiteConvergence.Await(cluster, Shard);
    }

    /// <summary>The history is not linearizable, and each answer has been judged already.</summary>
    public override void Check()
    {
    }

    protected override void Act(SimTableClient client, Action done)
    {
        int quorum = 1 + client.Random.Below(Sites);
        string key = $"k{(_writes / WritesPerKey) + client.Random.Below(Keys)}";
        string counter = $"n{_additions / AdditionsPerCounter}";
        switch (client.Random.Below(HasCounters ? 15 : 12))
        {
            case < 5:
                Write(
                    new(key, ++_writes, quorum, Cluster.Now), "PutItem", Nested("Item", S("p", key), N("v", _writes)));
                break;
            case < 8:
                _writes++;
                Write(new(key, null, quorum, Cluster.Now), "DeleteItem", KeyOf(key));
                break;
            case < 11: Get(client, key, quorum, done); break;
            case 11: Scan(client, quorum, done); break;
            case 12: Get(client, counter, quorum, done); break;
            default:
                long bit = 1L << (_additions++ % AdditionsPerCounter);
                string addition = $"{KeyOf(counter)},'UpdateExpression':'ADD n :n',{Bind(N(":n", bit))}";
                Write(new(counter, bit, quorum, Cluster.Now), "UpdateItem", addition);
                break;
        }

        void Write(SiteWrite write, string operation, string members)
        {
            Seen.Add(write);
            Send(client, operation, Map(Table, members, "'ReturnValues':'ALL_OLD'"), "write", quorum, answer =>
            {
                (write.Outcome, write.Replaced) = (answer.Outcome, ValueOf(answer.Json["Attributes"]));
                if (answer.IsSuccess) { write.Acknowledged = Cluster.Now; }
                done();
            });
        }
    }

    protected override void Finish(TableAudit audit)
    {
        var client = new SimTableClient(Door, Cluster.StreamFor("conflicts"));
        SimAnswer answer = client.Await("Scan", Map("'TableName':'quorate.conflicts'"), "quorate-read: all");
        client.Close();
        Cluster.Demand(answer.IsSuccess, SimCheck.Answers, $"the scan of conflicts gets {answer}");
        HashSet<long?> conflicts =
        [
            .. Each(answer.Json["Items"]).Where(one => (string?)one["table"]!["S"] == Name)
                .Select(static one => NumberIn(one["lost"]?["M"]!["v"])),
        ];
        foreach (string key in Seen.Keys) { Demand(Seen.JudgeEnd(key, ValueIn(audit.Items, key), conflicts)); }
    }

    private static string KeyOf(string key) => Nested("Key", S("p", key));

    private static long? ValueOf(JsonNode? item) => NumberIn(item?["v"] ?? item?["n"]);

    private static long? ValueIn(List<JsonNode> items, string key) =>
        ValueOf(items.SingleOrDefault(item => (string?)item["p"]!["S"] == key));

    private void Demand(string? problem) => Cluster.Demand(problem is null, SimCheck.Histories, problem ?? "");

    private void Get(SimTableClient client, string key, int quorum, Action done)
    {
        long invoked = Cluster.Now;
        Send(client, "GetItem", Map(Table, KeyOf(key)), "read", quorum, answer =>
        {
            if (answer.IsSuccess) { Demand(Seen.JudgeRead(key, ValueOf(answer.Json["Item"]), quorum, invoked)); }
            done();
        });
    }

    private void Scan(SimTableClient client, int quorum, Action done)
    {
        long invoked = Cluster.Now;
        List<JsonNode> items = [];
        Page("");

        void Page(string start) =>
            Send(client, "Scan", Map(Table, start, $"'Limit':{2 + items.Count}"), "read", quorum, answer =>
            {
                items.AddRange(Each(answer.Json["Items"]));
                if (answer.Json["LastEvaluatedKey"] is { } last)
                {
                    Page($"'ExclusiveStartKey':{last.ToJsonString()}");
                    return;
                }

                foreach (string key in answer.IsSuccess ? Seen.Keys : [])
                {
                    Demand(Seen.JudgeRead(key, ValueIn(items, key), quorum, invoked));
                }

                done();
            });
    }

    private void Send(
        SimTableClient client, string operation, string json, string function, int quorum, Action<SimAnswer> done)
    {
        HistoryOperation asked = Invoke(function, operation, json);
        client.Call(operation, json, Complete, $"quorate-{function}: {quorum}");

        void Complete(SimAnswer answer)
        {
            Cluster.Demand(answer.IsSuccess || answer.IsFailure, SimCheck.Answers, $"{operation} {json} gets {answer}");
            History.Complete(asked, answer.Outcome, Cluster.Now);
            done(answer);
        }
    }
}
