using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Keeps the directory of one replica in line with its ledger. One worker uses it at a time.</summary>
internal sealed class VolumeKeeper : IDisposable
{
    // A chunk is added once a majority has it, so this replica's copy may still be on its way.
    private static readonly TimeSpan ArrivalTime = TimeSpan.FromSeconds(1);

    // The interval grows with the volume, so that scans take the same small share of time at any size.
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ScanIntervalPerChunk = TimeSpan.FromMilliseconds(50);

    // After a start or a change of the group, a chunk that has just been queued may be old.
    private static readonly TimeSpan BacklogTime = TimeSpan.FromSeconds(10);

    private readonly UpkeepContext _context;
    private readonly ChunkRepair _repair;
    private readonly StrayFiles _strays;
    private readonly DroppedFiles _dropped;
    private readonly IDisposable _subscription;
    private volatile VolumeStatus? _status;
    private volatile bool _hasNews;
    private TimeSpan _scanAt;
    private TimeSpan _backlogUntil;
    private double _completeAt = double.NegativeInfinity; // As a voter, it has all chunks from before this second.
    private long _verifiedAt = ReplicaProgress.NotYet;

    // Identifies the files of the last scan, if that left nothing to do and the ledger has not changed since.
    private ulong? _settledFiles;

    public VolumeKeeper(LocalVolume volume)
    {
        (Volume, _context) = (volume, volume.Context);
        (_repair, _strays, _dropped, Suspects) = (new(volume), new(volume), new(volume), new(volume));
        Standby = new(volume, _repair.Queue);
        _subscription = _context.Node.Subscribe(volume.Shard, () => _hasNews = true);
    }

    public LocalVolume Volume { get; }

    /// <summary>Takes the files that a read or the scrub has found damaged. Any thread.</summary>
    public SuspectFiles Suspects { get; }

    /// <summary>Takes the place of the repair while this is a standby member.</summary>
    public StandbyCopies Standby { get; }

    /// <summary>The volume as of the last comparison; null while the replica has no state. Any thread.</summary>
    public VolumeStatus? Status => _status;

    /// <summary>How far the replica has come with its files. Any thread.</summary>
    public ReplicaProgress Progress =>
        new(Volatile.Read(ref _verifiedAt), Standby.CopiedAt, _status is { IsVerifying: true });

    /// <summary>The seconds that the oldest missing chunk has waited; infinity if unknown. Any thread.</summary>
    public double LagSeconds =>
        _context.Node.IsStandby() ? Standby.LagSeconds : _context.Now.TotalSeconds - Volatile.Read(ref _completeAt);

    /// <summary>When the last comparison ended.</summary>
    public TimeSpan ComparedAt { get; private set; }

    public bool NeedsComparison => _context.Now >= ComparedAt + (UpkeepContext.Tick / 2)
        && (_hasNews || !Suspects.IsEmpty || Standby.HasDoubts || _status is { IsVerifying: true }
            || _dropped.HasWork || AwaitsReconciling || _context.Now >= _scanAt || NeedsScan);

    /// <summary>True until the ledger has all files that the survivors of a recovery hold. Any thread.</summary>
    public bool MayHaveUnrecordedFiles => _context.NeedsReconciling(Volume.Index)
        || _status is not { IsVerifying: false } status || status.Replicas.Any(IsGivenUp);

    /// <summary>How many holders the most endangered chunk can still lose; null if no repair is due.</summary>
    public int? RepairUrgency => _repair.Queue.Count == 0 || _status is null || !Volume.HasLeader
        ? null
        : _repair.Queue.Due(_context.Now).Select(static one => (int?)one.Spare).FirstOrDefault();

    // Only the removal of a learner depends on it.
    private bool AwaitsReconciling =>
        _context.NeedsReconciling(Volume.Index) && _status?.Replicas.Any(static one => !one.IsVoter) == true;

    // False until a scan that has become necessary has succeeded.
    private bool IsQueueCurrent => _scanAt != default;

    private bool NeedsScan => _status is not { } status || _repair.Queue.NeedsRefill || Standby.IsOutdated
        || !status.Replicas.SequenceEqual(VolumeStatus.ReplicasOf(_context.Node, Volume.Shard));

    /// <inheritdoc/>
    public void Dispose() => _subscription.Dispose();

    /// <summary>Finds what differs. It reports bad files, deletes dropped ones, and queues repairs.</summary>
    public async Task CompareAsync(CancellationToken stop)
    {
        try
        {
            var found = new Differences();
            if (NeedsScan || (_hasNews && !TryFollowChanges(found))) { (_scanAt, _settledFiles) = (default, null); }
            if (!IsQueueCurrent) { Volatile.Write(ref _completeAt, double.NegativeInfinity); }
            if (_context.Now >= _scanAt) { await ScanAsync(found, stop).ConfigureAwait(false); }

            // A replica without a state cannot tell which files are needed.
            if (_status is not { } status) { return; }
            Standby.TakeDoubts();
            if (IsQueueCurrent) { NoteProgress(status, hasScanned: found.Strays is not null); }
            if (status.IsVerifying) { await AwaitVotersAsync(status, stop).ConfigureAwait(false); }
            if (AwaitsReconciling) { await AskIfReconciledAsync(stop).ConfigureAwait(false); }
            await _dropped.HandleAsync(found.Dropped, stop).ConfigureAwait(false);
            await Suspects.CheckAsync(found.Missing, stop).ConfigureAwait(false);

            // Strays need a current index, which may in turn wait for this keeper.
            if (found.Strays is { } strays
                && _context.Node.Volumes.ChunkGateOf(Volume.Index) is not { IsWaiting: true })
            {
                await _strays.HandleAsync(strays, status.Head.Epoch, stop).ConfigureAwait(false);
            }
        }
        finally
        {
            ComparedAt = _context.Now;
        }
    }

    /// <summary>Does one round of repairs. It compares first, because a long repair keeps other workers out.</summary>
    public async Task RepairAsync(CancellationToken stop)
    {
        if (NeedsComparison) { await CompareAsync(stop).ConfigureAwait(false); }
        if (_status is not { } status) { return; }
        Task round = Standby.Fragment is null ? _repair.RunAsync(status, stop) : Standby.RunAsync(status, stop);
        await round.ConfigureAwait(false);
        if (IsQueueCurrent) { Standby.NoteProgress(status.Head.Sequence); }
    }

    private static ulong Fingerprint(List<ChunkId> files) => files.Aggregate(0UL, static (sum, id) =>
        unchecked(sum + ((id.Body.Run ^ (id.Body.Counter * 0x9E3779B97F4A7C15)) * ((2UL * id.Number) + 1)) + 1));

    private bool IsGivenUp(VolumeMember member) => _context.Node.LostMembers.Contains(member.Node);

    // After a takeover, a replica that gets no vote may have the only file of a chunk.
    private bool ReportsFiles(VolumeStatus status) => status.Voters.Contains(Volume.Replica)
        || (UpkeepContext.WasRecovered(_context.Node) && Standby.Fragment is null
            && !status.Replicas.Any(one => one.IsVoter && IsGivenUp(one)));

    private void NoteProgress(VolumeStatus status, bool hasScanned)
    {
        if (_context.Now > _backlogUntil && !_repair.Queue.HasOverflowed && status.Voters.Contains(Volume.Replica))
        {
            Volatile.Write(ref _completeAt, (_repair.Queue.Oldest ?? _context.Now).TotalSeconds);
        }

        Standby.NoteProgress(status.Head.Sequence);
        if (Standby.Fragment is not null)
        {
            Volatile.Write(ref _verifiedAt, ReplicaProgress.NotYet);
        }
        else if (_verifiedAt == ReplicaProgress.NotYet && ReportsFiles(status)
            && !_repair.Queue.HasUnreadable && (hasScanned || !_repair.Queue.HasOverflowed))
        {
            // A takeover changes the map before the volume's voters. The queue is empty until this replica votes.
            using IReadView? ledger = _context.ReadLocal(Volume.Shard);
            if (ledger is not null) { Volatile.Write(ref _verifiedAt, LedgerQueries.Head(ledger).Sequence); }
        }
    }

    // Orphans are lost once the status includes the reports of all voters that answer.
    private async Task AwaitVotersAsync(VolumeStatus status, CancellationToken stop)
    {
        long sequence = status.Head.Sequence;
        if (ReportsFiles(status) && Progress.IsVerifyingAt(sequence)) { return; }
        ReplicaProgress[] others =
            await _context.Replicas.AskVotersAsync(Volume.Shard, status, stop).ConfigureAwait(false);
        if (others.Any(one => one.IsVerifyingAt(sequence))) { return; }
        status = status with { IsVerifying = false };
        if (!await HasUnlistedOrphansAsync(status, stop).ConfigureAwait(false)) { Publish(status); }
    }

    // The chunks of the writes that a recovery has lost are garbage, so it drops them before they count as lost.
    private async Task<bool> HasUnlistedOrphansAsync(VolumeStatus status, CancellationToken stop)
    {
        INodeClient node = _context.Node;
        if (!UpkeepContext.WasRecovered(node) || node.HasLostAllHosts(Volume.Index)) { return false; }
        using IReadView? ledger = _context.ReadLocal(Volume.Shard);
        if (ledger is null) { return true; }
        ChunkId[] lost = [.. LedgerQueries.Rows(ledger)
            .Where(row => status.HealthOf(row.Set) == ChunkHealth.Lost).Select(static row => row.Id)];
        return lost.Length != status.Count(ChunkHealth.Lost) || await LedgerRecovery
            .DropUnlistedAsync(_context, Volume.Index, Volume.Shard, lost, stop).ConfigureAwait(false) != 0;
    }

    private async Task AskIfReconciledAsync(CancellationToken stop)
    {
        foreach (NodeId member in _context.Node.NodesHosting(Volume.Index))
        {
            IndexProgress? progress = await _context.Replicas
                .IndexProgressAsync(member, Volume.Index, isFresh: false, stop).ConfigureAwait(false);
            int count = progress?.Reconciled ?? 0;
            _context.Reconciled.AddOrUpdate(Volume.Index, count, (_, known) => Math.Max(known, count));
        }
    }

    // Returns false if only a scan can tell what has changed.
    private bool TryFollowChanges(Differences found)
    {
        (ulong? settled, _settledFiles, _hasNews) = (_settledFiles, null, false);
        using IReadView? ledger = _context.ReadLocal(Volume.Shard);
        if (ledger is null || _status is not { } before
            || LedgerQueries.ChangedSince(ledger, before.Head.Sequence) is not { } changed
            || Refresh(ledger) is not { } status || !status.Replicas.SequenceEqual(before.Replicas))
        {
            return false;
        }

        foreach (ChunkId id in changed.Distinct())
        {
            if (LedgerQueries.Find(ledger, id) is { } row)
            {
                Consider(row, status, hasFile: null);
                continue;
            }

            _repair.Queue.Remove(id);
            if (LedgerQueries.IsDropped(ledger, id)) { found.Dropped.Add(id); }
        }

        if (changed.Count == 0) { _settledFiles = settled; }
        return true;
    }

    private async Task ScanAsync(Differences found, CancellationToken stop)
    {
        bool isCurrent = Standby.HasCurrentLedger;
        using IReadView? ledger = _context.ReadLocal(Volume.Shard);
        if (ledger is null)
        {
            _status = null;
            return;
        }

        // The view is older than the listing, so the listing has every file that the view knows of.
        if (await _context.Chunks.Files.ListAsync(Volume.Shard).ConfigureAwait(false) is not { } files) { return; }
        await _context.PauseAsync(TimeSpan.Zero, stop).ConfigureAwait(false);
        if (await Standby.FollowAsync(files, isCurrent, stop).ConfigureAwait(false)) { _settledFiles = null; }
        ulong fingerprint = Fingerprint(files);
        if (fingerprint != _settledFiles)
        {
            _settledFiles = null;
            if (Refresh(ledger) is not { } status) { return; }
            Compare(ledger, status, files, found);
            if (found is { Missing: [], Dropped: [], Strays: [] } && _repair.Queue.Count == 0)
            {
                _settledFiles = fingerprint;
            }
        }

        if (!IsQueueCurrent) { _backlogUntil = _context.Now + BacklogTime; }
        long chunks = Math.Max(files.Count, _status?.Head.Chunks ?? 0);
        _scanAt = _context.Now + _context.WithinEpoch(MinScanInterval + (ScanIntervalPerChunk * chunks));
    }

    private void Compare(IReadView ledger, VolumeStatus status, List<ChunkId> files, Differences found)
    {
        HashSet<ChunkId> unlisted = [.. files];
        _repair.Queue.HasOverflowed = false;
        foreach (LedgerRow row in LedgerQueries.Rows(ledger))
        {
            bool hasFile = unlisted.Remove(row.Id);
            if (!hasFile && row.Set.FragmentOf(Volume.Replica) is not null) { found.Missing.Add(row.Id); }
            Consider(row, status, hasFile);
        }

        found.Strays = [];
        foreach (ChunkId id in files.Where(unlisted.Contains))
        {
            (LedgerQueries.IsDropped(ledger, id) ? found.Dropped : found.Strays).Add(id);
        }
    }

    private void Consider(LedgerRow row, VolumeStatus status, bool? hasFile)
    {
        if (Standby.Fragment is not null)
        {
            Standby.Consider(row, status, hasFile == true);
            return;
        }

        // A report whose outcome was unknown has taken effect, and may be out of date.
        if (_repair.Queue.Contains(row.Id) && row.Set.FragmentOf(Volume.Replica) is not null) { Suspects.Add(row.Id); }
        _repair.Consider(row, status, hasFile != false, _context.Now + _context.WithinEpoch(ArrivalTime));
    }

    private VolumeStatus? Refresh(IReadView ledger)
    {
        VolumeStatus? status = VolumeStatus.Of(_context.Node, Volume.Shard, ledger);
        if (status is { HasOrphans: true } && _context.Node.Level >= FeatureLevel.StandbyMembers)
        {
            bool isKnown = _status is { IsVerifying: false, HasOrphans: true } before
                && before.Members.SequenceEqual(status.Members);
            status = status with { IsVerifying = !isKnown };
        }

        Publish(status);
        return status;
    }

    private void Publish(VolumeStatus? status)
    {
        long before = _status?.Count(ChunkHealth.Lost) ?? 0;
        _status = status;
        long lost = status?.Count(ChunkHealth.Lost) ?? 0;
        if (lost > 0) { _context.HadLostChunks[Volume.Index] = true; }
        if (lost > before) { Volume.Log(LogSeverity.Error, "chunks-lost", lost); }
    }

    private sealed class Differences
    {
        /// <summary>Chunks of which the ledger names this replica a holder, and which have no file.</summary>
        public List<ChunkId> Missing { get; } = [];

        /// <summary>Chunks with a tombstone.</summary>
        public List<ChunkId> Dropped { get; } = [];

        /// <summary>Files with neither a row nor a tombstone; null unless the whole directory was compared.</summary>
        public List<ChunkId>? Strays { get; set; }
    }
}
