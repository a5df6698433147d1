using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Ticks the awake replicas of an event loop. A sleeping (quiescent) replica gets no ticks and sends no heartbeats. For
/// the sleeping replicas, this class lists the peers that need node-level keepalives instead of heartbeats, flushes the
/// memtables one at a time, and periodically checks whether a replica must wake. See Sleep.md.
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

    /// <summary>True if all replicas sleep, and no replica waits for a memtable flush.</summary>
    public bool IsIdle => _awake.Count + _toFlush.Count == 0;

    /// <summary>The peers that need keepalives for this loop's replicas. Safe to read from any thread.</summary>
    public ImmutableArray<NodeId> KeepalivePeers { get; private set; } = [];

    /// <summary>
    /// The number of times that sleeping replicas have closed their files. Safe to read from any thread.
    /// </summary>
    public long IdleCloseCount { get; set; }

    /// <summary>Adds a replica to the list of replicas that are ticked.</summary>
    public void KeepAwake(Replica replica)
    {
        if (replica.Sleep.IsInTickList) { return; }
        replica.Sleep.IsInTickList = true;
        _awake.Add(replica);
    }

    /// <summary>
    /// Adds the peers of a replica that sends no Raft messages to the set of peers that receive keepalives.
    /// </summary>
    public void AddKeepalivePeers(Replica replica)
    {
        foreach (NodeId member in replica.Sleep.KeepalivePeers) { _keepalivePeers.Add(member); }
    }

    /// <summary>
    /// Queues a sleeping replica for a memtable flush. Many replicas may be queued, so the next flush starts only when
    /// the previous flush ends, or after an election timeout.
    /// </summary>
    public void EnqueueFlush(Replica replica)
    {
        if (replica.Sleep.AwaitsFlush) { return; }
        replica.Sleep.AwaitsFlush = true;
        _toFlush.Enqueue(replica);
    }

    /// <summary>
    /// Makes the next tick run every component of every awake replica, because the components' deadlines may have
    /// changed.
    /// </summary>
    public void ForceFullTick()
    {
        foreach (Replica replica in _awake) { replica.Quiet.End(); }
    }

    /// <summary>Ticks the awake replicas, and checks some of the sleeping replicas.</summary>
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
        CheckSleepingReplicas();
        FlushNext();
        if (loop.Now % loop.Config.Raft.HeartbeatTicks == 0) { PublishKeepalivePeers(); }
    }

    private void PublishKeepalivePeers()
    {
        foreach (Replica replica in _awake)
        {
            // Leaderless replicas send keepalives too, because a learner cannot campaign. If the replica's shard is
            // asleep, the leader wakes when it receives a frame from this member again.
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
        _nextFlushTick = loop.Now + loop.Config.Raft.ElectionTicks; // One slow flush must not block the queue.
    }

    // A check of all sleeping replicas is due whenever the set of live peers changes, and once per election timeout.
    // The check is spread over a heartbeat interval, so that the shards of a failed leader do not all wake at the same
    // time.
    private void CheckSleepingReplicas()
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
