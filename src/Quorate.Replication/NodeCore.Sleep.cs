using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Ticks for the replicas that are awake; and for the others what heartbeats of their own would do: one sign of life to each peer, for all groups
/// that sleep, and a look now and then whether they must wake. Sleep.md.
/// </summary>
public sealed partial class NodeCore
{
    private readonly List<Replica> _awake = [];
    private readonly SortedDictionary<NodeId, (long Since, long Last)> _heard = []; // When each peer last said anything, and since when it has not been silent.
    private readonly SortedSet<NodeId> _companions = []; // Nodes of groups that sleep here.
    private readonly Queue<Replica> _toFlush = [];
    private Replica? _flushing; // Of those.
    private long _flushNextTick;
    private Replica[] _toLookAt = [];
    private int _nextLook;
    private ulong _hearing; // Names the set of peers that were heard as of the last tick.
    private bool _mustLook;

    /// <summary>Replicas that sleep.</summary>
    public int Sleepers => _replicas.Values.Count(static replica => replica.IsAsleep);

    /// <summary>Times that a sleeping replica has closed its files. Any thread.</summary>
    public long Rested { get; internal set; }

    /// <summary>True while all replicas sleep. The host may then run <see cref="TicksBeforeHeartbeat"/> late.</summary>
    public bool IsDormant => _awake.Count + _toFlush.Count + _inFlight.Count == 0 && !_isStopping;

    /// <summary>The number of ticks before the one that sends the next heartbeat.</summary>
    public int TicksBeforeHeartbeat => (int)(Config.Raft.HeartbeatTicks - 1 - (Now % Config.Raft.HeartbeatTicks));

    /// <summary>True if there is a replica of the shard, and it sleeps.</summary>
    public bool IsAsleep(ShardId shard) => FindReplica(shard) is { IsAsleep: true };

    /// <summary>True if the node has said something within an election timeout, and its connection has not broken since.</summary>
    internal bool Hears(NodeId node) =>
        node == Config.Node || (_heard.TryGetValue(node, out (long Since, long Last) heard) && Now - heard.Last <= Config.Raft.ElectionTicks);

    /// <summary>True if another node is heard that was not heard all the time since that tick.</summary>
    internal bool IsBackSince(NodeId node, long tick) => _heard.TryGetValue(node, out (long Since, long Last) heard) && heard.Since >= tick && Hears(node);

    /// <summary>Milliseconds since the node last said anything; null if it never did, or its connection has broken since.</summary>
    internal long? SilenceOf(NodeId node) => _heard.TryGetValue(node, out (long Since, long Last) heard) ? (Now - heard.Last) * Config.TickMilliseconds : null;

    /// <summary>Goes on to tick a replica.</summary>
    internal void KeepAwake(Replica replica)
    {
        if (replica.IsTicked) { return; }
        replica.IsTicked = true;
        _awake.Add(replica);
    }

    /// <summary>The replica sends nothing: its peers hear from this node in its place.</summary>
    internal void Accompany(Replica replica)
    {
        foreach (NodeId member in replica.Companions) { _companions.Add(member); }
    }

    /// <summary>A sleeper has something that is not in files yet. One at a time: they may be thousands, and nobody waits for them.</summary>
    internal void FlushInTurn(Replica replica)
    {
        if (replica.IsToFlush) { return; }
        replica.IsToFlush = true;
        _toFlush.Enqueue(replica);
    }

    private void FlushNext()
    {
        if (DiskNearlyFull || (_flushing is { IsBeingFlushed: true } && Now < _flushNextTick)) { return; }
        while (_toFlush.TryDequeue(out _flushing) && !_flushing.FlushAsleep()) { }
        _flushNextTick = Now + Config.Raft.ElectionTicks; // On a slow disk it may take longer, and must not hold up all others for ever.
    }

    private void NoteHeard(NodeId node)
    {
        bool isKnown = _heard.TryGetValue(node, out (long Since, long Last) heard) && Hears(node);
        _heard[node] = (isKnown ? heard.Since : Now, Now);
    }

    private void TickReplicas()
    {
        for (int i = 0; i < _awake.Count; i++)
        {
            if (!_awake[i].IsAsleep) { _awake[i].Tick(); } // One that follows into sleep is still in the list.
        }

        _awake.RemoveAll(static replica =>
        {
            if (replica.IsAsleep) { replica.IsTicked = false; }
            return replica.IsAsleep;
        });
        LookAtSleepers();
        FlushNext();
        if (Now % Config.Raft.HeartbeatTicks != 0) { return; }
        foreach (Replica replica in _awake)
        {
            // It may be a learner, which cannot campaign, of a group that sleeps: its leader wakes when it hears us again.
            if (!replica.HasNoLeader) { continue; }
            Accompany(replica);
            if (replica.KnowsNoMembers) { _companions.UnionWith(_heard.Keys); }
        }

        if (_replicas.IsEmpty) { _companions.UnionWith(_heard.Keys); } // It joins: who is to speak to it may sleep until it is heard.
        _companions.Remove(Config.Node);
        foreach (NodeId peer in _companions) { FrameTo(peer); } // Its header alone says that we live.
    }

    // Whenever this node hears others than before, and once in an election timeout. A part of them in each tick, all within a heartbeat's time: when a
    // node dies, the groups that it led do not wake all at once.
    private void LookAtSleepers()
    {
        ulong hearing = 0;
        foreach (NodeId peer in _heard.Keys)
        {
            if (Hears(peer)) { hearing = unchecked((hearing * 31) + peer.Value); }
        }

        _mustLook |= hearing != _hearing || Now % Config.Raft.ElectionTicks == 0;
        _hearing = hearing;
        if (_nextLook >= _toLookAt.Length)
        {
            if (!_mustLook) { return; }
            (_mustLook, _nextLook) = (false, 0);
            _toLookAt = [.. _replicas.Values.Where(static replica => replica.IsAsleep)];
            _companions.Clear();
            foreach (Replica replica in _toLookAt) { Accompany(replica); }
        }

        int end = Math.Min(_toLookAt.Length, _nextLook + (_toLookAt.Length / Config.Raft.HeartbeatTicks) + 1);
        while (_nextLook < end) { _toLookAt[_nextLook++].WakeIfDue(); }
    }
}
