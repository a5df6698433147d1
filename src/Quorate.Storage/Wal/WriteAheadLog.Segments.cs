using Quorate.Core;

namespace Quorate.Storage.Wal;

// Creates, rotates and frees segments, and copies live entries out of old ones so that those can be freed. An entry is
// live until its shard discards it by log compaction or overwrites it. A checkpoint is the first batch of a segment,
// with the state of all shards except their entries. A spare is a freed segment file that is kept for reuse.
public sealed partial class WriteAheadLog
{
    private const int MaxBatchBytes = 1024 * 1024 * 1024;

    // From this average sync size on, segments use fallocate. Zero-filling speeds up only smaller syncs.
    private const int BulkSyncBytes = 48 * 1024;
    private const int CopyWindowBytes = 16 * 1024; // The batches of a quiet shard lie far apart.
    private const string JobFileName = "next.tmp";
    private const string InlineFileName = "short.tmp";

    // The index in _segments of the first needed segment. The next sync frees earlier ones.
    private int _firstLiveIndex;
    // The preallocated next segment. Its name is durable, and it has no valid batch yet.
    private WalSegment? _nextSegment;
    private SegmentJob? _job;
    private long _lateSegmentBytes; // The length of the last segment that a job did not finish in time.
    private long _periodBytes; // Written since the last EndPeriod.
    private bool _isShrinking;
    private bool _maySwitchToShortSegment; // TryShrink has not tried to switch to a short segment in this period.
    private bool _isCopying;

    // A severe case of _isLowOnSpace: the disk was full at opening, or even a short segment did not fit.
    private bool _isOutOfSpace;

    // Set when the disk has no room for a segment. Cleared when one of at least SegmentBytes / 4 fits.
    private bool _isLowOnSpace;

    /// <summary>
    /// Runs a job on another thread, and calls <see cref="PrepareNext"/> on the log's thread afterwards. The job must
    /// have ended before the directory is opened again. Default: null, so the log does that work itself.
    /// </summary>
    public Action<SegmentJob>? StartJob { get; set; }

    /// <summary>
    /// Makes the next segment ready, and deletes segments beyond the spare ones. With <see cref="StartJob"/> it only
    /// renames a file and syncs the directory, unless the disk is full. The caller can thus afford to call it after
    /// each <see cref="Sync"/>.
    /// </summary>
    /// <exception cref="DiskException">
    /// With <see cref="DiskFault.Full"/>, there is no space for another segment. The log stays usable, but a later
    /// <see cref="Write"/> may fail permanently unless this method succeeds first. All other faults are fatal.
    /// </exception>
    public void PrepareNext()
    {
        ThrowIfUnusable();
        if (_isOutOfSpace) { FreeOldSegments(); }
        try
        {
            CollectJobResult();
            if (_job is not null) { return; }
            if (_nextSegment is null
                && (UsesBackgroundJobs ? FindSpareLength(minBytes: 0) : NextSegmentBytes) is { } length)
            {
                PrepareSegmentThatFits(length, minBytes: 0);
            }
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            throw;
        }
        catch
        {
            _failed = true;
            throw;
        }

        try
        {
            // Computed before RemoveSurplusSpares lowers DiskBytes, so that the segments of a busy log grow.
            long nextBytes = _nextSegment is null ? NextSegmentBytes : 0;
            DeleteAndPrepare(RemoveSurplusSpares(), nextBytes);
            if (!UsesBackgroundJobs && _segments.Count - 1 >= _options.MaxSegmentsBehind) { MaybeCopyOldest(); }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>
    /// Called periodically. If little was written since the last call and the log is much larger than that, it enables
    /// <see cref="TryShrink"/>.
    /// </summary>
    public void EndPeriod()
    {
        _isShrinking = _maySwitchToShortSegment = _periodBytes < Math.Min(
            _options.SegmentBytes / 8, _options.MinSegmentBytes)
            && DiskBytes > 4 * Math.Max(_options.MinSegmentBytes, _periodBytes);
        _periodBytes = 0;
    }

    /// <summary>
    /// Takes one short step to free the disk space of a nearly idle log: deletes the spare segments, switches to a
    /// short segment, or copies the live entries out of the oldest. Call <see cref="PrepareNext"/> once it has returned
    /// false.
    /// </summary>
    /// <returns>False if there was nothing to do, or if a job has to end first.</returns>
    /// <exception cref="DiskException">The log may not be used any more.</exception>
    /// <exception cref="CorruptFileException">An old segment is damaged. The log may not be used any more.</exception>
    public bool TryShrink()
    {
        ThrowIfUnusable();
        try
        {
            CollectJobResult();
            if (_job is not null) { return false; }
            return _isShrinking =
                _isShrinking && (TryDeleteSpares() || TrySwitchToShortSegment() || TryFreeOldestSegment());
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    private bool TryDeleteSpares()
    {
        if (_spares.Count == 0) { return false; }
        DeleteAndPrepare([.. _spares]);
        _spares.Clear();
        return true;
    }

    // The new segment has room for copies of all live entries, so that every older segment can be freed.
    private bool TrySwitchToShortSegment()
    {
        if (!_maySwitchToShortSegment) { return false; }
        (_maySwitchToShortSegment, _lateSegmentBytes) = (false, 0);
        _controlBatch.Clear();
        _state.AddCheckpointTo(_controlBatch);
        long live = _state.Shards.Sum(static shard => shard.Runs.Sum(static run => run.Bytes));
        long length = Math.Max(_options.MinSegmentBytes, ((3 * (live + _controlBatch.Bytes)) + 8191) / 4096 * 4096);
        if (length > _options.SegmentBytes || DiskBytes <= 4 * length) { return false; }
        WalSegment? previousNext = _nextSegment;
        try
        {
            PrepareSegment(length);
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            return false; // The log keeps its current segments.
        }

        Probes.LogShrunk.Hit();
        if (previousNext is not null) { _spares.Add(previousNext); }
        SwitchToNextSegment(0);
        Append(_controlBatch, BatchFlags.Checkpoint);
        SyncFiles();
        return true;
    }

    private bool TryFreeOldestSegment()
    {
        // Segments that an earlier copy has emptied wait only for a sync.
        if (_firstLiveIndex == 0)
        {
            WalSegment oldest = _segments[0];
            bool isWorthCopying =
                oldest != CurrentSegment && oldest.LiveRunCount > 0 && DiskBytes > 2 * CurrentSegment.Length;
            if (!isWorthCopying || LiveBytesIn(oldest) > FreeBytesIn(CurrentSegment) / 2) { return false; }
            CopyLiveEntries(oldest);
        }

        SyncFiles();
        return true;
    }

    // True if segments are created and deleted in the background. On a full disk the log does that itself: the segments
    // are short then, and a deletion must free its space at once.
    private bool UsesBackgroundJobs => StartJob is not null && !_isLowOnSpace;

    private bool UsesFallocate => _bytesPerSync >= BulkSyncBytes;

    // As large as all existing segments together, up to SegmentBytes, so that a small log does not preallocate 128 MiB.
    private long NormalSegmentBytes =>
        Math.Clamp(Math.Max(DiskBytes, 2 * _lateSegmentBytes), _options.MinSegmentBytes, _options.SegmentBytes);

    // After the disk was full, the segments grow by doubling, so that the next one does not take all the room that was
    // freed.
    private long NextSegmentBytes =>
        _isLowOnSpace ? Math.Min(NormalSegmentBytes, 2 * CurrentSegment.Length) : NormalSegmentBytes;

    // Room for the batch that marks a clean stop is kept in every segment, so that a clean stop never needs a new one.
    private static long FreeBytesIn(WalSegment segment) => segment.Length - segment.End - BatchHeader.PaddedSize(0);

    private bool RotateIfFull(WalBatch batch)
    {
        long bytes = BatchHeader.PaddedSize(BodyBytesOf(batch));
        if (bytes <= FreeBytesIn(CurrentSegment)) { return false; }
        _controlBatch.Clear();
        _state.AddCheckpointTo(_controlBatch);
        SwitchToNextSegment(bytes);
        Append(_controlBatch, BatchFlags.Checkpoint);
        return true;
    }

    // Makes the next segment current. It has room for the checkpoint in _controlBatch and this many more bytes.
    private void SwitchToNextSegment(long bytes)
    {
        long minBytes = BatchHeader.PaddedSize(BodyBytesOf(_controlBatch)) + bytes + BatchHeader.PaddedSize(0);
        if (_nextSegment is not null && _nextSegment.Length < minBytes)
        {
            _spares.Add(_nextSegment);
            _nextSegment = null;
        }

        if (_nextSegment is null)
        {
            // If the background job has not finished the next segment, create a short one instead of waiting.
            CollectJobResult();
            _lateSegmentBytes = _job?.NewSegment?.Length ?? _lateSegmentBytes;
            long wanted = UsesBackgroundJobs ? FindSpareLength(minBytes) ?? _options.MinSegmentBytes : NextSegmentBytes;
            long length = Math.Max(wanted, (minBytes + 4095) / 4096 * 4096);
            Invariant.Holds(length <= int.MaxValue, $"a segment of {length} bytes");
            if (length > _options.SegmentBytes) { Probes.LargeSegment.Hit(); }
            PrepareSegmentThatFits(length, minBytes);
            if (!UsesBackgroundJobs) { DeleteAndPrepare(RemoveSurplusSpares()); }
        }

        if (_file is not null) { _unsyncedFiles.Add(_file); }
        _file = null;
        _file = _files.Open(_nextSegment!.Path, OpenMode.ReadWrite);
        _segments.Add(_nextSegment);
        _nextSegment = null;
        PublishPaths();
    }

    // On a full disk any segment that is long enough will do: a spare one of another length, or else a short new one.
    private void PrepareSegmentThatFits(long wanted, long minBytes)
    {
        try
        {
            PrepareSegment(wanted);
            _isLowOnSpace &= wanted < _options.SegmentBytes / 4;
            _isOutOfSpace &= _isLowOnSpace;
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            bool wasOutOfSpace = _isOutOfSpace || _file is null;
            (_isLowOnSpace, _isOutOfSpace) = (true, true);
            long length = _spares.Where(segment => segment.Length >= minBytes).Min(segment => (long?)segment.Length)
                ?? Math.Max(_options.MinSegmentBytes, (minBytes + 4095) / 4096 * 4096);
            if (length == wanted) { throw; }
            PrepareSegment(length);
            _isOutOfSpace = wasOutOfSpace;
        }
    }

    // A segment is renamed into place only once it has its full length, so recovery can treat a truncated one as
    // corrupt.
    private void PrepareSegment(long length)
    {
        string path = $"{_directory}/{SegmentReader.FileNameOf(_highestSequence + 1)}";
        int spare = _spares.FindIndex(segment => segment.Length == length);
        if (spare >= 0)
        {
            Probes.SegmentReused.Hit();
            _files.Rename(_spares[spare].Path, path);
            _spares.RemoveAt(spare);
        }
        else
        {
            string tempPath = $"{_directory}/{InlineFileName}";
            SegmentJob.CreateFile(_files, tempPath, length, UsesFallocate);
            _files.Rename(tempPath, path);
        }

        _highestSequence++;
        _files.SyncDirectory(_directory);
        _nextSegment = new WalSegment(_highestSequence, path, length) { HasBatchOffsets = true };
    }

    // Returns the length of a spare segment that can be the next one, or null. Sequence 0 marks the file that a
    // SegmentJob has created, which is accepted even if another length is wanted now.
    private long? FindSpareLength(long minBytes)
    {
        long wanted = NextSegmentBytes;
        return _spares.Find(
            spare => spare.Length >= minBytes && (spare.Length == wanted || spare.Sequence == 0))?.Length;
    }

    private void CollectJobResult()
    {
        if (_job is not { IsDone: true } job) { return; }
        _job = null;
        if (job.Failure is { Fault: DiskFault.Full }) { _isLowOnSpace = true; }
        else if (job.Failure is { } failure) { throw failure; }
        else if (job.NewSegment is { } created) { _spares.Insert(0, created); }
    }

    // Removes the spare segments that the log will not reuse from its list.
    private WalSegment[] RemoveSurplusSpares()
    {
        int spares = _isLowOnSpace ? 0 : _options.SpareSegments;
        WalSegment[] surplus = [];
        for (int i = _spares.Count - 1; i >= 0; i--)
        {
            if (_spares[i].Length == _options.SegmentBytes && spares-- > 0) { continue; }
            surplus = [.. surplus, _spares[i]];
            _spares.RemoveAt(i);
        }

        return surplus;
    }

    // Deletes the surplus segments. If background jobs are in use, a job does that, and also creates a segment of
    // nextBytes unless that is 0.
    private void DeleteAndPrepare(WalSegment[] surplus, long nextBytes = 0)
    {
        if (!UsesBackgroundJobs)
        {
            foreach (WalSegment segment in surplus) { _files.Delete(segment.Path); }
        }
        else if (nextBytes > 0 || surplus.Length > 0)
        {
            WalSegment? created = nextBytes > 0 ? new(0, $"{_directory}/{JobFileName}", nextBytes) : null;
            StartJob!(_job = new(_files, created, UsesFallocate, surplus));
        }
    }

    // Copies the live entries of the oldest segment to the newest, so that the oldest can be freed. If they fill much
    // of a segment, copying fills the log nearly as fast as it frees it, so it waits until three quarters of the log
    // hold no live entries.
    private void MaybeCopyOldest()
    {
        while (_segments[_firstLiveIndex].LiveRunCount == 0 && _firstLiveIndex < _segments.Count - 1)
        {
            _firstLiveIndex++;
        }

        WalSegment oldest = _segments[_firstLiveIndex];
        if (_isCopying || oldest == CurrentSegment || _segments.Count - 1 - _firstLiveIndex < _options.MaxSegmentsBehind)
        {
            return;
        }

        long live = LiveBytesIn(oldest);
        if (live > _options.SegmentBytes / 4 && 4 * _state.Shards.Sum(shard => shard.Runs.Sum(run => run.Bytes)) > _segments.Sum(segment => segment.Length)) { return; }
        // The copies must not need another segment.
        if (_isLowOnSpace && 2 * live > FreeBytesIn(CurrentSegment)) { return; }
        Probes.LaggingEntriesCopied.Hit();
        _isCopying = true;
        CopyLiveEntries(oldest);
        _isCopying = false;
    }

    // Frees old segments that only a few entries of idle shards keep alive. On a full disk, this cannot wait until they
    // are MaxSegmentsBehind old.
    private void FreeOldSegments()
    {
        try
        {
            while (_segments.Find(segment => segment.LiveRunCount > 0) is { } oldest && oldest != CurrentSegment
                && LiveBytesIn(oldest) <= Math.Min(oldest.Length / 4, FreeBytesIn(CurrentSegment) / 2))
            {
                CopyLiveEntries(oldest);
                SyncFiles();
            }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    private long LiveBytesIn(WalSegment segment) =>
        _state.Shards.Sum(shard => shard.Runs.Where(run => run.Segment == segment).Sum(run => run.Bytes));

    private void CopyLiveEntries(WalSegment oldest)
    {
        using var reader = new SegmentReader(_files, oldest.Path, oldest.Sequence) { WindowBytes = CopyWindowBytes };
        SortedDictionary<(ShardId Shard, LogIndex Index), LiveRecord> live = FindLiveRecords(reader, oldest);
        var copies = new WalBatch();
        foreach (((ShardId shard, LogIndex index), (long offset, int bytes, byte[]? decrypted)) in live)
        {
            ReadOnlySpan<byte> stored = decrypted is null ? reader.ReadBytes(offset, bytes) : decrypted;
            string? defect = WalRecord.Read(stored, out WalRecord record, out ReadOnlySpan<byte> payload);
            if (defect is not null) { throw new CorruptFileException(oldest.Path, offset, defect); }
            Invariant.Holds(record.Shard == shard && record.Index == index, $"{record} where {shard} {index} was");
            copies.Add(record with { Type = WalRecordType.Copy }, payload);
            if (copies.Bytes >= _options.SegmentBytes / 16) { WriteCopies(copies); }
        }

        if (!copies.IsEmpty) { WriteCopies(copies); }
        Invariant.Holds(oldest.LiveRunCount == 0, $"{oldest.LiveRunCount} runs are left in segment {oldest.Sequence}");
    }

    private void WriteCopies(WalBatch copies)
    {
        RotateIfFull(copies);
        _state.Apply(copies, CurrentSegment);
        Append(copies, BatchFlags.None);
        copies.Clear();
    }

    // Locates the live entries of a segment. This blocks all writes, so it reads only the batches with live entries if
    // their offsets are known (HasBatchOffsets). If an entry was replaced within the segment, its last record there is
    // the live one.
    private SortedDictionary<(ShardId Shard, LogIndex Index), LiveRecord> FindLiveRecords(
        SegmentReader reader, WalSegment segment)
    {
        var live = new SortedDictionary<(ShardId Shard, LogIndex Index), LiveRecord>();
        var batches = new Queue<uint>(_state.Shards.SelectMany(static shard => shard.Runs)
            .Where(run => run.Segment == segment).SelectMany(static run => run.BatchOffsets).Distinct().Order());
        for (uint offset = 0; segment.HasBatchOffsets ? batches.TryDequeue(out offset) : offset < segment.End;)
        {
            string? defect = reader.ReadRecords(offset, _logId, out BatchHeader header, out ReadOnlySpan<byte> body);
            if (defect is not null) { throw new CorruptFileException(segment.Path, offset, defect); }
            long recordOffset = offset + reader.RecordsOffset;
            while (!body.IsEmpty)
            {
                defect = WalRecord.Read(body, out WalRecord record, out _);
                if (defect is not null) { throw new CorruptFileException(segment.Path, recordOffset, defect); }
                if (record.Type is WalRecordType.Entry or WalRecordType.Copy
                    && _state.GetOrAddShard(record.Shard).FindRun(record.Index.Value)?.Segment == segment)
                {
                    byte[]? decrypted = reader.IsEncrypted ? ByteArrays.Copy(body[..record.Bytes]) : null;
                    live[(record.Shard, record.Index)] = new(recordOffset, record.Bytes, decrypted);
                }

                body = body[record.Bytes..];
                recordOffset += record.Bytes;
            }

            offset = (uint)header.End;
        }

        return live;
    }

    // An encrypted record cannot be read again without its whole batch, so Decrypted keeps its plaintext.
    private readonly record struct LiveRecord(long Offset, int Bytes, byte[]? Decrypted);
}
