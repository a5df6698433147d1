using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Keeps the corrupt files of a replica out of use while its peers rebuild it, and deletes those files afterwards. The
/// files are in generations, the numbered directories of the storage engine. A marker file names the last damaged
/// generation, so that the repair survives a restart. See Damage.md.
/// </summary>
internal sealed class ReplicaQuarantine(ShardLoop loop, Replica replica)
{
    private bool _isMoving;
    private bool _isDeleting;
    private long _retryTick;

    /// <summary>The repair marker in the replica's directory; null if no repair is in progress.</summary>
    public RepairMark? Marker { get; private set; }

    /// <summary>
    /// True until the damaged generations are moved to quarantine. Invariant: <see cref="Marker"/> is kept meanwhile,
    /// because nothing else keeps those generations out of use.
    /// </summary>
    public bool IsPending { get; private set; }

    /// <summary>
    /// True while a job moves or deletes the corrupt files, if <see cref="NodeConfig.DefersQuarantine"/> is set. The
    /// replica must not be replaced meanwhile, because the job could delete the replacement's marker, or rename the
    /// replacement's files.
    /// </summary>
    public bool HasJob => loop.Config.DefersQuarantine && (_isMoving || _isDeleting);

    /// <summary>
    /// Reads the marker, and quarantines the damaged generations unless a background job must do that.
    /// </summary>
    public void Open()
    {
        Marker = RepairMark.Read(loop.Files, replica.Directory);
        if (Marker is null) { return; }
        if (loop.Config.DefersQuarantine) { IsPending = true; }
        else { ReplicaStore.Quarantine(loop.Files, replica.Directory, Marker.LastDamagedGeneration); }
    }

    /// <summary>Starts the job that is due, if there is one.</summary>
    public void Tick()
    {
        if (Marker is null) { return; }
        if (IsPending) { StartQuarantineJob(Marker.LastDamagedGeneration); }
        else if (replica.IsRebuilt) { StartDeleteJob(); }
    }

    private void StartQuarantineJob(int lastDamagedGeneration)
    {
        if (_isMoving) { return; }
        if (loop.Now < _retryTick) { return; }
        _isMoving = true;
        replica.Run(new FileJob(
            $"{replica.Shard} set damaged files aside",
            () => ReplicaStore.Quarantine(loop.Files, replica.Directory, lastDamagedGeneration),
            failure =>
            {
                // Another job may have deleted an old generation meanwhile, or the whole shard.
                if (failure is not DiskException { Fault: DiskFault.NotFound }) { ThrowIfFatal(failure); }
                (_isMoving, IsPending) = (false, failure is not null);
                _retryTick = loop.Now + loop.Config.Raft.ElectionTicks;
            }));
    }

    private void StartDeleteJob()
    {
        if (_isDeleting) { return; }
        _isDeleting = true;
        replica.Run(new FileJob(
            $"{replica.Shard} delete damaged files",
            () =>
            {
                RepairMark.Delete(loop.Files, replica.Directory);
                ReplicaStore.DeleteQuarantine(loop.Files, replica.Directory);
            },
            failure =>
            {
                ThrowIfFatal(failure);
                _isDeleting = false;
                if (failure is not null) { return; }
                Marker = null;
                Probes.ReplicaRebuilt.Hit();
                loop.Report(replica.Shard, "replica-healed", $"replica={replica.Id} index={replica.Applied}");
            }));
    }

    private static void ThrowIfFatal(Exception? failure)
    {
        if (failure is null) { return; }
        if (!FileJob.IsTransient(failure)) { throw failure; }
    }
}
