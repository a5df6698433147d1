using Quorate.Core;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>Describes S3 keyspaces to the simulator.</summary>
internal static class S3SimKind
{
    public static SimKind Kind { get; } = new(S3Kind.Machine, new RecordTime().ToBytes(), Workload)
    {
        VolumeIdle = LedgerCommands.Drop([]),
        Shapes = S3Scenario.Shapes,
        Faults = [nameof(ChunkRot)],
        Scenarios =
        [
            new(
                "objects",
                "S3 clients write, copy, list and delete objects under random faults, while garbage is collected.",
                S3Scenario.Objects),
            new(
                "volumes",
                "S3 volumes move and are drained, disks are lost, and chunk files are corrupted.",
                S3Scenario.Volumes),
            new(
                "erasure",
                "Erasure-coded S3 volumes move and are drained, members are lost, and fragments are corrupted.",
                S3Scenario.Erasure),
            new(
                "salvage",
                "An S3 keyspace is recovered from quorum loss. The chunks that the survivors have must stay.",
                S3Scenario.Recovery),
            new(
                "notifications",
                "A bucket sends an event for each new object to a topic. Each event must arrive exactly once.",
                S3Scenario.Notifications),
        ],
    };

    /// <summary>The S3 door of a keyspace, on all nodes.</summary>
    public static SimS3Door S3Of(this SimCluster cluster, ShardId shard) =>
        cluster.DoorOf(shard, () => new SimS3Door(cluster, shard));

    private static S3RegisterWorkload Workload(ShardId shard, Prng random) =>
        new() { Shard = shard, Clients = 2 + random.Below(3), Keys = 1 + random.Below(3) };
}
