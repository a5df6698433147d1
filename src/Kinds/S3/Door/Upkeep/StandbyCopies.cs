using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Node;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// Fetches the chunks of a standby member's replica. The ledger does not record these files, so no upload, move or
/// removal waits for them. Once the replica votes, <see cref="ChunkRepair"/> reports them. One call at a time.
/// </summary>
/// <param name="volume">The replica.</param>
/// <param name="queue">The chunks that it may lack.</param>
internal sealed class StandbyCopies(LocalVolume volume, RepairQueue queue)
{
    private const int ParallelChunks = 8;

    // The age of the missing chunks until the member has caught up once. The ledger does not record their times.
    private const long Unknown = long.MinValue;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    private readonly UpkeepContext _context = volume.Context;
    private readonly int _fragments = Math.Max(1, volume.Volume.Erasure.Fragments);
    private readonly ConcurrentQueue<(ChunkId Id, bool IsDamaged)> _doubts = new();
    private readonly Dictionary<ChunkId, ChunkCheck> _doubtful = []; // Files that may be damaged or duplicates.
    private (NodeId Node, int Number)[] _members = []; // The reachable standby members, as of the last scan.
    private ChunkId[] _preferred = [];
    private long _behindSince = Unknown;
    private long _copiedAt = ReplicaProgress.NotYet;
    private bool _isBacklogged;
    private bool _hasScannedAll;

    /// <summary>The fragment that it prefers, as of the last scan; null unless this is a standby member.</summary>
    public int? Fragment { get; private set; }

    /// <summary>True once the member has applied all that was committed before it started.</summary>
    public bool HasCurrentLedger => _context.Node.StandbyLag != TimeSpan.MaxValue;

    /// <summary>True if a scan is due, because the standby members have changed or the ledger has caught up.</summary>
    public bool IsOutdated =>
        !_members.SequenceEqual(FindMembers()) || (Fragment is not null && !_hasScannedAll && HasCurrentLedger);

    /// <summary>True if <see cref="TakeDoubts"/> has work.</summary>
    public bool HasDoubts => !_doubts.IsEmpty || Volatile.Read(ref _preferred).Length > 0;

    /// <summary>The seconds that the oldest missing chunk has waited; infinity if unknown. Any thread.</summary>
    public double LagSeconds => Volatile.Read(ref _behindSince) switch
    {
        Unknown => double.PositiveInfinity,
        long since => TimeSpan.FromTicks(Math.Max(0, _context.Now.Ticks - since)).TotalSeconds,
    };

    /// <summary>The lag, or null until it has had all chunks since the holders last changed. Any thread.</summary>
    public double? LagOnceCopied => IsOutdated || CopiedAt == ReplicaProgress.NotYet ? null : LagSeconds;

    /// <summary>See <see cref="ReplicaProgress.CopiedAt"/>. Any thread.</summary>
    public long CopiedAt => Volatile.Read(ref _copiedAt);

    private IReadOnlyList<NodeId> Holders => _context.Node.StandbyRegion().AssignedMembersOf(volume.Shard);

    /// <summary>Takes the member's current role. Returns true if the whole ledger must be compared again.</summary>
    /// <param name="files">The files of a scan.</param>
    /// <param name="hasCurrentLedger"><see cref="HasCurrentLedger"/>, read before the scan opened its view.</param>
    /// <param name="stop">Cancels the work.</param>
    public async Task<bool> FollowAsync(List<ChunkId> files, bool hasCurrentLedger, CancellationToken stop)
    {
        (NodeId Node, int Number)[] members = FindMembers();
        int? fragment = members.Where(one => one.Node == _context.Node.Node)
            .Select(one => (int?)StandbyFragments.OwnOf(one.Number, _fragments)).FirstOrDefault();
        bool hasChanged = fragment != Fragment || (_fragments > 1 && members.Except(_members).Any());
        if (hasChanged)
        {
            Volatile.Write(ref _copiedAt, ReplicaProgress.NotYet);
            queue.ForgetProgress();
            if (fragment is null) { _doubtful.Clear(); }
            foreach (ChunkId id in fragment is null || _fragments == 1 ? [] : files)
            {
                stop.ThrowIfCancellationRequested();
                ChunkHeader? header =
                    await _context.Chunks.Files.ReadHeaderAsync(volume.Shard, id).ConfigureAwait(false);
                if (header?.Fragment != fragment) { _doubtful.TryAdd(id, ChunkCheck.Header); }
            }
        }

        (Fragment, _members, _hasScannedAll) = (fragment, members, hasCurrentLedger);
        return hasChanged;
    }

    /// <summary>Notes a file that is damaged, or that another standby member may have too. Any thread.</summary>
    public void Doubt(ChunkId id, bool isDamaged) => _doubts.Enqueue((id, isDamaged));

    /// <summary>Notes the chunks that the index waits for, which are fetched first. Any thread.</summary>
    public void Prefer(ChunkId[] ids) => Volatile.Write(ref _preferred, ids);

    /// <summary>Queues the files that were noted.</summary>
    public void TakeDoubts()
    {
        ChunkId[] preferred = Interlocked.Exchange(ref _preferred, []);

        // Until the member has caught up once, the objects that its index already has need their chunks first.
        bool hasCaughtUp = Fragment is not null && CopiedAt != ReplicaProgress.NotYet;
        foreach (ChunkId id in hasCaughtUp ? preferred : []) { queue.Add(id, spare: -1, _context.Now); }
        while (_doubts.TryDequeue(out (ChunkId Id, bool IsDamaged) doubt))
        {
            if (Fragment is null) { continue; }
            _doubtful[doubt.Id] = doubt.IsDamaged ? ChunkCheck.Content : ChunkCheck.Header;
            queue.Add(doubt.Id, doubt.IsDamaged ? 0 : 1, _context.Now);
        }
    }

    /// <summary>Queues a chunk unless the member has it, or the ledger still counts on its file.</summary>
    public void Consider(LedgerRow row, VolumeStatus status, bool hasFile)
    {
        if ((hasFile && !_doubtful.ContainsKey(row.Id)) || !IsWanted(row, status)) { queue.Remove(row.Id); }
        else { queue.Add(row.Id, hasFile ? 1 : 0, _context.Now); }
    }

    /// <summary>Fetches the next few chunks.</summary>
    public async Task RunAsync(VolumeStatus status, CancellationToken stop)
    {
        for (TimeSpan end = _context.Now + UpkeepContext.Tick; _context.Now < end;)
        {
            if (TakeRows(status) is not { Count: > 0 } rows) { break; }
            bool[] done = await Task.WhenAll(rows.Select(row => ObtainAsync(row, status, stop))).ConfigureAwait(false);
            foreach ((LedgerRow row, bool isDone) in rows.Zip(done))
            {
                if (isDone)
                {
                    Forget(row.Id);
                    continue;
                }

                _doubtful.TryAdd(row.Id, ChunkCheck.Header);
                queue.Postpone(row.Id, _context.Now, _context.WithinEpoch(MaxPause));
            }
        }
    }

    /// <summary>Updates the lag. If the queue has overflowed, the lag grows until it is empty.</summary>
    /// <param name="sequence">The queue has all that is missing as of this sequence of the ledger.</param>
    public void NoteProgress(long sequence)
    {
        bool isComplete = Fragment is not null && queue.Count == 0 && !queue.HasOverflowed;
        long? copiedAt = Fragment is null ? null : queue.TakeProgress(sequence);
        if (copiedAt is not null) { Volatile.Write(ref _copiedAt, copiedAt.Value); }
        long oldest = queue.Oldest?.Ticks ?? long.MaxValue;
        _isBacklogged = queue.HasOverflowed || (_isBacklogged && queue.Count > 0);
        bool isUnknown = Fragment is null || (_behindSince == Unknown && !(isComplete && _hasScannedAll));
        Volatile.Write(ref _behindSince, isUnknown ? Unknown : _isBacklogged ? Math.Min(_behindSince, oldest) : oldest);
    }

    // It is empty unless this replica stands by.
    private (NodeId Node, int Number)[] FindMembers() =>
        _context.Node.PlacementMap is { } map && map.IsStandby(_context.Node.Node)
        && _context.Node.StatusOf(volume.Shard) is { IsLearner: true }
            ? [.. StandbyFragments.Number(Holders.Append(_context.Node.Node).Select(map.TraitsOf), _fragments)
                .Where(one => one.Node == _context.Node.Node || _context.Node.IsConnectedTo(one.Node))]
            : [];

    // The index waits for k members, and no file is deleted meanwhile, so further copies would fill the disk.
    private bool IsIndexStalled() => _members.Length < volume.Volume.Erasure.Data
        && Holders.Count >= volume.Volume.Erasure.Data
        && _context.Node.Volumes.ChunkGateOf(volume.Index) is { IsWaiting: true };

    // A former voter may have the same fragment as another one, if a switch has interrupted their repairs.
    private bool IsWanted(LedgerRow row, VolumeStatus status) => row.Set.FragmentOf(volume.Replica) is { } listed
        ? listed != Fragment && row.Set.IsComplete(status.Voters)
        : status.HealthOf(row.Set) != ChunkHealth.Lost;

    private void Forget(ChunkId id)
    {
        queue.Remove(id);
        _doubtful.Remove(id);
    }

    private List<LedgerRow> TakeRows(VolumeStatus status)
    {
        using IReadView? ledger = _context.ReadLocal(volume.Shard);
        List<LedgerRow> rows = [];
        foreach ((ChunkId id, _) in ledger is null ? [] : queue.Due(_context.Now).Take(ParallelChunks).ToArray())
        {
            if (LedgerQueries.Find(ledger!, id) is not { } row || !IsWanted(row, status)) { Forget(id); }
            else if (rows.Sum(static one => (long)one.Shape.Length) < _context.Limits.ChunkBytes) { rows.Add(row); }
        }

        return rows;
    }

    // The file is replaced only after the ledger has stopped listing it.
    private async Task WithdrawAsync(ChunkId id, VolumeStatus status, CancellationToken stop)
    {
        List<LedgerRow>? rows = await volume.FindFreshAsync([id], stop).ConfigureAwait(false);
        if (rows is not [{ Set: var set }] || !set.IsComplete(status.Voters)) { return; }
        await volume.ProposeAsync(LedgerCommands.Lost(volume.Replica, [id]), stop).ConfigureAwait(false);
    }

    // Returns true if the member has a file that it can keep, whatever the other standby members still fetch.
    private async Task<bool> ObtainAsync(LedgerRow row, VolumeStatus status, CancellationToken stop)
    {
        ChunkCheck check = _doubtful.GetValueOrDefault(row.Id, ChunkCheck.Header);
        ChunkReport file = await volume.InspectAsync(row.Id, check).ConfigureAwait(false);
        if (file.Status is not (ChunkStatus.Ok or ChunkStatus.Missing or ChunkStatus.Damaged)) { return false; }
        int? held = volume.FragmentIn(file, row.Shape);
        if (held == Fragment) { return true; }
        if (file.Status == ChunkStatus.Missing && IsIndexStalled()) { return false; }
        int wanted = 0;
        if (_fragments > 1)
        {
            StandbyHolder[] all = await Task.WhenAll(_members.Select(AskAsync)).ConfigureAwait(false);
            StandbyHolder self = all[Array.FindIndex(_members, one => one.Node == _context.Node.Node)];
            wanted = StandbyFragments.Choose(self, all, _fragments);
            if (wanted == held) { return StandbyFragments.IsSettled(all, _fragments); }
        }

        if (row.Set.FragmentOf(volume.Replica) is not null)
        {
            await WithdrawAsync(row.Id, status, stop).ConfigureAwait(false);
            return false;
        }

        TimeSpan wait = _context.RepairRate.Book(
            row.Shape.StoredBytes, _context.Node.Volumes.MoveBytesPerSecond, _context.Now);
        await _context.PauseAsync(wait, stop).ConfigureAwait(false);
        file = await _context.Chunks.RepairAsync(volume.Shard, row.Id, row.Shape, wanted, stop).ConfigureAwait(false);
        return volume.FragmentIn(file, row.Shape) == Fragment;

        async Task<StandbyHolder> AskAsync((NodeId Node, int Number) member)
        {
            if (member.Node == _context.Node.Node) { return new(member.Number, held); }
            int?[]? found =
                await _context.Replicas.FragmentsAsync(member.Node, volume.Shard, [row.Id], stop).ConfigureAwait(false);
            return new(member.Number, found?[0]);
        }
    }
}
