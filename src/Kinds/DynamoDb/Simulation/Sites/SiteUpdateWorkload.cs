using System.Numerics;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Updates and transactions race on a table with a stream and a TTL, under all consistent reads.</summary>
internal sealed record SiteUpdateWorkload : TableWorkload
{
    // The keys in use move on, which also keeps the bits of an item below 63.
    private const int WritesPerKey = 8;
    private const long AheadMillis = 3_600_000;

    private readonly List<string> _expiring = [];
    private int _writes;
    private int _puts;
    private bool _expires;

    public override string Name => "dynamodb-site-updates";

    /// <summary>True if no member or link fails.</summary>
    public bool IsHealthy { get; init; }

    /// <summary>True if a site can lose its data. Then the sites must only converge.</summary>
    public bool LosesSites { get; init; }

    /// <summary>True if some updates have W = 1.</summary>
    public bool HasWeakWrites { get; init; }

    protected override string[] Definition =>
    [
        Attributes("p:S", "s:S", "v:N"), Schema("p", "s"), WithStream,
        $"'LocalSecondaryIndexes':[{IndexOn("by-value", "p", "v")}]",
    ];

    private UpdateHistory Seen => field ??= new(IsHealthy);

    private string Enabling => Map(Table, "'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}");

    public override void Settle(SimCluster cluster)
    {
        base.Settle(cluster);
        if (!HasTable) { return; }
        var client = new SimTableClient(Door, cluster.StreamFor($"{Name} settles"));
        client.Await("UpdateTimeToLive", Enabling);
        client.Close();
        foreach (SimNode node in cluster.Nodes) { node.Clock.OffsetMillis = AheadMillis; }
        long end = cluster.Now + 60_000_000;
        while (new TableAudit(Door, Name).Items.Find(static item => item["t"] is not null) is { } left)
        {
            cluster.Demand(cluster.Now < end, SimCheck.Liveness, $"{TextOf(left)} does not expire");
            cluster.RunTo(cluster.Now + 1_000_000);
        }
    }

    /// <summary>Each answer has been judged already.</summary>
    public override void Check()
    {
    }

    protected override void Act(SimTableClient client, Action done)
    {
        int place = client.Random.Below(Keys);
        (string key, string next) = (KeyAt(place), KeyAt((place + 1) % Keys));
        const string Partition = "'KeyConditionExpression':'p = :p'";
        switch (client.Random.Below(16))
        {
            case < 4: Update(client, [key], done); break;
            case < 7: Update(client, [key, next], done); break;
            case 7:
                Read("GetItem", Map(Table, KeyOf(key), Consistent), [key], json => [json["Item"]]);
                break;
            case 8:
                string keys = $"'Keys':[{Map(S("p", key), S("s", "s"))},{Map(S("p", next), S("s", "s"))}]";
                Read(
                    "BatchGetItem", Map(Nested("RequestItems", Nested(Name, keys, Consistent))), [key, next],
                    json => Each(json["Responses"]![Name]));
                break;
            case 9 or 10:
                string index = client.Random.Chance(2, 3) ? "'IndexName':'by-value'" : "";
                Read("Query", Map(Table, index, Partition, Bind(S(":p", key)), Consistent), [key], ItemsIn);
                break;
            case 11: Read("Scan", Map(Table, Consistent), [.. Seen.Keys], ItemsIn); break;
            case 12:
                string gets = $"{Map(Nested("Get", Table, KeyOf(key)))},{Map(Nested("Get", Table, KeyOf(next)))}";
                Read(
                    "TransactGetItems", Map($"'TransactItems':[{gets}]"), [key, next],
                    json => Each(json["Responses"]).Select(static one => one["Item"]));
                break;
            case 13:
                const string Fails =
                    "'ConditionExpression':'attribute_exists(x)','ReturnValuesOnConditionCheckFailure':'ALL_OLD'";
                Read("DeleteItem", Map(Table, KeyOf(key), Fails), [key], json => [json["Item"]]);
                break;
            default: Expire(client, done); break;
        }

        static IEnumerable<JsonNode?> ItemsIn(JsonNode json) => Each(json["Items"]);

        void Read(string operation, string json, string[] keys, Func<JsonNode, IEnumerable<JsonNode?>> itemsOf)
        {
            long invoked = Cluster.Now;
            Send(client, "read", operation, json, "majority", answer =>
            {
                foreach (string one in answer.IsFailure ? [] : keys)
                {
                    Judge(one, BitsIn(itemsOf(answer.Json), one), invoked);
                }

                done();
            });
        }
    }

    protected override void Finish(TableAudit audit)
    {
        if (LosesSites) { return; }
        foreach (string key in Seen.Keys) { Judge(key, BitsIn(audit.Items, key), long.MaxValue); }
        ILookup<string, JsonNode> records = new StreamAudit(audit).ReadAll()
            .ToLookup(static record => (string)record["dynamodb"]!["Keys"]!["p"]!["S"]!);
        foreach (string key in Seen.Keys)
        {
            long final = BitsIn(audit.Items, key);
            List<long> values = [.. records[key].Select(static one => BitsOf(one["dynamodb"]!["NewImage"]))];

            // Without a conflict, each record adds one update to the record before it.
            bool isComplete = values.Exists(value => (value & ~final) != 0) || values
                .Select(static value => BitOperations.PopCount((ulong)value))
                .SequenceEqual(Enumerable.Range(1, BitOperations.PopCount((ulong)final)));

            // Even with a conflict, each acknowledged update has a record of its own.
            long missing = HasWeakWrites ? 0 : Seen.Acknowledged(key);
            foreach (long value in values) { missing &= BitOperations.IsPow2(missing & value) ? ~value : ~0L; }
            Cluster.Demand(
                isComplete && missing == 0 && values.LastOrDefault() == final, SimCheck.Histories,
                $"{key} = {final}, but its stream has {string.Join(' ', values)}");
        }

        foreach (string key in _expiring)
        {
            string events = string.Join(
                ' ', records[key].Select(static one => $"{one["eventName"]}{one["userIdentity"]?["Type"]}"));
            Cluster.Demand(events == "INSERT REMOVEService", SimCheck.Histories, $"{key} has the records {events}");
        }
    }

    private static string KeyOf(string key) => Nested("Key", S("p", key), S("s", "s"));

    private static long BitsOf(JsonNode? item) => NumberIn(item?["v"]) ?? 0;

    private static long BitsIn(IEnumerable<JsonNode?> items, string key) =>
        BitsOf(items.SingleOrDefault(item => (string?)item?["p"]!["S"] == key));

    private string KeyAt(int place) => $"k{(_writes / WritesPerKey) + place}";

    private void Judge(string key, long bits, long invoked)
    {
        string? problem = LosesSites ? null : Seen.Judge(key, bits, invoked);
        Cluster.Demand(problem is null, SimCheck.Histories, problem ?? "");
    }

    private void Update(SimTableClient client, string[] keys, Action done)
    {
        _writes++;
        string quorum = HasWeakWrites && client.Random.Chance(1, 5) ? "1"
            : client.Random.Chance(1, 8) ? "all"
            : "majority";
        SiteUpdate[] updates = [.. keys.Select(key => Seen.Begin(key, quorum != "1", Cluster.Now))];
        (string operation, string json) = updates is [var single]
            ? ("UpdateItem", Map(MembersOf(single), "'ReturnValues':'ALL_OLD'"))
            : ("TransactWriteItems", Map(
                $"'TransactItems':[{string.Join(',', updates.Select(one => Map(Nested("Update", MembersOf(one)))))}]"));

        // A retry that is applied again adds its bit twice.
        client.Attempts = updates is [{ HasQuorum: true }, _] ? 3 : 1;
        Send(client, "write", operation, json, quorum, answer =>
        {
            foreach (SiteUpdate update in updates)
            {
                (update.Outcome, update.Found) = (answer.Outcome, BitsOf(answer.Json["Attributes"]));
                if (answer.IsSuccess) { update.Acknowledged = Cluster.Now; }
            }

            if (answer.IsSuccess && updates is [{ HasQuorum: true } only])
            {
                Judge(only.Key, only.Found, only.Invoked);
            }

            done();
        });

        string MembersOf(SiteUpdate update) =>
            $"{Table},{KeyOf(update.Key)},'UpdateExpression':'ADD v :v',{Bind(N(":v", update.Bit))}";
    }

    private void Expire(SimTableClient client, Action done)
    {
        if (!_expires)
        {
            Call(client, "UpdateTimeToLive", Enabling, [InUse, "ValidationException"], answer =>
            {
                _expires |= answer.IsSuccess;
                done();
            });
            return;
        }

        string key = $"e{++_puts}";
        string item = Nested("Item", S("p", key), S("s", "s"), N("t", 1));
        Send(client, "write", "PutItem", Map(Table, item), "majority", answer =>
        {
            if (answer.IsSuccess) { _expiring.Add(key); }
            done();
        });
    }

    private void Send(
        SimTableClient client, string function, string operation, string json, string quorum, Action<SimAnswer> done)
    {
        HistoryOperation asked = Invoke(function, operation, json);
        client.Call(operation, json, Complete, $"quorate-write: {quorum}");

        void Complete(SimAnswer answer)
        {
            bool isExpected =
                answer.IsFailure || (operation == "DeleteItem" ? answer.Code == ConditionFailed : answer.IsSuccess);
            Cluster.Demand(isExpected, SimCheck.Answers, $"{operation} {json} gets {answer}");
            History.Complete(asked, answer.Outcome, Cluster.Now);
            done(answer);
        }
    }
}
