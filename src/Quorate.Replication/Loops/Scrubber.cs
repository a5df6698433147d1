using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Reads all tables of a loop's replicas in the background, so that corruption is found while other members still have
/// the data. The scrubber runs one job at a time, at the loop's share of <see cref="NodeConfig.ScrubBytesPerSecond"/>.
/// </summary>
internal sealed class Scrubber(ShardLoop loop)
{
    private const long BytesPerJob = 256 * 1024; // One job reads for a millisecond or two.

    // The shards in which an earlier run of the member has found corruption.
    private readonly Queue<ShardId> _toRecheck = new();

    // The shards of the current pass over all replicas.
    private ShardId[] _pass = [];
    private int _passIndex; // The shard of _pass that is being scrubbed.
    private bool _hasBegunShard;
    private bool _isRunning;
    private ShardId? _urgentShard;
    private long _damageAtBegin; // The ScrubDamage of the replica that is being scrubbed, when its scrub began.
    private long _nextPassTick;
    // The token bucket of the rate limit.
    private long _tokens; // In thousandths of a byte; negative if a job read more than it was asked to.

    /// <summary>
    /// Scrubs all tables of a shard ahead of the current pass, and without a rate limit. Does nothing if another shard
    /// is already being scrubbed in this way.
    /// </summary>
    public void ScrubNow(ShardId shard)
    {
        if (_urgentShard is not null || loop.Find(shard) is not { } replica) { return; }
        (_urgentShard, _hasBegunShard) = (shard, false); // The pass will restart its current shard.
        Begin(replica);
    }

    /// <summary>Scrubs a shard like <see cref="ScrubNow"/>, after the other urgent shards.</summary>
    public void Recheck(ShardId shard) => _toRecheck.Enqueue(shard);

    /// <summary>Starts the next scrub job if the rate limit allows it.</summary>
    /// <param name="activeLoops">The number of loops that share the rate.</param>
    public void Tick(int activeLoops)
    {
        if (_urgentShard is null && _toRecheck.TryDequeue(out ShardId suspect)) { ScrubNow(suspect); }
        if (_urgentShard is { } urgent)
        {
            if (_isRunning) { return; }
            if (FindScrubbable(urgent) is not { } target || !TryContinue(target)) { _urgentShard = null; }
            return;
        }

        long rate = loop.Config.ScrubBytesPerSecond;
        if (rate == 0) { return; }
        long earned = Math.Max(1, rate * loop.Config.TickMilliseconds / activeLoops);
        _tokens = Math.Min(BytesPerJob * 1000, _tokens + earned);
        if (!_isRunning && _tokens >= Math.Min(BytesPerJob, rate) * 1000 && loop.TicksWithSkips >= _nextPassTick)
        {
            ContinuePass();
        }
    }

    /// <summary>True while a pass is in progress. Safe to read from any thread.</summary>
    public bool IsInPass { get; private set; }

    private Replica? FindScrubbable(ShardId shard) =>
        loop.Find(shard) is { IsBlank: false, Damage: null } target ? target : null;

    private void ContinuePass()
    {
        if (_pass.Length == 0) { _pass = [.. loop.Replicas.Select(static replica => replica.Shard)]; }
        for (IsInPass = true; _passIndex < _pass.Length; (_passIndex, _hasBegunShard) = (_passIndex + 1, false))
        {
            if (FindScrubbable(_pass[_passIndex]) is not { } replica) { continue; }
            if (!_hasBegunShard) { Begin(replica); }
            _hasBegunShard = true;
            if (TryContinue(replica)) { return; }
        }

        (_pass, _passIndex, IsInPass) = ([], 0, false);
        _nextPassTick = loop.TicksWithSkips + loop.Config.ScrubTicks;
    }

    private void Begin(Replica replica)
    {
        _damageAtBegin = replica.ScrubDamage;
        replica.Engine.BeginScrub();
    }

    // Starts the replica's next job. Returns false if its scrub has ended.
    private bool TryContinue(Replica replica)
    {
        if (replica.Engine.NextScrub(BytesPerJob) is { } job)
        {
            Run(replica, job);
            return true;
        }

        if (replica.Unrepairable.AwaitsScrub && replica.ScrubDamage == _damageAtBegin) { replica.Unrepairable.Clear(); }
        return false;
    }

    private void Run(Replica replica, EngineJob job)
    {
        _isRunning = true;
        StorageEngine engine = replica.Engine;
        replica.Run(new FileJob(
            $"{replica.Shard} {job.Name}", job.Run, failure => OnJobFinished(replica, engine, job, failure)));
    }

    private void OnJobFinished(Replica replica, StorageEngine engine, EngineJob job, Exception? failure)
    {
        _isRunning = false;
        long before = engine.ScrubbedBytes;
        engine.Complete(job, failed: failure is not null);
        long bytes = engine.ScrubbedBytes - before;
        _tokens -= bytes * 1000;
        if (failure is not (null or DiskException or CorruptFileException)) { throw failure; }
        if (!replica.RecordScrub(engine, bytes, isIntact: failure is null) || failure is null) { return; }
        loop.Report(replica.Shard, "scrub-found", $"reason=\"{failure.Message}\"");

        // After an I/O error, the next pass shows whether the disk has recovered. After corruption, a member without
        // peers keeps serving the data that it can still read.
        if (failure is not CorruptFileException damage) { return; }
        if (!loop.View.HasPeers)
        {
            replica.Unrepairable.Record();
            return;
        }

        Probes.ScrubFoundDamage.Hit();
        loop.MarkDamaged(replica, damage, canContinue: true);
    }
}
