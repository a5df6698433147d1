using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Simulation;

/// <summary>
/// Simulates the threads beside the loops: the one that syncs, the jobs, and the watch of free space.
/// </summary>
public sealed partial class SimNode
{
    private const long IdleMicros = 20_000;

    // A large job on a slow disk must end within the time that a healed cluster has.
    private const long LongestJobMicros = 60_000_000;

    private readonly List<Action> _readers = []; // Stand still with the node.
    private readonly Dictionary<int, long> _heardAt = [];
    private LogQueue _waiting = null!; // Each life has a new one.
    private bool _isSyncing;
    private long _tickMicros;
    private long _stalledUntil;
    private bool _hasSlowJobs = true;
    private long _slowJobsEnd;

    /// <summary>The loops of its current life, or of the last one.</summary>
    internal ImmutableArray<SimLoop> Loops { get; private set; } = [];

    /// <summary>The loop whose command may hold much memory.</summary>
    internal SimLoop? LargeCommandLoop { get; set; }

    /// <summary>Microseconds that a job of this name takes; null for what the options say.</summary>
    public Func<string, long?>? HoldJob { get; set; }

    /// <summary>Microseconds between the end of a job and the moment when the node takes its result.</summary>
    internal long JobResultMicros { get; set; }

    /// <summary>Microseconds that a loop needs to apply one command. Default: 0.</summary>
    internal long CommandMicros { get; set; }

    /// <summary>Is called within a turn, with the shard of each command that the node applies.</summary>
    internal Action<ShardId>? OnCommand { get; set; }

    /// <summary>Is called within a turn, with the receiver, bytes and urgency of each frame that it sends.</summary>
    internal Action<NodeId, ReadOnlyMemory<byte>, bool>? OnFrame { get; set; }

    /// <summary>The bytes that it has written to its log, in all lives.</summary>
    internal long LoggedBytes { get; private set; }

    /// <summary>True while it stands still: nothing is taken in, time goes on for the others.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Microseconds that a turn of its loop takes at most; what comes in meanwhile waits for the next. Default: 0.</summary>
    public long TurnMicros { get; set; }

    /// <summary>Microseconds that each sync of its log takes longer than usual. Default: 0.</summary>
    public long ExtraSyncMicros { get; set; }

    /// <summary>How many times longer than usual its syncs and jobs take. Default: 1.</summary>
    public int DiskSlowness { get; set; } = 1;

    /// <summary>True until the last job that a fault has slowed is due. It may outlast the faults.</summary>
    public bool HasSlowedJob => _cluster.Now < _slowJobsEnd;

    /// <summary>Until then (simulated microseconds) no sync and no job ends.</summary>
    public void StallDisk(long until) => _stalledUntil = Math.Max(_stalledUntil, until);

    /// <summary>The disk refuses nothing any more and is fast, at once and from now on.</summary>
    internal void MendDisk()
    {
        _hasSlowJobs = false;
        Disk.ClearFaults();
        _stalledUntil = 0;
        DiskSlowness = 1;
        ExtraSyncMicros = 0;
        foreach (SimLoop loop in _core is null ? [] : Loops) { loop.Heal(); }
    }

    /// <summary>Stops the world for this node, as a long collection or SIGSTOP would.</summary>
    public void Pause()
    {
        if (_core is null || IsPaused) { return; }
        IsPaused = true;
        _cluster.Network.Paused(Index);
    }

    /// <summary>Goes on; what waited is taken in at once.</summary>
    /// <param name="timeStood">Its monotonic clock stood still too, as when a virtual machine was suspended: no tick is due.</param>
    public void Resume(bool timeStood = false)
    {
        if (!IsPaused) { return; }
        IsPaused = false;
        foreach (SimLoop loop in timeStood ? Loops : []) { loop.SkipTicks(); }
        Action[] readers = [.. _readers];
        _readers.Clear();
        foreach (Action action in readers) { Guarded(action); }
        foreach (SimLoop loop in Loops) { loop.Wake(); }
        Action[] threads = [.. _threads];
        _threads.Clear();
        foreach (Action action in threads) { action(); }
    }

    /// <summary>
    /// Runs a call in a turn of the system loop, if the node is up. The call may use any replica, since no other loop
    /// is within a turn.
    /// </summary>
    public void Do(Action<NodeCore> call) => DoWork(0, call);

    /// <summary>As <see cref="Do"/>, with what the call costs the loop. The next turn waits for so long.</summary>
    internal void DoWork(long nanos, Action<NodeCore> call)
    {
        if (_core is not { } core) { return; }
        Loops[0].Do(
            _ =>
            {
                core.ControlTurns.AreDataLoopsPaused = true;
                call(core);
                core.ControlTurns.AreDataLoopsPaused = false;
            },
            nanos);
    }

    /// <summary>Runs a piece of a reader's own thread, which waits for no turn of the loop: after a pause it goes on before the node has looked at anything.</summary>
    internal void Read(Action<NodeCore> piece)
    {
        if (_core is null) { return; }
        if (IsPaused) { _readers.Add(() => piece(_core)); }
        else { Guarded(() => piece(_core)); }
    }

    /// <summary>What the node can tell a reader at once. Within a piece of code of this node.</summary>
    internal LocalRead ReadLocal(ShardId shard, in ReadLevel level)
    {
        LocalRead near = _core!.ReadLocal(shard, level, new SimReaderThread(this, shard));
        if (near.NeedsRenewal) { Later(0, () => Do(core => core.RenewReadProof(shard))); }
        return near;
    }

    internal void Receive(int from, ReadOnlyMemory<byte> frame)
    {
        if (_core is null) { return; }
        long heardAt = _heardAt.GetValueOrDefault(from, -1);
        uint loops = _core.LoopsFor(IdOf(from), frame, ref heardAt);
        _heardAt[from] = heardAt;
        long nanos = _cluster.Options.Costs?.OfFrame(frame.Length) ?? 0;
        foreach ((int index, SimLoop loop) in Loops.Index())
        {
            if ((loops & (1u << index)) != 0) { loop.Do(Take, nanos); }
        }

        void Take(ShardLoop loop)
        {
            ulong hash = ((ulong)from << 32) | Crc32C.Compute(frame.Span);
            _cluster.Trace(Index, "receive", hash, $"from n{from + 1} on loop {loop.Index}: {FrameText.Format(frame)}");
            Invariant.Holds(loop.Receive(IdOf(from), frame), $"frame of {frame.Length} bytes from {from} is malformed");
        }
    }

    /// <summary>A machine is about to apply a command.</summary>
    internal void Applies(ShardId shard)
    {
        if (CommandMicros > 0) { LoopOf(shard).Spend(CommandMicros); }
        OnCommand?.Invoke(shard);
    }

    /// <summary>The loop that takes the requests for a shard.</summary>
    internal SimLoop LoopOf(ShardId shard) => Loops[_core?.LoopOf(shard)?.Index ?? 0];

    internal void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent)
    {
        OnFrame?.Invoke(to, frame, isUrgent);
        if (!_cluster.Options.DisksForget && !IsGivenUp) { _cluster.Wire.Sent(Index, frame); }
        _cluster.Network.Send(Index, (int)to.Value - 1, frame.ToArray());
    }

    internal void Persist(LogBatch batch)
    {
        _waiting.Add(batch);
        LoggedBytes += batch.Records.Bytes;
        if (_isSyncing) { return; }
        _isSyncing = true;
        Later(_random.Between(1, 50), () => OnThread(BeginSync));
    }

    internal void Run(NodeJob job) => Later(JobMicros(job), () => WhenDiskAnswers(() => Loops[job.Loop].Do(loop =>
    {
        _cluster.Trace(Index, job.Name, 0);
        Exception? failure = null;
        try
        {
            Disk.VirusScanner = _cluster.Now < _cluster.ScannersEndAt ? _scanner : null;
            job.Run();
        }
        catch (Exception thrown) when (thrown is DiskException or CorruptFileException)
        {
            failure = thrown;
        }
        finally
        {
            Disk.VirusScanner = null;
        }

        bool isCompaction = failure is null && job.Name.Contains(" compact ", StringComparison.Ordinal);
        if (isCompaction && _cluster.IsAnyFaultInForce) { _cluster.Network.Note("O7", "compaction-under-faults", Index); }
        if (JobResultMicros == 0) { loop.JobDone(job, failure); }
        else { Later(JobResultMicros, () => Loops[job.Loop].Do(later => later.JobDone(job, failure))); }
    })));

    /// <summary>Runs a job of a door's own disk threads after the time that an fsync takes.</summary>
    internal void RunOnDisk(Prng random, Action job) => Later(
        random.Between(50, _cluster.Options.MaxSyncMicros) * DiskSlowness, () => WhenDiskAnswers(() => Do(_ => job())));

    internal void Published(ShardId shard)
    {
        foreach (Action<ShardId> listener in _publishListeners) { listener(shard); }
    }

    /// <summary>Calls the action whenever a view of a shard of this node may show more, in this life or a later one.</summary>
    internal void OnPublished(Action<ShardId> listener) => _publishListeners.Add(listener);

    /// <summary>Simulated microseconds from tick to tick in this life, as its clock goes now.</summary>
    internal long TickMicros => Clock.ToSimulated(_tickMicros);

    /// <summary>Draws the time of a turn under <see cref="TurnMicros"/>.</summary>
    internal long NextTurnMicros() => _random.Between(TurnMicros / 2, TurnMicros);

    // The loops have a random stream of their own, so a run with one loop draws the same numbers with or without them.
    private NodeConfig WithLoops(NodeConfig config)
    {
        SimOptions options = _cluster.Options;
        Prng? random = options.MaxLoops > 1 ? _cluster.StreamFor($"loops of {Index} in life {_life}") : null;
        if (random is not null)
        {
            int count = options.MinLoops + random.Below(options.MaxLoops - options.MinLoops + 1);
            config = config with { Loops = count, SyncBytes = random.Chance(1, 2) ? 1 : config.SyncBytes };
            if (_cluster.StreamFor($"window of {Index} in life {_life}").Chance(1, 3))
            {
                config = config with { KeyspaceWindowBytes = 4L * Math.Max(4096, config.MaxEntryBytes) };
            }
        }

        Loops = [.. Enumerable.Range(0, config.Loops).Select(index => new SimLoop(_cluster, this, index, random))];
        _waiting = new(config);
        return config;
    }

    private void BeginLife(NodeCore core)
    {
        long firstTick = _cluster.Now + _random.Between(0, 10_000);
        foreach (ShardLoop loop in core.Loops) { Loops[loop.Index].Prepare(loop, firstTick); }
        LookAtSpace();
        foreach (SimLoop loop in Loops) { loop.Start(); }
        Later(_random.Between(0, 1_000), () => OnThread(Prepare));
        _cluster.Network.Started(Index);
    }

    private void EndLife()
    {
        IsPaused = false;
        IsStopping = false;
        _heardAt.Clear();
        _threads.Clear();
        _readers.Clear();
        _isSyncing = false;
        LargeCommandLoop = null;
    }

    // What waits is written at once and synced together; what comes meanwhile is the next to be written.
    private void BeginSync()
    {
        var taken = new List<LogBatch>();
        _waiting.DequeueForSync(taken);
        foreach (LogBatch batch in taken) { _log!.Write(batch.Records); }
        Later((_random.Between(50, _cluster.Options.MaxSyncMicros) * DiskSlowness) + ExtraSyncMicros, () => WhenDiskAnswers(() => OnThread(() => EndSync(taken))));
    }

    private void EndSync(List<LogBatch> synced)
    {
        _log!.Sync();
        foreach (LogBatch batch in synced) { batch.MarkSynced(); }
        int bytes = synced.Sum(static batch => batch.Records.Bytes);
        _cluster.Trace(Index, "sync", (ulong)bytes, $"{bytes} bytes of {synced.Count} batches");
        _isSyncing = _waiting.Count > 0;
        if (_isSyncing) { Later(_random.Between(1, 50), () => OnThread(BeginSync)); }
        Later(0, () => OnThread(Prepare));
        ImmutableArray<SimLoop> loops = Loops;
        foreach (IGrouping<int, LogBatch> batches in synced.GroupBy(static batch => batch.Loop).ToArray())
        {
            loops[batches.Key].Do(loop =>
            {
                foreach (LogBatch batch in batches) { loop.Persisted(batch); }
            });
        }
    }

    private void StartSegmentJob(SegmentJob job) => Later(
        _random.Between(50, _cluster.Options.MaxJobMicros) * DiskSlowness,
        () => WhenDiskAnswers(() => OnThread(() =>
        {
            job.Run();
            if (!_isSyncing) { Prepare(); }
        })));

    private void Prepare()
    {
        try
        {
            _log!.StartJob ??= StartSegmentJob;
            if (!_log.TryShrink()) { _log.PrepareNext(); }
        }
        catch (DiskException full) when (full.Fault == DiskFault.Full)
        {
            // As in the real host: the log is whole and has room yet.
        }
    }

    private void WhenDiskAnswers(Action action)
    {
        if (_cluster.Now < _stalledUntil) { Later(_stalledUntil - _cluster.Now, () => WhenDiskAnswers(action)); }
        else { action(); }
    }

    // Other threads than the loop; a pause stops them too.
    private void OnThread(Action action)
    {
        if (IsPaused) { HoldUntilResumed(action); }
        else { Guarded(action); }
    }

    // An action that was held before this one may end the node's life.
    private void HoldUntilResumed(Action action)
    {
        long life = _life;
        _threads.Add(() =>
        {
            if (life == _life) { OnThread(action); }
        });
    }

    private long JobMicros(NodeJob job)
    {
        if (HoldJob?.Invoke(job.Name) is { } held) { return held; }
        SimOptions options = _cluster.Options;
        bool isSlow = _hasSlowJobs && options.SlowJobMicros > options.MaxJobMicros && _random.Chance(1, 10);
        long micros = _random.Between(50, isSlow ? options.SlowJobMicros : options.MaxJobMicros) * DiskSlowness;
        micros = Math.Min(micros, LongestJobMicros);
        if (micros > options.MaxJobMicros) { _slowJobsEnd = Math.Max(_slowJobsEnd, _cluster.Now + micros); }
        return micros;
    }

    // Once a second, as SpaceMonitor: a tenth of the disk is kept free, and a quarter more is needed to go back.
    private void LookAtSpace()
    {
        if (Disk.QuotaBytes != long.MaxValue || _core!.DiskNearlyFull)
        {
            long reserve = Disk.QuotaBytes / 10;
            bool wasFull = _core!.DiskNearlyFull;
            bool isFull = Disk.QuotaBytes - Disk.UsedBytes() < (wasFull ? reserve + (reserve / 4) : reserve);
            if (isFull != wasFull) { Do(core => core.DiskNearlyFull = isFull); }
        }

        if (_random.Chance(1, 4)) { Later(IdleMicros, () => OnThread(EndPeriod)); }
        Later(1_000_000, LookAtSpace);
    }

    // As the sync thread does, but more often, because simulated runs are short.
    private void EndPeriod()
    {
        _log!.CheckForShrinking();
        if (!_isSyncing) { Prepare(); }
    }
}
