using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.Storage.Wal;

namespace Quorate.Simulation;

/// <summary>
/// A node's surroundings in the simulator: its disk lives on through crashes, everything else is a new life after each
/// restart. What an earlier life has asked for (a sync, a job, a tick) never reaches the next.
/// </summary>
/// <remarks>This part is its life and death; SimNode.Host.cs is what the real host does with threads.</remarks>
public sealed partial class SimNode
{
    private const long StopMicros = 5_000_000;

    private readonly SimCluster _cluster;
    private readonly Prng _random;
    private readonly List<Action> _threads = [];
    private readonly List<Action<ShardId>> _publishListeners = [];
    private readonly SortedDictionary<long, Action> _onCrash = [];
    private readonly Dictionary<Type, object> _shared = [];
    private NodeCore? _core;
    private readonly Prng? _scanner;
    private WriteAheadLog? _log;
    private int _life;
    private long _connections;
    private long _refusals;
    private string _ioCrashRow = "P3";

    internal SimNode(SimCluster cluster, int index, Prng random)
    {
        _cluster = cluster;
        _random = random;
        Index = index;
        Id = IdOf(index);
        Clock = new(() => cluster.Now);
        Disk = new() { HasWindowsRules = cluster.Options.WindowsFiles };
        _scanner = Disk.HasWindowsRules ? random.Clone().Split(1) : null;
        if (!cluster.Options.EncryptsAtRest) { return; }
        Encryption = new(Disk, random.Clone().Split(2));
        Disk.Writing += new CiphertextInvariant(cluster, index).Writes;
    }

    /// <summary>Position in <see cref="SimCluster.Nodes"/>.</summary>
    public int Index { get; }

    /// <summary>Its id.</summary>
    public NodeId Id { get; }

    /// <summary>Its disk.</summary>
    public SimDisk Disk { get; }

    /// <summary>Its clocks.</summary>
    public SimClock Clock { get; }

    /// <summary>The running node, or null while it is down.</summary>
    public NodeCore? Core => _core;

    /// <summary>Times it was started or died.</summary>
    public int Lives => _life;

    /// <summary>True once a fault has damaged what its disk had stored: from then on it may refuse to start, or stop.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>True once its disk went back in time: what it holds when it starts is not what it had promised.</summary>
    public bool IsForgetful { get; private set; }

    /// <summary>True once its log is damaged, or gone: nothing mends that.</summary>
    public bool HasDamagedLog { get; private set; }

    /// <summary>True if it has found damage that nothing mends, or was taken out of service for good.</summary>
    public bool IsLost { get; private set; }

    /// <summary>True once it is part of a quorum that was lost for good. Its history no longer counts.</summary>
    public bool IsGivenUp { get; private set; }

    /// <summary>True after <see cref="Stop"/>, until it is down.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>True while no fault may start it again.</summary>
    internal bool IsHeldDown { get; set; }

    /// <summary>The feature level that its doors see.</summary>
    internal int Level => _core?.Level ?? _cluster.Options.Level;

    /// <summary>Its keys; null unless <see cref="SimOptions.EncryptsAtRest"/>.</summary>
    internal SimEncryption? Encryption { get; }

    /// <summary>Returns the plaintext of a table or chunk that was read from <see cref="Disk"/>.</summary>
    internal byte[]? Plaintext(byte[]? stored) => stored is null ? null : Encryption?.Decrypt(stored) ?? stored;

    /// <summary>Hash of a shard's state and the entry it is as of, without disturbing the disk; null if it shows none.</summary>
    internal (LogIndex Applied, ulong Hash)? HashOf(ShardId shard)
    {
        try
        {
            if (!HasView(shard) || _core!.HasPartialEntry(shard)) { return null; }
            using (Disk.SuspendFaults()) { return _core!.HashOf(shard); }
        }
        catch (CorruptFileException damage) when (IsDamaged)
        {
            // Whoever reads a view tells the node.
            Later(0, () => Do(core => core.ReportCorruption(shard, damage)));
            return null;
        }
    }

    /// <summary>True if its replica has a readable state that was changed silently.</summary>
    internal bool IsChanged(ShardId shard)
    {
        try { return _cluster.Changes.HaveHappened && Look(shard, view => _cluster.Changes.IsIn(shard, view)); }
        catch (CorruptFileException) when (IsDamaged) { return false; }
    }

    /// <summary>True if it has a state of the shard to show.</summary>
    internal bool HasView(ShardId shard) => Look(shard, static _ => true);

    /// <summary>
    /// The nodes to which its doors forward calls. A server drops a removed member some time after the last of its
    /// Raft groups has (PeerTable). A simulated node does so once the cluster has healed.
    /// </summary>
    internal ImmutableArray<NodeId> Peers() =>
        [.. _cluster.Nodes.Select(static node => node.Id).Where(peer => peer != Id && !HasDropped(peer))];

    /// <summary>
    /// True once the healed cluster has dropped this removed member. A server has then exited, or closes its clients'
    /// connections because it reaches no quorum.
    /// </summary>
    internal bool HasLeft => _cluster.IsHealed && _cluster.LeaderOf(_cluster.Keeper)?.HasDropped(Id) == true;

    /// <summary>True if a fault has proposed its removal directly to Raft, which leaves no record of it.</summary>
    internal bool LacksRemovalRecord { get; set; }

    // The record of a removal could be unreadable on a damaged disk.
    private bool HasDropped(NodeId peer) =>
        _cluster.IsHealed && !IsDamaged && _core is { } core && !core.Map.Members.Any(member => member.Node == peer)
        && !core.Shards.Any(shard => core.StatusOf(shard)?.Members.Any(member => member.Node == peer) == true)
        && (_cluster.Nodes[(int)peer.Value - 1].LacksRemovalRecord
            || Look(core.Map.MapShard, view => MemberQueries.IsRemoved(view, peer)));

    /// <summary>Reads its state of a shard without disturbing the disk. Returns the default if it shows none.</summary>
    internal T? Look<T>(ShardId shard, Func<IReadView, T> look)
    {
        using (Disk.SuspendFaults())
        {
            using IReadView? view = _core?.OpenLocalView(shard);
            return view is null ? default : look(view);
        }
    }

    internal static NodeId IdOf(int index) => new((ulong)index + 1);

    /// <summary>What a kind's machines share with its door, until the node is started again.</summary>
    internal T Shared<T>()
        where T : class, new()
    {
        if (!_shared.TryGetValue(typeof(T), out object? shared)) { _shared[typeof(T)] = shared = new T(); }
        return (T)shared;
    }

    /// <summary>Starts it on what its disk holds.</summary>
    public void Start()
    {
        if (!IsLost && !IsHeldDown) { StartAnyway(); }
    }

    /// <summary>Starts it even if it was taken out of service.</summary>
    internal void StartAnyway()
    {
        if (_core is not null) { return; }
        _life++;
        _refusals = Disk.InjectedFailures;
        _shared.Clear();
        Tell("start");
        Guarded(() =>
        {
            NodeConfig config = WithLoops(_cluster.ConfigOf(Id, _random.Split(~(ulong)_life)));
            _tickMicros = config.TickMilliseconds * 1000L;
            NodeCore core = NodeCore.Open(
                Encryption?.Open() ?? Disk, config, index => Loops[index], _random.Next(), _random.Split((ulong)_life),
                out WriteAheadLog log);
            core.Level = Math.Max(core.Level, _cluster.Options.Level);
            _core = core;
            _log = log;
            _cluster.Wire.Started(this, core);
            BeginLife(core);
        });
    }

    /// <summary>Power cut: what was not synced is lost as the outcome says.</summary>
    /// <param name="outcome">What is left.</param>
    /// <param name="isSilent">The others hear nothing of it, until they miss its pings.</param>
    public void Crash(SimCrash outcome, bool isSilent = false)
    {
        if (_core is null) { return; }
        CutPower(outcome, isSilent);
    }

    /// <summary>The process dies, the machine does not: what was written stays readable, and is as durable as it was.</summary>
    public void Kill()
    {
        if (_core is null) { return; }
        Tell("kill");
        Die(Disk.ExitProcess, isSilent: false);
    }

    /// <summary>The power goes out in one of the next changes of its disk, running or starting. The row of the catalogue counts it.</summary>
    internal void CutPowerAtChange(long change, string row)
    {
        _ioCrashRow = row;
        Disk.CrashAtChange = change;
    }

    /// <summary>Graceful stop: hands leaderships over, makes durable what was taken, closes. Then the action runs.</summary>
    public void Stop(Action stopped)
    {
        if (_core is null || IsStopping) { return; }
        IsStopping = true;
        Tell("stop");
        Do(core => core.BeginStop());
        long until = _cluster.Now + StopMicros;
        Later(1_000, () => EndStop(until, stopped));
    }

    /// <summary>Damage was done to its disk by a fault.</summary>
    /// <param name="isInLog">In the log, where nothing mends it.</param>
    internal void MarkDamaged(bool isInLog)
    {
        IsDamaged = true;
        HasDamagedLog |= isInLog;
    }

    /// <summary>Its disk was replaced by an old image of it.</summary>
    internal void MarkForgetful() => IsForgetful = true;

    /// <summary>Takes it out of service for good: nothing starts it again.</summary>
    internal void Retire()
    {
        IsLost = true;
        Kill();
    }

    /// <summary>Cuts its power, and takes it out of service as a part of a quorum that is lost for good.</summary>
    internal void GiveUp(bool isSilent)
    {
        (IsLost, IsGivenUp) = (true, true);
        Crash(SimCrash.Mixed, isSilent);
    }

    /// <summary>A client's connection: the action tells it that the node is gone, unless it hangs up before.</summary>
    internal long Connect(Action lost)
    {
        _onCrash.Add(++_connections, lost);
        return _connections;
    }

    /// <summary>The client needs the connection no more.</summary>
    internal void HangUp(long connection) => _onCrash.Remove(connection);

    private void Tell(string what)
    {
        _cluster.Trace(Index, what, (ulong)_life);
        _cluster.Observer?.Changed(Index, what, "", _cluster.Now);
    }

    private void EndStop(long until, Action stopped)
    {
        bool isReady = _core!.Loops.All(static loop => loop.IsReadyToStop);
        if (IsPaused || (!isReady && _cluster.Now < until) || _isSyncing)
        {
            Later(1_000, () => EndStop(until, stopped));
            return;
        }

        Guarded(() =>
        {
            _core!.Dispose();
            _log!.Dispose();
            Tell("stopped");
            Die(Disk.ExitProcess, isSilent: false);
            stopped();
        });
    }

    private void CutPower(SimCrash outcome, bool isSilent)
    {
        Tell("crash");
        Die(() => CountLosses(Disk.Crash(_random, outcome)), isSilent);
    }

    private void CountLosses(SimCrashReport losses)
    {
        if (losses.LostSectors > 0) { _cluster.Strike("D1", "unsynced-bytes-lost", Index); }
        if (losses.TornSectors > 0) { _cluster.Strike("D2", "write-torn", Index); }
        if (losses.LostSectors > 0 && losses.KeptSectors > 0) { _cluster.Strike("D3", "writes-reordered", Index); }
        if (losses.LostDirectoryChanges > 0) { _cluster.Strike("D4", "names-lost", Index); }
    }

    // However it dies: nothing of this life is heard of any more, and its clients and peers lose their connections.
    private void Die(Action disk, bool isSilent)
    {
        _life++;
        NodeCore? core = _core;
        _core = null;
        _log = null;
        EndLife();
        disk();
        core?.Dispose(); // Only memory: its files are dead.
        // So are those that it has just opened for jobs and readers of that life, which nobody ends.
        Disk.ExitProcess();
        Action[] lost = [.. _onCrash.Values];
        _onCrash.Clear();
        foreach (Action action in lost) { action(); }
        _cluster.Network.Died(Index, isSilent);
    }

    // As the real host: a disk that refuses, or damage, ends the process. Both must have a fault behind them. The operator
    // starts it again; but where damage was found that would only find it again.
    private void Fail(Exception cause)
    {
        bool isDamage = cause is not DiskException;
        bool isExplained = isDamage ? IsDamaged : Disk.InjectedFailures > _refusals;
        _cluster.Demand(isExplained, SimCheck.Invariants, $"member {Index + 1} died of {cause.GetType().Name}: {cause.Message}");
        _cluster.Log(Index, new(default, "fatal", cause.Message));
        Tell("fatal");
        IsLost |= isDamage && HasDamagedLog;
        Die(Disk.ExitProcess, isSilent: false);
        if (!IsLost) { _cluster.After(_random.Between(100_000, 3_000_000), Start); }
    }

    /// <summary>Does something some time later, unless this life has ended by then.</summary>
    internal void Later(long micros, Action action)
    {
        int life = _life;
        _cluster.After(micros, () =>
        {
            if (_life == life) { action(); }
        });
    }

    /// <summary>Runs an action during which the disk may fail or cut the power.</summary>
    internal void Guarded(Action action)
    {
        int life = _life;
        try
        {
            action();
        }
        catch (SimCrashException) when (_life == life)
        {
            _cluster.Strike(_ioCrashRow, "power-cut-in-io", Index);
            CutPower(SimCrash.Mixed, isSilent: false);
            _cluster.After(_random.Between(100_000, 3_000_000), Start);
        }
        catch (Exception refusal) when (_life == life && refusal is DiskException or CorruptFileException or WrongDataDirectoryException)
        {
            Fail(refusal);
        }
    }
}
