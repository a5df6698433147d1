using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>
/// Clients put items that have expired or are about to, and race the deletion to extend their time. No item may go
/// before a quorum of clocks has shown its time, and all must go afterwards. In half of the runs, the first
/// leader's clock is ahead of all items.
/// </summary>
internal sealed record TableExpiryWorkload : TableWorkload
{
    private const long ExtensionSeconds = 1800;
    private const long AheadMillis = 2 * ExtensionSeconds * 1000;

    private readonly SortedDictionary<string, long> _expiries = new(StringComparer.Ordinal);
    private bool _isEnabled;
    private int _items;

    public override string Name => "table-expiry";

    protected override string[] Definition =>
    [
        Attributes("p:S", "t:N"), Schema("p"), WithStream,
        $"'GlobalSecondaryIndexes':[{IndexOn("times", "t", sort: null)}]",
    ];

    public override void Start(SimCluster cluster, long end)
    {
        base.Start(cluster, end);
        if (cluster.StreamFor($"clock of {Name}").Chance(1, 2) && cluster.LeaderOf(Shard) is { } leader)
        {
            leader.Clock.OffsetMillis = AheadMillis;
        }
    }

    public override void Settle(SimCluster cluster)
    {
        base.Settle(cluster);
        if (!HasTable) { return; }
        HashSet<string?> kept = [.. new TableAudit(Door, Name).Items.Select(static item => (string?)item["p"]!["S"])];
        foreach (string key in _expiries.Keys.Where(key => !kept.Contains(key))) { CheckGone(key); }

        var client = new SimTableClient(Door, cluster.StreamFor($"{Name} settles"));
        client.Await("UpdateTimeToLive", Enabling());
        client.Close();
        foreach (SimNode node in cluster.Nodes) { node.Clock.OffsetMillis = AheadMillis; }
        long end = cluster.Now + 90_000_000;
        while (new TableAudit(Door, Name).Items is [var left, ..])
        {
            cluster.Demand(cluster.Now < end, SimCheck.Liveness, $"{TextOf(left)} does not expire");
            cluster.RunTo(cluster.Now + 1_000_000);
        }

        base.Settle(cluster);
    }

    protected override void Finish(TableAudit audit) => new StreamAudit(audit).Check();

    protected override void Act(SimTableClient client, Action done)
    {
        if (_isEnabled || client.Random.Chance(2, 3))
        {
            Put(client, done);
            return;
        }

        Call(client, "UpdateTimeToLive", Enabling(), [InUse, "ValidationException"], answer =>
        {
            _isEnabled |= !answer.IsFailure && answer.Code != InUse;
            done();
        });
    }

    private string Enabling() => Map(Table, "'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}");

    private void Put(SimTableClient client, Action done)
    {
        string key = $"e{++_items}";
        long time = Math.Max(1, (Cluster.Now / 1_000_000) + client.Random.Between(-2, 1));
        HistoryOperation operation = Invoke("write", key, time);
        Call(client, "PutItem", Map(Table, Nested("Item", S("p", key), N("t", time))), [], answer =>
        {
            History.Complete(operation, answer.Outcome, Cluster.Now);
            if (answer.IsSuccess) { _expiries[key] = time; }
            if (!answer.IsSuccess || client.Random.Chance(1, 4)) { done(); }
            else { Cluster.After(client.Random.Between(0, 100_000), () => Extend(client, key, done)); }
        });
    }

    private void Extend(SimTableClient client, string key, Action done)
    {
        string request = Map(
            Table, Nested("Key", S("p", key)), "'UpdateExpression':'ADD t :more'",
            "'ConditionExpression':'attribute_exists(p)'", Bind(N(":more", ExtensionSeconds)));
        Call(client, "UpdateItem", request, [ConditionFailed], answer =>
        {
            if (answer.IsSuccess) { _expiries[key] += ExtensionSeconds; }
            if (answer.Code == ConditionFailed) { CheckGone(key); }
            done();
        });
    }

    // Every shard has at least three voters, so each quorum has two clocks.
    private void CheckGone(string key)
    {
        int clocks = Cluster.Nodes.Count(node => node.Clock.HighestWallMillis >= _expiries[key] * 1000);
        Cluster.Demand(
            clocks >= 2, SimCheck.Histories, $"{key} is gone, but {clocks} clocks have shown second {_expiries[key]}");
    }
}
