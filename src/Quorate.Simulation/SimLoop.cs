using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// The thread of one loop, in one life of a node. Turns of different loops never overlap, but the seed decides their
/// order, how long each keeps its loop busy, and when a note arrives.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="node">The node.</param>
/// <param name="index">The loop's index.</param>
/// <param name="random">Null if the run does not interleave loops. Turns then take no time.</param>
internal sealed class SimLoop(SimCluster cluster, SimNode node, int index, Prng? random) : INodeHost
{
    private const int MostTicksAtOnce = 10; // As in TickClock.
    private const int MostFlushes = 200_000; // A slice applies at least one entry, and no log is that long.
    private const long MaxDelayMicros = 300;

    private readonly int _life = node.Lives;
    private readonly List<Action<ShardLoop>> _inbox = [];
    private readonly long _maxStepMicros = random is null ? 0 : (long)Math.Pow(8, random.Between(1, 5));
    private ShardLoop _loop = null!; // It is set when the node has opened.
    private long _nextTick;
    private long _busyUntil;
    private long _workNanos; // Of the turn that runs, and of what waits for the next one.
    private long _microseconds;
    private long _commandMicros;
    private bool _isInTurn; // A callback within a turn must not start another one.
    private bool _willWake;
    private bool _mustPause;
    private bool _owesPauseNotice;

    /// <inheritdoc/>
    public long Microseconds =>
        _commandMicros + (random is null ? 0 : _microseconds += random.Between(0, _maxStepMicros));

    /// <inheritdoc/>
    public long Milliseconds => node.Clock.SteadyMillis;

    /// <summary>True while its last turn, or a stall, still takes simulated time.</summary>
    public bool IsBusy => cluster.Now < _busyUntil;

    private bool IsAlive => node.Lives == _life;

    /// <summary>Takes the loop of a node that has opened.</summary>
    public void Prepare(ShardLoop loop, long firstTick) =>
        (_loop, _nextTick) = (loop, index == 0 ? firstTick : cluster.Now + random!.Between(0, node.TickMicros));

    /// <summary>Runs the first turn, and starts the ticks.</summary>
    public void Start()
    {
        Flush();
        node.Later(_nextTick - cluster.Now, Tick);
    }

    /// <summary>Keeps the loop busy, as a long command or a read from a slow disk would.</summary>
    public void Stall(long until) => _busyUntil = Math.Max(_busyUntil, until);

    /// <summary>Charges a command to the turn that runs. Its budget sees the time, and the next turn waits.</summary>
    public void Spend(long micros)
    {
        _commandMicros += micros;
        _workNanos += micros * 1_000;
    }

    /// <summary>Ends a stall.</summary>
    public void Heal()
    {
        if (random is null || _busyUntil <= cluster.Now) { return; }
        (_busyUntil, _willWake) = (cluster.Now, false);
        node.Later(0, Wake);
    }

    /// <summary>The node's monotonic clock has stood still, so no tick is due.</summary>
    public void SkipTicks() => _nextTick = cluster.Now + node.TickMicros;

    /// <summary>Runs a call in a turn, now or as soon as the loop is free.</summary>
    /// <param name="call">The call.</param>
    /// <param name="nanos">What the call costs the loop. The next turn waits for so long.</param>
    public void Do(Action<ShardLoop> call, long nanos = 0)
    {
        _inbox.Add(nanos == 0 ? call : loop =>
        {
            _workNanos += nanos;
            call(loop);
        });
        Wake();
    }

    /// <summary>Runs a turn if the loop is free, or else when it is.</summary>
    public void Wake()
    {
        if (!IsAlive || node.IsPaused) { return; }
        if (IsBusy) { WakeWhenFree(); }
        else if (node.Loops.Any(static loop => loop._isInTurn)) { WakeSoon(); }
        else if (!_mustPause)
        {
            _isInTurn = random is not null;
            node.Guarded(Turn);
            _isInTurn = false;
        }
        else if (_owesPauseNotice)
        {
            _owesPauseNotice = false;
            node.Loops[0].WakeSoon();
        }
    }

    /// <inheritdoc/>
    public void Post(Action action)
    {
        _inbox.Add(_ => action());
        WakeSoon();
    }

    /// <inheritdoc/>
    public bool TryPause()
    {
        (_mustPause, _owesPauseNotice) = (true, IsBusy);
        if (_owesPauseNotice) { WakeWhenFree(); }
        return !_owesPauseNotice;
    }

    /// <inheritdoc/>
    public void Resume()
    {
        _mustPause = false;
        WakeSoon();
    }

    /// <inheritdoc/>
    public void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent) => node.Send(to, frame, isUrgent);

    /// <inheritdoc/>
    public void Persist(LogBatch batch) => node.Persist(batch);

    /// <inheritdoc/>
    public void Run(NodeJob job) => node.Run(job);

    /// <inheritdoc/>
    public IFiber NewFiber(Action work) => new Node.ThreadFiber(() =>
    {
        SimCluster.IsOnFiber = true;
        work();
    });

    /// <inheritdoc/>
    public bool ClaimLargeMemory() => (node.LargeCommandLoop ??= this) == this;

    /// <inheritdoc/>
    public void ReturnLargeMemory()
    {
        if (node.LargeCommandLoop == this) { node.LargeCommandLoop = null; }
    }

    /// <inheritdoc/>
    public void Report(NodeEvent change)
    {
        cluster.Trace(node.Index, change.Name, change.Shard.Value, $"{change.Shard} {change.Detail}");
        cluster.Log(node.Index, change);
    }

    /// <inheritdoc/>
    public void Published(ShardId shard) => node.Published(shard);

    /// <inheritdoc/>
    public void Applied(ShardId shard, LogIndex index) => cluster.NoteApplied(shard, index);

    /// <inheritdoc/>
    public void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit) =>
        cluster.Recovery?.Progressed(node.Index, shard, durable, commit);

    private void WakeSoon() => node.Later(random?.Between(0, MaxDelayMicros) ?? 0, Wake);

    private void WakeWhenFree()
    {
        if (_willWake) { return; }
        _willWake = true;
        node.Later(_busyUntil - cluster.Now, () =>
        {
            _willWake = false;
            Wake();
        });
    }

    private void Tick()
    {
        if (cluster.Now >= _nextTick) { Wake(); }
        node.Later(_nextTick > cluster.Now ? _nextTick - cluster.Now : node.TickMicros, Tick);
    }

    // Any call may end the node's life.
    private void Turn()
    {
        Action<ShardLoop>[] calls = [.. _inbox];
        _inbox.Clear();
        _loop.BeginTurn();
        RunDueTicks();
        foreach (Action<ShardLoop> call in calls)
        {
            if (IsAlive) { call(_loop); }
        }

        if (IsAlive) { Flush(); }
        if (node.TurnMicros > 0) { Stall(cluster.Now + node.NextTurnMicros()); }
        if (index > 0 && random!.Chance(1, 2)) { Stall(cluster.Now + random.Between(1, MaxDelayMicros)); }
        if (_workNanos >= 1_000) { Stall(Math.Max(_busyUntil, cluster.Now) + (_workNanos / 1_000)); }
        _workNanos %= 1_000;
        if (index > 0 || !IsAlive) { return; }

        // An operator's call may have used a data loop's replica.
        foreach (SimLoop other in node.Loops.AsSpan()[1..])
        {
            if (other._loop.HasWork) { other.WakeSoon(); }
        }
    }

    private void Flush()
    {
        for (int rounds = 1; ; rounds++)
        {
            _loop.BeginTurn();
            if (!_loop.Flush()) { return; }
            if (cluster.Options.OneSliceInTurn || (_loop.IsBusy && random?.Chance(1, 2) == true))
            {
                node.Later(random?.Between(1, MaxDelayMicros) ?? 1, Wake);
                return;
            }

            cluster.Demand(rounds < MostFlushes, SimCheck.Liveness, $"member {node.Index + 1} never finishes a flush");
        }
    }

    private void RunDueTicks()
    {
        long late = cluster.Now - _nextTick;
        if (late < 0) { return; }
        long due = (late / node.TickMicros) + 1;
        _nextTick += due * node.TickMicros;
        for (long left = Math.Min(due, MostTicksAtOnce); left > 0; left--)
        {
            _loop.Tick(node.Clock.WallMillis, node.Clock.SteadyMillis);
            CheckDeadlines();
        }
    }

    private void CheckDeadlines()
    {
        foreach (Replica replica in _loop.Sleep.Awake)
        {
            if (replica.Quiet.FindMissedWork() is not { } work) { continue; }
            cluster.Demand(false, SimCheck.Liveness, $"member {node.Index + 1} delays {work} of {replica.Shard}");
        }
    }
}
