using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// Recovers a write-ahead log: finds its segments, its end and its contents, without changing any file.
/// </summary>
/// <remarks>
/// Segments are linked backwards: the first batch of each segment records where the previous segment ended. A broken
/// link or invalid batch is either a torn write of unsynced data or corruption of synced data. Later batch headers
/// distinguish the two cases, because each header records how far the log was synced when that header was written
/// (DESIGN.md, "Torn or damaged"). Each segment starts with a checkpoint batch, which repeats the state of all shards
/// except their entries.
/// </remarks>
internal sealed class LogRecovery
{
    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly List<SegmentScan> _scans = [];
    private readonly SortedDictionary<ShardId, ReplayedEntries> _entries = [];
    private readonly WalState _fullState = new(); // The state after all records, including unsynced ones.
    private List<(SegmentScan Scan, uint End)> _linkedSegments = []; // All segments of the log, oldest first.
    private WalPosition _end;

    private LogRecovery(IFileSystem files, string directory) => (_files, _directory) = (files, directory);

    /// <summary>The segments up to <see cref="Synced"/>, oldest first.</summary>
    public List<WalSegment> SyncedSegments { get; } = [];

    /// <summary>The segment files without a valid batch header, which may be reused immediately.</summary>
    public List<WalSegment> BlankSegments { get; } = [];

    /// <summary>
    /// Files that hold nothing the log needs once the records in <see cref="UnsyncedRecords"/> have been rewritten and
    /// synced.
    /// </summary>
    public List<WalSegment> ObsoleteSegments { get; } = [];

    /// <summary>The state at <see cref="Synced"/>.</summary>
    public WalState SyncedState { get; } = new();

    /// <summary>
    /// The records after <see cref="Synced"/>. These records are readable, but may exist only in the page cache: after
    /// a failed fsync, a page stays readable, and no later fsync writes it (Rebello et al., ATC 2020). The log must
    /// write the records again in a new location, because overwriting them in place could tear data that was in fact
    /// durable.
    /// </summary>
    public WalBatch UnsyncedRecords { get; } = new();

    /// <summary>Everything before this position is known to be durable.</summary>
    public WalPosition Synced { get; private set; }

    public ulong? LogId { get; private set; }

    public ulong HighestSequence { get; private set; }

    public WalRecovery Result { get; private set; } = new([], 0);

    /// <summary>Where the last valid batch of the log ends.</summary>
    public WalPosition End => _end;

    /// <summary>
    /// The segment that contains <see cref="Synced"/> and all later segments, even those that are not part of the log.
    /// </summary>
    public IEnumerable<SegmentScan> TailSegments => _scans.Where(scan => scan.Sequence >= Synced.Sequence);

    /// <param name="files">The file system.</param>
    /// <param name="directory">The log's own directory.</param>
    /// <param name="isTailDurable">True if the caller knows that all readable data is durable.</param>
    /// <exception cref="CorruptFileException">Synced bytes are damaged or missing.</exception>
    public static LogRecovery Read(IFileSystem files, string directory, bool isTailDurable = false)
    {
        var recovery = new LogRecovery(files, directory);
        recovery.Scan();
        recovery._linkedSegments = recovery.FindChain();
        if (isTailDurable) { recovery.Synced = recovery._end; }
        foreach ((SegmentScan scan, uint end) in recovery._linkedSegments) { recovery.Replay(scan, end); }
        foreach (SegmentScan scan in recovery._scans)
        {
            if (recovery.SyncedSegments.Exists(segment => segment.Sequence == scan.Sequence)) { continue; }
            List<WalSegment> destination =
                scan.FirstHeader is null && scan.TornWriteEnd == 0 ? recovery.BlankSegments : recovery.ObsoleteSegments;
            destination.Add(new WalSegment(scan.Sequence, scan.Path, scan.Length));
        }

        recovery.BuildResult();
        return recovery;
    }

    /// <summary>
    /// Returns the offset at which the log's batches in a segment end, or null if the segment is not part of the log.
    /// </summary>
    public uint? EndOf(ulong sequence)
    {
        int index = _linkedSegments.FindIndex(link => link.Scan.Sequence == sequence);
        return index < 0 ? null : _linkedSegments[index].End;
    }

    private void Scan()
    {
        var segments = new List<(ulong Sequence, string Path)>();
        foreach (string name in _files.List(_directory))
        {
            if (SegmentReader.TryParseName(name, out ulong sequence)) { segments.Add((sequence, $"{_directory}/{name}")); }
        }

        segments.Sort();
        foreach ((ulong sequence, string path) in segments)
        {
            HighestSequence = sequence;
            using var reader = new SegmentReader(_files, path, sequence);
            CheckLength(reader, path);
            CheckVersion(reader, path);
            if (reader.ReadBatch(0, null, out BatchHeader first, out _) is not null) { continue; }
            LogId ??= first.LogId;
            if (first.LogId != LogId) { throw new CorruptFileException(path, 8, "it belongs to another log"); }
            if (reader.Length < first.SegmentBytes)
            {
                throw new CorruptFileException(path, reader.Length, $"the file is shorter than its {first.SegmentBytes} bytes");
            }
        }

        foreach ((ulong sequence, string path) in segments)
        {
            using var reader = new SegmentReader(_files, path, sequence);
            SegmentScan scan = SegmentScan.Run(reader, sequence, path, LogId);
            _scans.Add(scan);
            Synced = WalPosition.Max(Synced, scan.MaxSynced);
        }
    }

    // A segment is renamed into place only after it has its full length, so a crash never leaves a truncated segment.
    private static void CheckLength(SegmentReader reader, string path)
    {
        if (reader.Length < 4096 || reader.Length % 4096 != 0)
        {
            throw new CorruptFileException(path, reader.Length, "the file is cut short");
        }

        if (reader.Length > int.MaxValue) { throw new CorruptFileException(path, int.MaxValue, "the file is too long"); }
    }

    private static void CheckVersion(SegmentReader reader, string path)
    {
        if (reader.TryReadHeader(0, null, out BatchHeader header) && header.Version != reader.Version)
        {
            throw new CorruptFileException(
                path, 4, $"format version {header.Version}; this program reads {reader.Version}");
        }
    }

    // Returns the chain of linked segments that forms the log, oldest first. The last segment of the log is the newest
    // segment whose backward links are unbroken.
    private List<(SegmentScan Scan, uint End)> FindChain()
    {
        for (int i = _scans.Count - 1; i >= 0; i--)
        {
            if (_scans[i].FirstHeader is null) { continue; }
            List<(SegmentScan Scan, uint End)> chain = [(_scans[i], _scans[i].End)];
            if (!TryFollowLinks(chain)) { continue; }
            SegmentScan last = _scans[i];
            if (Synced > last.EndPosition) { throw Corruption(last.Path, last.End, last.Defect); }
            _end = last.EndPosition;
            chain.Reverse();
            return chain;
        }

        if (Synced > WalPosition.Zero) { throw Corruption(_scans[0].Path, 0, "no segment begins with a whole batch"); }
        return [];
    }

    // Extends the chain backwards. Returns false if the chain links to unsynced data that was lost, in which case
    // recovery ignores the chain's newest segment.
    private bool TryFollowLinks(List<(SegmentScan Scan, uint End)> chain)
    {
        ulong firstLive = chain[0].Scan.LastHeader.FirstLiveSegment;
        WalPosition link = chain[0].Scan.FirstHeader!.Value.PreviousEnd;
        while (link.Sequence >= Math.Max(1, firstLive))
        {
            SegmentScan? previous = _scans.Find(scan => scan.Sequence == link.Sequence);
            if (previous?.FirstHeader is null || previous.End < link.Offset)
            {
                var gapStart = new WalPosition(link.Sequence, previous?.End ?? 0);
                if (Synced <= gapStart)
                {
                    Probes.OrphanSegmentsDropped.Hit();
                    return false;
                }

                string path = previous?.Path ?? $"{_directory}/{SegmentReader.FileNameOf(link.Sequence)}";
                throw Corruption(path, gapStart.Offset, previous?.Defect ?? "the file is missing");
            }

            chain.Add((previous, link.Offset));
            link = previous.FirstHeader!.Value.PreviousEnd;
        }

        return true;
    }

    private CorruptFileException Corruption(string path, long offset, string defect) =>
        new(path, offset, $"{defect}, but the log was synced up to {Synced}");

    private void Replay(SegmentScan scan, uint end)
    {
        var segment = new WalSegment(scan.Sequence, scan.Path, scan.Length) { End = end };
        var scratchSegment = new WalSegment(scan.Sequence, scan.Path, scan.Length);
        bool isOldest = scan == _linkedSegments[0].Scan;
        using var reader = new SegmentReader(_files, scan.Path, scan.Sequence);
        uint offset = 0;
        while (offset < end)
        {
            string? defect = reader.ReadRecords(offset, LogId, out BatchHeader header, out ReadOnlySpan<byte> body);
            if (defect is not null) { throw new CorruptFileException(scan.Path, offset, defect); }
            bool isDurable = header.Position < Synced;
            bool isCheckpoint = header.Flags.HasFlag(BatchFlags.Checkpoint);
            while (!body.IsEmpty)
            {
                defect = WalRecord.Read(body, out WalRecord record, out ReadOnlySpan<byte> payload);
                if (defect is not null) { throw new CorruptFileException(scan.Path, offset, defect); }
                body = body[record.Bytes..];

                // The rest of this batch is not checkpoint state, but consists of unsynced records that an earlier
                // recovery rewrote.
                if (record.Type == WalRecordType.Carried)
                {
                    isCheckpoint = false;
                    continue;
                }

                _fullState.GetOrAddShard(record.Shard).Apply(record, scratchSegment);
                EntriesOf(record.Shard).Apply(record, payload);

                // The checkpoint that starts each segment repeats the preceding state of all shards, so of the unsynced
                // checkpoints, only the checkpoint of the oldest segment is needed.
                if (isDurable || (isCheckpoint && isOldest))
                {
                    SyncedState.GetOrAddShard(record.Shard).Apply(record, segment);
                }
                else if (!isCheckpoint) { UnsyncedRecords.Add(record, payload); }
            }

            isOldest = false;
            offset = (uint)header.End;
        }

        if (offset != end)
        {
            throw new CorruptFileException(scan.Path, offset, $"the next segment says that this one ended at {end}");
        }

        if (segment.Sequence > Synced.Sequence) { return; }
        if (segment.Sequence == Synced.Sequence) { segment.End = Synced.Offset; }
        SyncedSegments.Add(segment);
    }

    private ReplayedEntries EntriesOf(ShardId shard)
    {
        if (!_entries.TryGetValue(shard, out ReplayedEntries? entries)) { _entries.Add(shard, entries = new ReplayedEntries()); }
        return entries;
    }

    private void BuildResult()
    {
        ImmutableArray<RecoveredShard>.Builder shards = ImmutableArray.CreateBuilder<RecoveredShard>();
        foreach (WalShard shard in _fullState.Shards)
        {
            if (!shard.HasState) { continue; }
            ImmutableArray<LogEntry> entries = EntriesOf(shard.Id).EntriesAfter(shard.Released.Index, shard.LastIndex, out ulong missing);
            if (missing != 0)
            {
                throw new CorruptFileException(_directory, 0, $"{shard.Id} lacks entry {missing} of {shard.LastIndex}");
            }

            shards.Add(new RecoveredShard(shard.Id, shard.HardState, shard.Released, entries, [.. shard.Tombstones]));
        }

        long tornBytes = 0;
        foreach (SegmentScan scan in _scans)
        {
            if (scan.Sequence > _end.Sequence) { tornBytes += scan.TornWriteEnd; }
            else if (scan.Sequence == _end.Sequence) { tornBytes += scan.TornWriteEnd - scan.End; }
        }

        if (tornBytes > 0) { Probes.TornTail.Hit(); }
        Result = new WalRecovery(shards.ToImmutable(), tornBytes);
    }
}

/// <summary>Collects the Raft entries of one shard during replay.</summary>
internal sealed class ReplayedEntries
{
    private readonly List<LogEntry> _appended = [];
    private readonly SortedList<ulong, LogEntry> _copies = []; // Entries that were copied out of older segments.

    public void Apply(in WalRecord record, ReadOnlySpan<byte> payload)
    {
        switch (record.Type)
        {
            case WalRecordType.Entry:
                TruncateFrom(record.Index);
                _appended.Add(ToEntry(record, payload));
                break;
            case WalRecordType.Copy:
                _copies[record.Index.Value] = ToEntry(record, payload);
                break;
            case WalRecordType.Release:
                // A release (log compaction) discards a prefix of the entries. The list has no gaps, so an entry's
                // position follows from its index.
                ulong releasedCount = _appended.Count == 0 ? 0 : record.Index.Value + 1 - Math.Min(record.Index.Value + 1, _appended[0].Index.Value);
                _appended.RemoveRange(0, (int)Math.Min((ulong)_appended.Count, releasedCount));
                if (_copies.Count > 0 && _copies.Keys[^1] <= record.Index.Value) { _copies.Clear(); }
                break;
            case WalRecordType.Reset or WalRecordType.Tombstone or WalRecordType.Forget:
                _appended.Clear();
                _copies.Clear();
                break;
        }
    }

    /// <summary>Returns the entries in a range of indexes, or an empty array if any entry is missing.</summary>
    /// <param name="released">The exclusive lower bound of the range.</param>
    /// <param name="last">The inclusive upper bound of the range.</param>
    /// <param name="missing">The index of the first missing entry, or 0.</param>
    public ImmutableArray<LogEntry> EntriesAfter(LogIndex released, ulong last, out ulong missing)
    {
        ImmutableArray<LogEntry>.Builder entries = ImmutableArray.CreateBuilder<LogEntry>();
        int next = _appended.FindIndex(entry => entry.Index > released);
        missing = 0;
        for (ulong index = released.Value + 1; index <= last; index++)
        {
            if (next >= 0 && next < _appended.Count && _appended[next].Index.Value == index) { entries.Add(_appended[next++]); }
            else if (_copies.TryGetValue(index, out LogEntry copy)) { entries.Add(copy); }
            else
            {
                missing = index;
                return [];
            }
        }

        return entries.ToImmutable();
    }

    private static LogEntry ToEntry(in WalRecord record, ReadOnlySpan<byte> payload) => new(
        record.Index, record.Term, (EntryKind)record.Extra, payload.IsEmpty ? default : ByteArrays.Copy(payload));

    private void TruncateFrom(LogIndex index)
    {
        int keep = _appended.Count;
        while (keep > 0 && _appended[keep - 1].Index >= index) { keep--; }
        _appended.RemoveRange(keep, _appended.Count - keep);
        while (_copies.Count > 0 && _copies.GetKeyAtIndex(_copies.Count - 1) >= index.Value) { _copies.RemoveAt(_copies.Count - 1); }
    }
}
