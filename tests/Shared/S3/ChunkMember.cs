using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.Fixtures;

/// <summary>A member of a <see cref="ChunkCluster"/>. It has no shards, so a read that needs one fails.</summary>
internal sealed class ChunkMember : INodeClient, INodeVolumes, IChunkTransport, IDisposable
{
    private readonly ChunkCluster _cluster;
    private readonly List<Link> _accepted = [];

    public ChunkMember(ChunkCluster cluster, int id, S3Limits limits, int memory)
    {
        Memory = new(memory);
        (_cluster, Node, Replica) = (cluster, new((ulong)id), new((ulong)id));
        Supervisor = new(NoLog.Instance, cluster);
        Service = new(new()
        {
            Node = this,
            Memory = Memory,
            Scheduler = cluster,
            Limits = limits,
            Transport = this,
            Ledger = cluster,
            Disk = job => cluster.After(DiskDelay, job),
        });
    }

    public ChunkService Service { get; }

    public IBodyStore Bodies => Service.BodiesOf(ChunkCluster.Index);

    public RequestMemory Memory { get; }

    public SimDisk Disk { get; } = new();

    public TimeSpan DiskDelay { get; set; } = TimeSpan.FromMicroseconds(100);

    public ReplicaId Replica { get; set; }

    public bool IsDown { get; set; }

    /// <summary>True if the network damages the last byte of each chunk that this member receives.</summary>
    public bool HasBadNetwork { get; set; }

    /// <summary>How many bytes a link of this member accepts at once from a file. With 0, it sends no files.</summary>
    public int SocketRoom { get; set; }

    /// <summary>The bytes that the links have taken directly from files.</summary>
    public long UncopiedBytes { get; private set; }

    public bool IsDiskFull { get; set; }

    public bool HasReachedQuota { get; set; }

    public Action<IChunkLink>? Taker { get; set; }

    public Supervisor Supervisor { get; }

    public ImmutableSortedSet<NodeId> LostMembers { get; set; } = [];

    public ClusterId Cluster => default;

    public NodeId Node { get; }

    public KeyspaceList Keyspaces => new(new(1000), [_cluster.Keyspace]);

    public INodeVolumes Volumes => this;

    public IFileSystem Files => Disk;

    public long MoveBytesPerSecond { get; set; }

    public long ScrubBytesPerSecond { get; set; }

    public TimeSpan ScrubPause => default;

    public static string PathOf(StoredBody body) =>
        ChunkFile.PathOf($"{body.Chunks[0].Volume.Value}", new(body.Id, body.Chunks[0].Number));

    public void Damage(StoredBody body, int block) =>
        Disk.FlipBit(PathOf(body), 8L * ((block * ChunkHeader.BlockBytes) + ChunkHeader.MaxBytes));

    public void CreateDirectory(ShardId volume)
    {
        Disk.Put($"{volume.Value}/empty", []);
        Disk.Delete($"{volume.Value}/empty");
    }

    public void BreakConnections() => _accepted.ForEach(static link => link.Dispose());

    public bool IsOverQuota(ShardId shard) => HasReachedQuota;

    public VolumeReplica? ReplicaOf(ShardId volume) => new(Replica, $"{volume.Value}");

    public ShardPlacements? PlacementsOf(ShardId volume) =>
        new(volume, _cluster.Placements[volume], default, [], default);

    public VolumeSize SizeOf(ShardId volume) => new(0, _cluster.Rows.Values.Count(row => row.Volume == volume));

    public MemberDisk DiskOf(NodeId member) => default;

    public string ZoneOf(NodeId member) => "";

    public ChunkGate? Gate { get; set; }

    public ChunkGate? ChunkGateOf(ShardId index) => Gate;

    public bool IsConnectedTo(NodeId member) => !_cluster[(int)member.Value - 1].IsDown;

    public IReadOnlyList<NodeId> NodesHosting(ShardId shard) =>
        [.. _cluster.Members.SkipLast(_cluster.Standbys).Select(static one => one.Node)];

    public ValueTask<RequestOutcome> AddVolumeAsync(Keyspace keyspace, bool isCoded) =>
        new(_cluster.AddVolume(keyspace, isCoded));

    public ValueTask<IChunkLink?> ConnectAsync(NodeId member)
    {
        ChunkMember other = _cluster[(int)member.Value - 1];
        if (other.IsDown) { return default; }
        var near = new Link(this);
        near.Peer = new(other) { Peer = near };
        other._accepted.Add(near.Peer);
        other.Taker!(near.Peer);
        return new(near);
    }

    public ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public IDisposable Subscribe(ShardId shard, Action published) => throw new NotSupportedException();

    public void Reclaim(ShardId shard) => throw new NotSupportedException();

    public void ReportCorruption(ShardId shard, CorruptFileException damage) => throw new NotSupportedException();

    public ShardStatus? StatusOf(ShardId shard) => null;

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) => throw new NotSupportedException();

    public void Dispose()
    {
        Service.Dispose();
        Supervisor.Dispose();
    }

    private sealed class Link(ChunkMember owner) : IChunkLink
    {
        private readonly ChunkMember _owner = owner;
        private ReadOnlyMemory<byte> _received;
        private Signal? _arrival;
        private bool _isClosed;

        public Link Peer { get; set; } = null!;

        public bool SendsFiles => _owner.SocketRoom > 0;

        public int SendFileNow(ReadOnlySpan<byte> frame, IFile file, long offset, int count)
        {
            if (_isClosed || Peer._owner.IsDown) { return 0; }
            byte[] bytes = new byte[frame.Length + count];
            frame.CopyTo(bytes);
            int sent = Math.Min(_owner.SocketRoom, frame.Length + file.Read(offset, bytes.AsSpan(frame.Length)));
            _owner.UncopiedBytes += Math.Max(0, sent - frame.Length);
            Peer._received = bytes.AsMemory(0, sent);
            Peer._arrival?.Tell();
            return sent;
        }

        public ValueTask SendAsync(IList<ArraySegment<byte>> segments)
        {
            if (_isClosed || Peer._owner.IsDown) { throw new IOException("the link is broken"); }
            var bytes = new ByteWriter(segments.Sum(static segment => segment.Count));
            bytes.Raw(Peer._received.Span);
            foreach (ArraySegment<byte> segment in segments) { bytes.Raw(segment); }
            if (Peer._owner.HasBadNetwork && segments.Count > 1) { bytes.Patch(bytes.Length - 1, 1)[0] ^= 1; }
            Peer._received = bytes.WrittenMemory;
            Peer._arrival?.Tell();
            return default;
        }

        public async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            if (_received.IsEmpty && !_isClosed) { await (_arrival = new(_owner._cluster)).Task; }
            int count = Math.Min(Math.Min(buffer.Length, 100_000), _received.Length);
            _received[..count].CopyTo(buffer);
            _received = _received[count..];
            return count;
        }

        public void Dispose()
        {
            _isClosed = Peer._isClosed = true;
            _arrival?.Tell();
            Peer._arrival?.Tell();
        }
    }
}
