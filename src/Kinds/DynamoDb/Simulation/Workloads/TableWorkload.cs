using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Clients that share a table, which has the name of the workload.</summary>
internal abstract record TableWorkload : SimWorkload
{
    protected const string Consistent = "'ConsistentRead':true";
    protected const string ConditionFailed = "ConditionalCheckFailedException";
    protected const string NotFound = "ResourceNotFoundException";
    protected const string InUse = "ResourceInUseException";
    protected const string OnDemand = "'BillingMode':'PAY_PER_REQUEST'";
    protected const string WithStream =
        "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}";

    private SimTableDoor? _door;
    private int _busy;

    /// <summary>The keyspace's first shard. Default: that of the first keyspace that is created.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>The mean pause between two operations of a client.</summary>
    public int ThinkMillis { get; init; } = 100;

    public override History History => field ??= new() { Model = Model.Name };

    public override int Operations => History.Operations.Count(static one => one.Outcome != HistoryOutcome.Failed);

    public override int Acknowledged =>
        History.Operations.Count(static one => one.Outcome == HistoryOutcome.Ok && one.Function != "read");

    public override bool IsIdle => _busy == 0;

    /// <summary>The model that judges the history.</summary>
    protected virtual IModel Model => Models.Register;

    /// <summary>The members of CreateTable, besides the name and the billing mode.</summary>
    protected virtual string[] Definition => [Attributes("p:S"), Schema("p")];

    /// <summary>True once a client has seen that the table is active.</summary>
    protected bool HasTable { get; private set; }

    /// <summary>The member of a request that names the table.</summary>
    protected string Table => $"'TableName':'{Name}'";

    protected SimTableDoor Door => _door!;

    protected SimCluster Cluster => Door.Cluster;

    public override void Start(SimCluster cluster, long end)
    {
        _door = cluster.TablesOf(Shard);
        Prng random = cluster.StreamFor($"{Name} of {Shard} at {cluster.Now}");
        for (int i = 0; i < Clients; i++) { Continue(new(Door, random.Split((ulong)i)), end); }
    }

    public override void Settle(SimCluster cluster) => Door.Settle();

    public override void Finish(SimCluster cluster)
    {
        if (!HasTable) { return; }
        var audit = new TableAudit(Door, Name);
        audit.CheckIndexes();
        Finish(audit);
    }

    public override void Check()
    {
        Verdict verdict = Model.Check(History, new());
        if (!verdict.IsLegal) { throw new SimulationException(SimCheck.Histories, $"{Name}: {verdict.Explanation}"); }
    }

    /// <summary>Performs one operation of a client, and then calls the action.</summary>
    protected abstract void Act(SimTableClient client, Action done);

    /// <summary>Checks the table's final state.</summary>
    protected virtual void Finish(TableAudit audit)
    {
    }

    /// <summary>Makes a call. An error fails the run, unless a fault explains it or it is among those given.</summary>
    protected void Call(
        SimTableClient client, string operation, string json, string[] errors, Action<SimAnswer> done) =>
        client.Call(operation, json, answer =>
        {
            bool isExpected = answer.IsSuccess || answer.IsFailure || errors.Contains(answer.Code);
            Cluster.Demand(isExpected, SimCheck.Answers, $"{operation} {json} gets {answer}");
            done(answer);
        });

    /// <summary>Begins an operation of the history. Each is a process of its own.</summary>
    protected HistoryOperation Invoke(string function, string? key, JsonNode? value = null) =>
        History.Invoke(History.Operations.Count, function, Cluster.Now, key, value);

    private void Create(SimTableClient client, Action done) =>
        Call(client, "CreateTable", Map([Table, OnDemand, .. Definition]), [InUse], _ =>
            Call(client, "DescribeTable", Map(Table), [NotFound], answer =>
            {
                HasTable |= (string?)answer.Json[nameof(Table)]?["TableStatus"] == "ACTIVE";
                done();
            }));

    private void Continue(SimTableClient client, long end) =>
        Cluster.After(client.Random.Between(1_000, ThinkMillis * 2_000L), () =>
        {
            if (Cluster.Now >= end || client.Random.Chance(1, 10)) { client.Close(); }
            if (Cluster.Now >= end) { return; }
            _busy++;
            client.Attempts = 1;
            Action<SimTableClient, Action> step = HasTable ? Act : Create;
            step(client, () =>
            {
                _busy--;
                Continue(client, end);
            });
        });
}
