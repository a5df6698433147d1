using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Ticks an event loop's replicas that are awake. A sleeping (quiescent) replica gets no ticks and sends no heartbeats.
/// For those, this class lists the peers that need node-level keepalives instead, flushes memtables one at a time, and
/// periodically checks whether a replica must wake. See Sleep.md.
/// </summary>
internal sealed class SleepScheduler(ShardLoop loop)
{
    private readonly List<Replica> _awake = [];
    private readonly SortedSet<NodeId> _keepalivePeers = [];
    private readonly Queue<Replica> _toFlush = [];
    private Replica? _flushing;
    private long _nextFlushTick;
    private Replica[] _toCheck = [];
    private int _nextCheck;
    private ulong _livePeersHash; // A hash of the peers that were live at the last tick.
    private bool _isCheckDue;

    /// <summary>The replicas that are ticked.</summary>
    public List<Replica> Awake => _awake;

    /// <summary>True if all replicas sleep, and none waits for a flush.</summary>
    public bool IsIdle => _awake.Count + _toFlush.Count == 0;

    /// <summary>The peers that need keepalives for this loop's replicas. Any thread may read it.</summary>
    public ImmutableArray<NodeId> KeepalivePeers { get; private set; } = [];

    /// <summary>The number of times that sleeping replicas have closed their files. Any thread may read it.</summary>
    public long IdleCloseCount { get; set; }

    /// <summary>Ticks a replica from now on.</summary>
    public void KeepAwake(Replica replica)
    {
        if (replica.Sleep.IsInTickList) { return; }
        replica.Sleep.IsInTickList = true;
        _awake.Add(replica);
    }

    /// <summary>Adds the peers of a replica that sends no messages to those that get keepalives.</summary>
    public void AddKeepalivePeers(Replica replica)
    {
        foreach (NodeId member in replica.Sleep.KeepalivePeers) { _keepalivePeers.Add(member); }
    }

    /// <summary>
    /// Queues a sleeping replica for a flush. There may be many, so the next flush starts when the previous one ends,
    /// or after an election timeout.
    /// </summary>
    public void EnqueueFlush(Replica replica)
    {
        if (replica.Sleep.AwaitsFlush) { return; }
        replica.Sleep.AwaitsFlush = true;
        _toFlush.Enqueue(replica);
    }

    /// <summary>
    /// Makes the next tick run every component of every awake replica, because their deadlines may have moved.
    /// </summary>
    public void ForceFullTick()
    {
        foreach (Replica replica in _awake) { replica.Quiet.End(); }
    }

    /// <summary>Ticks the replicas that are awake, and checks some of the sleeping ones.</summary>
    public void Tick()
    {
        for (int i = 0; i < _awake.Count; i++)
        {
            if (!_awake[i].IsAsleep) { _awake[i].Tick(); } // A follower that has fallen asleep is still in the list.
        }

        _awake.RemoveAll(static replica =>
        {
            if (replica.IsAsleep) { replica.Sleep.IsInTickList = false; }
            return replica.IsAsleep;
        });
        CheckSleepers();
        FlushNext();
        if (loop.Now % loop.Config.Raft.HeartbeatTicks == 0) { PublishKeepalivePeers(); }
    }

    private void PublishKeepalivePeers()
    {
        foreach (Replica replica in _awake)
        {
            // Leaderless replicas send keepalives too, because a learner cannot campaign.
            // If its shard sleeps, the leader wakes when it gets a frame from this member again.
            if (!replica.Peers.HasNoLeader) { continue; }
            AddKeepalivePeers(replica);
            if (replica.IsUninitialized) { _keepalivePeers.UnionWith(loop.Liveness.ConnectedPeers); }
        }

        _keepalivePeers.Remove(loop.Config.Node);
        if (!_keepalivePeers.SequenceEqual(KeepalivePeers)) { KeepalivePeers = [.. _keepalivePeers]; }
    }

    private void FlushNext()
    {
        bool isBusy = _flushing is { Sleep.IsBeingFlushed: true } && loop.Now < _nextFlushTick;
        if (isBusy || loop.View.DiskNearlyFull) { return; }
        while (_toFlush.TryDequeue(out _flushing) && !_flushing.Sleep.TryFlush()) { }
        _nextFlushTick = loop.Now + loop.Config.Raft.ElectionTicks; // One slow flush must not hold up all others.
    }

    // A check is due whenever the set of live peers changes, and once in an election timeout. It is spread over a
    // heartbeat interval, so that the shards of a dead leader do not all wake at once.
    private void CheckSleepers()
    {
        ulong livePeersHash = 0;
        foreach ((NodeId peer, _) in loop.Liveness.LivePeers)
        {
            livePeersHash = unchecked((livePeersHash * 31) + peer.Value);
        }

        _isCheckDue |= livePeersHash != _livePeersHash || loop.Now % loop.Config.Raft.ElectionTicks == 0;
        _livePeersHash = livePeersHash;
        if (_nextCheck >= _toCheck.Length)
        {
            if (!_isCheckDue) { return; }
            (_isCheckDue, _nextCheck) = (false, 0);
            _toCheck = [.. loop.Replicas.Where(static replica => replica.IsAsleep)];
            _keepalivePeers.Clear();
            foreach (Replica replica in _toCheck) { AddKeepalivePeers(replica); }
        }

        int end = Math.Min(_toCheck.Length, _nextCheck + (_toCheck.Length / loop.Config.Raft.HeartbeatTicks) + 1);
        while (_nextCheck < end) { _toCheck[_nextCheck++].Sleep.WakeIfDue(); }
    }
}
