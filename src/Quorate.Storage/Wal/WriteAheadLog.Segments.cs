using Quorate.Core;

namespace Quorate.Storage.Wal;

// Creates, rotates and frees segments, and copies live entries out of old segments so that those segments can be freed.
// An entry is live until its shard discards it by log compaction or overwrites it. A checkpoint is the first batch of a
// segment, and contains the state of all shards except their entries. A spare is a freed segment file that is kept for
// reuse.
public sealed partial class WriteAheadLog
{
    private const int MaxBatchBytes = 1024 * 1024 * 1024;

    // If the average number of bytes per sync is at least this value, segments are preallocated with fallocate instead
    // of being filled with zeros. Zero-filling speeds up only smaller syncs.
    private const int MinSyncBytesForFallocate = 48 * 1024;

    // The read size for copying live entries. It is small, because the batches of a mostly idle shard lie far apart.
    private const int CopyWindowBytes = 16 * 1024;
    private const string JobTempFileName = "next.tmp";
    private const string ForegroundTempFileName = "short.tmp";

    // The index in _segments of the first needed segment. The next sync frees the earlier segments.
    private int _firstLiveIndex;
    // The preallocated next segment. Its directory entry is durable, and it has no valid batch yet.
    private WalSegment? _nextSegment;
    private SegmentJob? _job;

    // The length of the last segment that a SegmentJob had not finished creating when the log needed it.
    private long _lateSegmentBytes;
    private long _bytesSinceShrinkCheck; // The bytes written since the last periodic check for shrinking.
    private bool _isShrinking;

    // True if TryShrink may still try to switch to a short segment. Each periodic check for shrinking allows one
    // attempt.
    private bool _maySwitchToShortSegment;
    private bool _isCopying;

    // A severe case of _isLowOnSpace: the disk was full when the log was opened, or even a short segment did not fit.
    private bool _isOutOfSpace;

    // Set when the disk has no room for a segment. Cleared when a segment of at least SegmentBytes / 4 fits.
    private bool _isLowOnSpace;

    /// <summary>
    /// A callback that must run the given job on another thread, and afterwards call <see cref="PrepareNext"/> on the
    /// log's thread. The job must have ended before the directory is opened again. Default: null, in which case the log
    /// creates and deletes segments on its own thread.
    /// </summary>
    public Action<SegmentJob>? StartJob { get; set; }

    /// <summary>
    /// Prepares the next segment, and deletes the freed segments that are not kept as spares. If <see cref="StartJob"/>
    /// is set and the disk is not full, this method only renames a file and syncs the directory, so it is cheap enough
    /// to call after each <see cref="Sync"/>.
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
            DeleteSurplusAndPrepareNext(RemoveSurplusSpares(), nextBytes);
            if (!UsesBackgroundJobs && _segments.Count - 1 >= _options.MaxSegmentsBehind) { MaybeCopyOldest(); }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>
    /// Decides whether the log should shrink, and must be called periodically. If little was written since the previous
    /// call, and the log is much larger than the amount written, this method enables <see cref="TryShrink"/>.
    /// </summary>
    public void CheckForShrinking()
    {
        _isShrinking = _maySwitchToShortSegment = _bytesSinceShrinkCheck < Math.Min(
            _options.SegmentBytes / 8, _options.MinSegmentBytes)
            && DiskBytes > 4 * Math.Max(_options.MinSegmentBytes, _bytesSinceShrinkCheck);
        _bytesSinceShrinkCheck = 0;
    }

    /// <summary>
    /// Performs one short step to free the disk space of a nearly idle log: deletes the spare segments, switches to a
    /// short segment, or copies the live entries out of the oldest segment. After this method has returned false, call
    /// <see cref="PrepareNext"/>.
    /// </summary>
    /// <returns>False if there was nothing to do, or if a <see cref="SegmentJob"/> is still running.</returns>
    /// <exception cref="DiskException">An I/O operation failed. The log must not be used any more.</exception>
    /// <exception cref="CorruptFileException">An old segment is damaged. The log must not be used any more.</exception>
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
        DeleteSurplusAndPrepareNext([.. _spares]);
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
        // If an earlier copy has already emptied segments, a sync is enough to free them.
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

    // True if segments are created and deleted by background jobs. On a full disk, the log does that work on its own
    // thread, because the segments are short then, and a deletion must free its space immediately.
    private bool UsesBackgroundJobs => StartJob is not null && !_isLowOnSpace;

    private bool UsesFallocate => _bytesPerSync >= MinSyncBytesForFallocate;

    // The normal length of a new segment: the size of all existing segments together, or twice _lateSegmentBytes if
    // that is greater, up to SegmentBytes. A small log thus avoids preallocating two full segments (128 MiB by
    // default).
    private long NormalSegmentBytes =>
        Math.Clamp(Math.Max(DiskBytes, 2 * _lateSegmentBytes), _options.MinSegmentBytes, _options.SegmentBytes);

    // After the disk was full, each segment is at most twice as long as its predecessor, so that the next segment does
    // not take all the space that was freed.
    private long NextSegmentBytes =>
        _isLowOnSpace ? Math.Min(NormalSegmentBytes, 2 * CurrentSegment.Length) : NormalSegmentBytes;

    // Every segment reserves room for the batch that marks a clean stop, so that a clean stop never needs a new
    // segment.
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

    // Makes the next segment the current segment. Ensures that it has room for the checkpoint in _controlBatch plus the
    // given number of bytes.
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
            // If the background job has not finished the next segment, create a short segment instead of waiting.
            CollectJobResult();
            _lateSegmentBytes = _job?.NewSegment?.Length ?? _lateSegmentBytes;
            long wanted = UsesBackgroundJobs ? FindSpareLength(minBytes) ?? _options.MinSegmentBytes : NextSegmentBytes;
            long length = Math.Max(wanted, (minBytes + 4095) / 4096 * 4096);
            Invariant.Holds(length <= int.MaxValue, $"a segment of {length} bytes");
            if (length > _options.SegmentBytes) { Probes.LargeSegment.Hit(); }
            PrepareSegmentThatFits(length, minBytes);
            if (!UsesBackgroundJobs) { DeleteSurplusAndPrepareNext(RemoveSurplusSpares()); }
        }

        if (_file is not null) { _unsyncedFiles.Add(_file); }
        _file = null;
        _file = _files.Open(_nextSegment!.Path, OpenMode.ReadWrite);
        _segments.Add(_nextSegment);
        _nextSegment = null;
        PublishPaths();
    }

    // Prepares a segment of the wanted length. On a full disk, any segment of at least minBytes is acceptable: a spare
    // segment of another length, or else a short new segment.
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

    // A segment is renamed into place only after it has its full length, so recovery can treat a truncated segment as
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
            string tempPath = $"{_directory}/{ForegroundTempFileName}";
            SegmentJob.CreateFile(_files, tempPath, length, UsesFallocate);
            _files.Rename(tempPath, path);
        }

        _highestSequence++;
        _files.SyncDirectory(_directory);
        _nextSegment = new WalSegment(_highestSequence, path, length) { HasBatchOffsets = true };
    }

    // Returns the length of a spare segment that can serve as the next segment, or null. Sequence number 0 marks the
    // file that a SegmentJob has created, which is accepted even if a different length is wanted now.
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

    // Removes from _spares the segments that the log will not reuse, and returns them for deletion.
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

    // Deletes the surplus segments. If background jobs are in use, a job deletes them, and also creates a segment of
    // nextBytes bytes unless nextBytes is 0.
    private void DeleteSurplusAndPrepareNext(WalSegment[] surplus, long nextBytes = 0)
    {
        if (!UsesBackgroundJobs)
        {
            foreach (WalSegment segment in surplus) { _files.Delete(segment.Path); }
        }
        else if (nextBytes > 0 || surplus.Length > 0)
        {
            WalSegment? created = nextBytes > 0 ? new(0, $"{_directory}/{JobTempFileName}", nextBytes) : null;
            StartJob!(_job = new(_files, created, UsesFallocate, surplus));
        }
    }

    // Copies the live entries of the oldest segment to the newest segment, so that the oldest segment can be freed. If
    // those entries fill much of a segment, copying consumes space nearly as fast as it frees space, so the copy is
    // postponed until three quarters of the log hold no live entries.
    private void MaybeCopyOldest()
    {
        while (_segments[_firstLiveIndex].LiveRunCount == 0 && _firstLiveIndex < _segments.Count - 1)
        {
            _firstLiveIndex++;
        }

        WalSegment oldest = _segments[_firstLiveIndex];
        if (_isCopying
            || oldest == CurrentSegment || _segments.Count - 1 - _firstLiveIndex < _options.MaxSegmentsBehind)
        {
            return;
        }

        long live = LiveBytesIn(oldest);
        if (live > _options.SegmentBytes / 4 && 4 * _state.Shards.Sum(shard => shard.Runs.Sum(run => run.Bytes)) > _segments.Sum(segment => segment.Length)) { return; }
        // When disk space is low, the copies must fit into the current segment.
        if (_isLowOnSpace && 2 * live > FreeBytesIn(CurrentSegment)) { return; }
        Probes.LaggingEntriesCopied.Hit();
        _isCopying = true;
        CopyLiveEntries(oldest);
        _isCopying = false;
    }

    // Frees old segments that are needed only for a few entries of idle shards. On a full disk, the log cannot wait
    // until those segments are MaxSegmentsBehind segments old.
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

    // Locates the live entries of a segment. No batch can be written while this method runs, so it reads only the
    // batches with live entries if their offsets are known (HasBatchOffsets). If an entry was replaced within the
    // segment, the segment's last record with that index is the live record.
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
