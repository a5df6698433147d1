using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The one volume of a <see cref="FakeNode"/>: a real machine, and real files in a temporary folder.</summary>
internal sealed class FakeVolumes : INodeVolumes, IDisposable
{
    public static readonly ShardId Shard = new(2);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorate-volume-");
    private readonly ReplicaLocation _place;

    public FakeVolumes(MachineKind kind, NodeId member)
    {
        _place = new(new ReplicaId(1), member);
        Volume = new(Shard, kind.Id, [_place], Erasure: default);
        Ledger = new(kind) { Node = member, Voters = Volume.Voters };
        Files = new RealFileSystem(_folder.FullName);
        Files.CreateDirectory(ChunkDirectory.Name);
    }

    public KeyspaceVolume Volume { get; }

    /// <summary>Runs the volume's machine as its own shard, with outcomes of its own.</summary>
    public FakeNode Ledger { get; }

    public IFileSystem Files { get; }

    public long MoveBytesPerSecond => 1 << 30;

    public long ScrubBytesPerSecond => 0;

    public TimeSpan ScrubPause => TimeSpan.FromDays(1);

    public bool IsDiskFull { get; set; }

    public bool IsOverQuota(ShardId shard) => false;

    public VolumeReplica? ReplicaOf(ShardId volume) =>
        volume == Shard ? new(_place.Replica, ChunkDirectory.Name) : null;

    public ShardPlacements? PlacementsOf(ShardId volume)
    {
        var voter = new Placement(_place.Replica, _place.Node, ReplicaRole.Voter);
        return volume == Shard ? new(Shard, [voter], default, [voter], default) : null;
    }

    public VolumeSize SizeOf(ShardId volume) => VolumeSize.Empty;

    public MemberDisk DiskOf(NodeId member) => default;

    public string ZoneOf(NodeId member) => "";

    public void Dispose() => _folder.Delete(recursive: true);
}
