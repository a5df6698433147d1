using System.Collections.Immutable;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// Clients that share a bucket. Each key is a linearizable register whose value is a body. This part runs the phases.
/// </summary>
internal abstract partial record S3Workload : SimWorkload
{
    private SimS3Door? _door;
    private int _busy;
    private bool _hasBucket;

    /// <summary>The keyspace's index. Default: that of the first keyspace that is created.</summary>
    public ShardId Shard { get; init; } = new(2);

    /// <summary>The mean pause between two requests of a client.</summary>
    public int ThinkMillis { get; init; } = 150;

    /// <summary>True if the bucket keeps versions, so that a deletion adds a delete marker.</summary>
    public bool IsVersioned { get; init; }

    /// <summary>Text that ends each of the default keys. Default: none.</summary>
    public string Mark { get; init; } = "";

    public override History History { get; } = new() { Model = Models.Register.Name };

    public override int Operations => History.Operations.Count(static o => o.Outcome != HistoryOutcome.Failed);

    public override int Acknowledged =>
        History.Operations.Count(static o => o.Outcome == HistoryOutcome.Ok && o.Function == "write");

    public override bool IsIdle => _busy == 0;

    internal override bool ToleratesLostWrites => true;

    /// <summary>The keys that the clients use, in order.</summary>
    protected virtual ImmutableArray<string> Names => [.. Enumerable.Range(0, Keys).Select(key => $"k{key}{Mark}")];

    protected SimS3Door Door => _door!;

    protected SimCluster Cluster => Door.Cluster;

    public override void Start(SimCluster cluster, long end)
    {
        _door = cluster.S3Of(Shard);
        Prng random = cluster.StreamFor($"{Name} of {Shard} at {cluster.Now}");
        var versioning = new SimRequest("PUT", $"/{Name}?versioning")
            .WithXml("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
        for (int i = 0; i < Clients; i++)
        {
            var client = new SimS3Client(Door, random.Split((ulong)i));
            SetUp(client, IsVersioned ? [new("PUT", $"/{Name}"), versioning] : [new("PUT", $"/{Name}")], end);
        }
    }

    public override void Settle(SimCluster cluster) => Door.Settle();

    // Every object must be readable after the garbage has gone and all nodes have lost power once more.
    public override void Finish(SimCluster cluster)
    {
        if (!_hasBucket) { return; }
        Prng random = cluster.StreamFor($"{Name} of {Shard} finishes");
        string last = "";
        foreach (string key in Names) { UntilServed((client, done) => Get(client, key, done)); }
        foreach ((string target, SimBody body) in _versions)
        {
            UntilServed((client, done) => GetVersion(client, target, body, done));
        }

        long end = cluster.Now + 30_000_000;
        cluster.RunUntil(_ => IsIdle || cluster.Now >= end, TimeSpan.FromMinutes(1));
        cluster.Demand(IsIdle, SimCheck.Liveness, $"{Name}: the healed cluster cannot read an object: {last}");

        void UntilServed(Action<SimS3Client, Action<SimResponse>> read)
        {
            var client = new SimS3Client(Door, random.Split((ulong)_busy++));
            Try();

            void Try() => read(client, response =>
            {
                if (response.Status > 0) { last = response.ToString(); }
                if (response.IsFailure) { cluster.After(50_000, Try); }
                else { _busy--; }
            });
        }
    }

    public override void Check()
    {
        Verdict verdict = Models.Register.Check(History, new());
        if (!verdict.IsLegal) { throw new SimulationException(SimCheck.Histories, $"{Name}: {verdict.Explanation}"); }
    }

    /// <summary>Performs one operation of a client, and passes its last response to the action.</summary>
    protected abstract void Act(SimS3Client client, Action<SimResponse> done);

    protected string AnyKey(SimS3Client client) => Names[client.Random.Below(Names.Length)];

    private void SetUp(SimS3Client client, ImmutableArray<SimRequest> steps, long end)
    {
        if (steps.IsEmpty)
        {
            _hasBucket = true;
            Continue(client, end, ThinkMillis);
        }
        else if (Cluster.Now < end)
        {
            Send(client, steps[0], ["BucketAlreadyOwnedByYou"], response =>
                Cluster.After(10_000, () => SetUp(client, response.IsFailure ? steps : steps[1..], end)));
        }
        else
        {
            client.Close();
        }
    }

    private void Continue(SimS3Client client, long end, int meanMillis) =>
        Cluster.After(client.Random.Between(1_000, meanMillis * 2_000L), () =>
        {
            if (Cluster.Now >= end)
            {
                client.Close();
                return;
            }

            _busy++;
            Act(client, response =>
            {
                _busy--;
                Continue(client, end, response.IsSent ? ThinkMillis : ThinkMillis / 4);
            });
        });
}
