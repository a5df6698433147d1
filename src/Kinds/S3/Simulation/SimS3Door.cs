using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>The S3 door of a keyspace, on every node of a cluster.</summary>
internal sealed class SimS3Door
{
    private const long SettleMicros = 90_000_000;
    private const long LookMicros = 500_000;
    private const int QuietLooks = 3;

    private readonly ChunkInvariant _chunks;
    private bool _isSettled;

    public SimS3Door(SimCluster cluster, ShardId index)
    {
        (Cluster, Index) = (cluster, index);
        Prng random = cluster.StreamFor($"s3 {index}");

        // All keyspaces have the limits of the first, because a node has one chunk service.
        Limits = cluster.DoorOf(ShardId.Cluster, () => new S3Limits
        {
            InlineBytes = 64,
            ChunkBytes = 1024,
            MinCodedBytes = 200,
            MinPartBytes = 16,
            VolumeBytes = random.Between(12, 48) * 1024,
            Epoch = TimeSpan.FromMilliseconds(random.Between(300, 1_500)),
            Grace = TimeSpan.FromMilliseconds(random.Between(100, 2_000)),
        });
        cluster.ClientLinks.LongestHeldMicros = 4_000_000;
        _chunks = new(cluster, index);
        if (cluster.Options.ChecksEachChange) { _chunks.Watch(); }
        if (cluster.Options is { ChecksEachChange: true, HasStandby: true })
        {
            new TakeoverInvariant(cluster, index, _chunks).Watch();
        }

        Servers = [.. cluster.Nodes.Select(node => new SimS3Server(this, node, random.Split((ulong)node.Index)))];
    }

    public SimCluster Cluster { get; }

    public ShardId Index { get; }

    public S3Limits Limits { get; }

    /// <summary>True if the servers send event notifications. Set it before the first of them starts.</summary>
    public bool HasRelay { get; set; }

    /// <summary>The servers, by the position of their node.</summary>
    public ImmutableArray<SimS3Server> Servers { get; }

    /// <summary>Waits until the healed cluster has repaired and collected everything, and proposes no more.</summary>
    public void Settle()
    {
        if (_isSettled) { return; }
        _isSettled = true;
        var audit = new StorageAudit(Cluster, Index, _chunks);
        long end = Cluster.Now + SettleMicros;
        for (int quiet = 0; quiet < QuietLooks;)
        {
            long changes = _chunks.Changes;
            Cluster.RunTo(Cluster.Now + LookMicros);
            bool isServing = Cluster.Now <= Cluster.ClientLinks.LastArrival || Servers.Any(static one => one.IsServing);
            string? problem = isServing ? "a door still serves a connection that its client has closed"
                : audit.FindProblem() ?? (changes == _chunks.Changes ? null : "the idle keyspace changes");
            quiet = problem is null ? quiet + 1 : 0;
            Cluster.Demand(problem is null || Cluster.Now < end, SimCheck.Liveness, $"{problem}{Cluster.Standing()}");
        }

        audit.SyncDeletions();
    }
}
