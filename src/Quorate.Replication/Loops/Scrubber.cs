using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Reads all tables of a loop's replicas in the background, so that corruption is found while other members still have
/// the data. It runs one job at a time, at the loop's share of <see cref="NodeConfig.ScrubBytesPerSecond"/>.
/// </summary>
internal sealed class Scrubber(ShardLoop loop)
{
    private const long SliceBytes = 256 * 1024; // One job reads for a millisecond or two.

    // The shards of the current pass over all replicas.
    private ShardId[] _pass = [];
    private int _next; // The shard of _pass that is being scrubbed.
    private bool _hasBegunNext;
    private bool _isRunning;
    private ShardId? _urgent;
    private long _nextPassTick;
    // The token bucket of the rate limit.
    private long _allowance; // In thousandths of a byte; negative if a job read more than it was asked to.

    /// <summary>Reads all tables of a shard before all others, and without a limit on the rate.</summary>
    public void ScrubNow(ShardId shard)
    {
        if (_urgent is not null || loop.Find(shard) is not { } replica) { return; }
        (_urgent, _hasBegunNext) = (shard, false); // The pass starts its current shard again.
        replica.Engine.BeginScrub();
    }

    /// <summary>Starts the next scrub job if the rate limit allows it.</summary>
    /// <param name="sharers">The number of loops that share the rate.</param>
    public void Tick(int sharers)
    {
        if (_urgent is { } urgent)
        {
            if (_isRunning) { return; }
            if (Readable(urgent) is { } one && one.Engine.NextScrub(SliceBytes) is { } job) { Run(one, job); }
            else { _urgent = null; }
            return;
        }

        long rate = loop.Config.ScrubBytesPerSecond;
        if (rate == 0) { return; }
        long earned = Math.Max(1, rate * loop.Config.TickMilliseconds / sharers);
        _allowance = Math.Min(SliceBytes * 1000, _allowance + earned);
        if (!_isRunning && _allowance >= Math.Min(SliceBytes, rate) * 1000 && loop.Age >= _nextPassTick) { Continue(); }
    }

    /// <summary>True while a pass is in progress. Any thread may read it.</summary>
    public bool IsInPass { get; private set; }

    private Replica? Readable(ShardId shard) => loop.Find(shard) is { IsBlank: false, Damage: null } one ? one : null;

    private void Continue()
    {
        if (_pass.Length == 0) { _pass = [.. loop.Replicas.Select(static replica => replica.Shard)]; }
        for (IsInPass = true; _next < _pass.Length; (_next, _hasBegunNext) = (_next + 1, false))
        {
            if (Readable(_pass[_next]) is not { } replica) { continue; }
            if (!_hasBegunNext) { replica.Engine.BeginScrub(); }
            _hasBegunNext = true;
            if (replica.Engine.NextScrub(SliceBytes) is not { } job) { continue; }
            Run(replica, job);
            return;
        }

        (_pass, _next, IsInPass) = ([], 0, false);
        _nextPassTick = loop.Age + loop.Config.ScrubTicks;
    }

    private void Run(Replica replica, EngineJob job)
    {
        _isRunning = true;
        StorageEngine engine = replica.Engine;
        replica.Run(new FileJob(
            $"{replica.Shard} {job.Name}", job.Run, failure => Finished(replica, engine, job, failure)));
    }

    private void Finished(Replica replica, StorageEngine engine, EngineJob job, Exception? failure)
    {
        _isRunning = false;
        long before = engine.ScrubbedBytes;
        engine.Complete(job, failed: failure is not null);
        long bytes = engine.ScrubbedBytes - before;
        _allowance -= bytes * 1000;
        if (failure is not (null or DiskException or CorruptFileException)) { throw failure; }
        if (!replica.Scrubbed(engine, bytes, isGood: failure is null) || failure is null) { return; }
        loop.Report(replica.Shard, "scrub-found", $"reason=\"{failure.Message}\"");

        // A member without peers continues with what it can read. The next pass shows whether a failed disk recovered.
        if (failure is not CorruptFileException damage) { return; }
        if (!loop.View.HasPeers)
        {
            replica.NoteLastingDamage();
            return;
        }

        Probes.ScrubFound.Hit();
        loop.FoundDamage(replica, damage, canContinue: true);
    }
}
