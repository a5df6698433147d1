using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Starts the flushes and compactions of a replica's engine, and retries the jobs that fail with a transient disk
/// error.
/// </summary>
internal sealed class EngineJobs(ShardLoop loop, Replica replica)
{
    // How long compactions pause after they hit corrupt data, in election timeouts.
    private const int CompactionPauseTimeouts = 60;

    private long _retryTick;

    // Until this tick, a member without peers starts flushes but no compactions, because compactions would read corrupt
    // data.
    private long _compactionResumeTick;

    /// <summary>True while jobs wait for a later tick.</summary>
    public bool IsPostponed => _retryTick != 0;

    /// <summary>Starts the flushes and compactions that are due.</summary>
    public void Start()
    {
        if (IsPostponed || replica.IsHalted) { return; }
        replica.Quiet.End(); // The engine's pressure may have changed.
        StorageEngine engine = replica.Engine;
        try
        {
            while ((loop.Now < _compactionResumeTick ? engine.NextFlushOrCleanupJob() : engine.NextJob()) is { } job)
            {
                replica.Run(new Job(this, replica.Shard, engine, job));
            }
        }
        catch (CorruptFileException corruption)
        {
            // To choose a compaction, the engine reads the data that the compaction filter needs. The exception is
            // handled here, because in most callers it would stop the node.
            Postpone();
            HandleCorruption(corruption);
        }
        catch (DiskException error) when (FileJob.IsTransient(error))
        {
            Postpone(); // Choosing a job reopens closed files, which can exceed the limit on open files.
        }
    }

    /// <summary>Makes the next tick start jobs, without waiting for a write to trigger them.</summary>
    public void StartAtNextTick()
    {
        if (!IsPostponed) { _retryTick = loop.Now; }
    }

    /// <summary>Starts the postponed jobs once their retry tick has arrived.</summary>
    public void Retry()
    {
        if (!IsPostponed || loop.Now < _retryTick) { return; }
        _retryTick = 0;
        Start();
    }

    private void Postpone() => _retryTick = loop.Now + loop.Config.Raft.ElectionTicks;

    // A member without peers cannot be repaired, so it keeps serving what it can read.
    private void HandleCorruption(CorruptFileException corruption)
    {
        bool isFileExcluded = replica.Engine.TryExcludeCorruptFile(corruption);
        if (loop.View.HasPeers)
        {
            loop.MarkDamaged(replica, corruption, canContinue: true);
            return;
        }

        replica.Unrepairable.Record();
        if (!isFileExcluded)
        {
            _compactionResumeTick = loop.Now + ((long)CompactionPauseTimeouts * loop.Config.Raft.ElectionTicks);
        }

        string effect =
            isFileExcluded ? "compactions leave the file as it is" : "compactions fail, so writes will stop";
        loop.ReportAlarming(
            replica.Shard, "storage-damaged",
            $"reason=\"{corruption.Message}\" next=\"{effect}; run 'quorate backup --all --skip-damaged'\"");
    }

    private void Finished(StorageEngine engine, EngineJob job, Exception? failure)
    {
        loop.MarkStatusChanged(replica);
        replica.Quiet.End();
        if (!replica.Uses(engine))
        {
            // A snapshot has replaced that engine, and may have deleted the job's files.
            Probes.ReplacedEngineJobEnded.Hit();
            if (failure is not (null or DiskException or CorruptFileException)) { throw failure; }
            engine.Complete(job, failed: failure is not null);
            return;
        }

        if (failure is not (null or CorruptFileException) && !FileJob.IsTransient(failure)) { throw failure; }
        LogPosition before = engine.Flushed;
        engine.Complete(job, failed: failure is not null);
        if (failure is null)
        {
            Invariant.Holds(
                engine.Flushed.Index >= before.Index && engine.Flushed.Index <= engine.Applied.Index,
                $"flushed {engine.Flushed} after {before}, applied {engine.Applied}");
            if (engine.Flushed.Index > before.Index) { replica.OnFlushed(); }
            Start();
            return;
        }

        Postpone();
        if (failure is CorruptFileException corruption)
        {
            HandleCorruption(corruption);
            return;
        }

        Probes.JobFailed.Hit();
        loop.Report(replica.Shard, "storage-job-refused", $"job=\"{job.Name}\" reason=\"{failure.Message}\"");
    }

    private sealed class Job(EngineJobs owner, ShardId shard, StorageEngine engine, EngineJob job) : CoreJob
    {
        public override string Name => $"{shard} {job.Name}";

        public override bool IsCompaction => job.IsLowPriority;

        public override void Run() => job.Run();

        public override void Finished(Exception? failure) => owner.Finished(engine, job, failure);
    }
}
