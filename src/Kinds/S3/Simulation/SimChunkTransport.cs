using Quorate.Core;
using Quorate.S3.Door.Chunks;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// The connections of a node's chunk service, for one life of the node. They have the delays and partitions of the
/// simulated network. As with TCP, a partition holds bytes back until it heals or the connection breaks.
/// </summary>
internal sealed class SimChunkTransport(SimS3Door doors, SimNode node, SimDoorNode door, Prng random) : IChunkTransport
{
    private const long ConnectMicros = 2_000_000;
    private const long RetransmitMicros = 200_000;
    private const long CongestionMicros = 4_000_000;

    private readonly SimCluster _cluster = doors.Cluster;
    private readonly SimNode _node = node;
    private readonly Prng _random = random;
    private readonly int _life = node.Lives;

    public Action<IChunkLink>? Taker { private get; set; }

    public bool IsAlive => _node.Lives == _life;

    // Half of the time, a standby member gets the logs but no chunks, for longer than a grace period.
    private bool IsCongested => _cluster is { Options.HasStandby: true, IsHealed: false, Recovery: not null }
        && _cluster.Now / CongestionMicros % 2 == 1 && _node.Core?.Map.IsStandby(_node.Id) == true;

    public ValueTask<IChunkLink?> ConnectAsync(NodeId member)
    {
        _cluster.DemandThread();
        SimS3Server server = doors.Servers[(int)member.Value - 1];
        (int from, int to) = (_node.Index, server.Node.Index);
        var connected = new TaskCompletionSource<IChunkLink?>();
        bool isCut = _cluster.Network.IsCut(from, to) || _cluster.Network.IsCut(to, from);
        _node.Later(isCut ? _random.Between(0, ConnectMicros) : _cluster.Network.StreamDelay(from, to), () =>
        {
            Link? near = null;
            if (!isCut && server.Transport is { IsAlive: true, Taker: { } take } other)
            {
                near = new(this);
                Link far = near.Peer = new(other) { Peer = near };
                other.Resume(() => take(far));
            }

            Resume(() => connected.SetResult(near));
        });
        return new(connected.Task);
    }

    private void Resume(Action code) => door.Resume(_life, code);

    private sealed class Link : IChunkLink
    {
        private readonly SimChunkTransport _owner;
        private readonly long _connection;
        private readonly Queue<(long At, byte[] Bytes)> _sent = []; // An empty array ends the stream.
        private ReadOnlyMemory<byte> _received;
        private TaskCompletionSource? _arrival;
        private bool _isEnded;
        private bool _isBroken;

        public Link(SimChunkTransport owner)
        {
            _owner = owner;
            _connection = owner._node.Connect(() => Cluster.After(owner._random.Between(100, 300_000), Peer!.Break));
        }

        public Link? Peer { get; set; }

        private SimCluster Cluster => _owner._cluster;

        private int Place => _owner._node.Index;

        public ValueTask SendAsync(IList<ArraySegment<byte>> segments)
        {
            if (_isBroken) { return ValueTask.FromException(Broken()); }
            var bytes = new ByteWriter();
            foreach (ArraySegment<byte> segment in segments) { bytes.Raw(segment); }
            int first = _owner._random.Chance(1, 8) ? _owner._random.Below(bytes.Length + 1) : 0;
            if (first > 0) { Send(bytes.Written[..first].ToArray()); }
            if (first < bytes.Length) { Send(bytes.Written[first..].ToArray()); }
            return default;
        }

        public async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            if (_received.IsEmpty && !_isEnded && !_isBroken)
            {
                _arrival = new();
                await _arrival.Task.ConfigureAwait(false);
            }

            if (_isBroken) { throw Broken(); }
            int count = Math.Min(buffer.Length, _received.Length);
            _received[..count].CopyTo(buffer);
            _received = _received[count..];
            return count;
        }

        public void Dispose()
        {
            _owner._node.HangUp(_connection);
            if (!_isBroken) { Send([]); }
            Break();
        }

        private static IOException Broken() => new("The simulated connection is broken.");

        private void Send(byte[] bytes)
        {
            Cluster.DemandThread();
            long delay = Cluster.Network.StreamDelay(Place, Peer!.Place);
            _sent.Enqueue((Cluster.Now + delay, bytes));
            if (_sent.Count == 1) { Cluster.After(delay, Deliver); }
        }

        private void Deliver()
        {
            bool isCut = Cluster.Network.IsCut(Place, Peer!.Place) || Peer._owner.IsCongested;
            if (!Cluster.IsHealed && _owner._random.Chance(1, isCut ? 20 : 200))
            {
                Break();
                Peer.Break();
                return;
            }

            if (!isCut) { Peer.Arrive(_sent.Dequeue().Bytes); }
            if (_sent.Count == 0) { return; }
            Cluster.After(isCut ? RetransmitMicros : Math.Max(0, _sent.Peek().At - Cluster.Now), Deliver);
        }

        private void Arrive(byte[] bytes)
        {
            Cluster.Trace(Place, "chunk-bytes", Crc32C.Compute(bytes), $"{bytes.Length} from n{Peer!.Place + 1}");
            _isEnded |= bytes.Length == 0;
            _received = _received.IsEmpty ? bytes : [.. _received.Span, .. bytes];
            Wake();
        }

        private void Break()
        {
            _isBroken = true;
            Wake();
        }

        private void Wake()
        {
            if (_arrival is { } waiting) { _owner.Resume(waiting.SetResult); }
            _arrival = null;
        }
    }
}
