using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// The node's write-ahead log, which stores the Raft hard states and entries of all shards. After <see cref="Sync"/>
/// returns, everything written before the call survives a power loss. Only one thread at a time (the sync thread) may
/// use the log.
/// </summary>
/// <remarks>
/// Call <see cref="Write"/> any number of times, then <see cref="Sync"/> once, then <see cref="PrepareNext"/>.
/// The log is a series of preallocated segment files, which hold checksummed batches of records. An entry is live until
/// log compaction discards it or a newer entry replaces it. A segment without live entries is reused. DESIGN.md
/// describes the format and the recovery.
/// </remarks>
public sealed partial class WriteAheadLog : IDisposable
{
    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly WalOptions _options;
    private readonly ulong _logId;
    private readonly WalState _state;
    private readonly BatchCipher? _cipher;

    // The log's segments, oldest first. Batches are appended to the last segment.
    private readonly List<WalSegment> _segments;
    private readonly List<WalSegment> _spares;     // Reusable segments. None of them holds a live entry.
    // Files of earlier segments with bytes that no sync has covered yet.
    private readonly List<IFile> _unsyncedFiles = [];
    // A reusable batch for checkpoints (the first batch of each segment) and for the clean-stop marker.
    private readonly WalBatch _controlBatch = new();

    private volatile string[] _paths = [];
    private IFile? _file;
    private WalPosition _end;       // The end of the last written batch. It never decreases.
    private WalPosition _synced; // Everything before this position is durable. Invariant: _synced <= _end.
    // The sequence number of the first needed segment, as recorded in the last batch header. It never decreases.
    private ulong _firstLiveSequence;
    private ulong _highestSequence; // No segment has a higher number. It never decreases.
    private long _unsyncedBytes;
    private long _bytesPerSync; // A moving average of the bytes written per sync.
    private bool _failed;
    private bool _closed;

    private WriteAheadLog(IFileSystem files, string directory, WalOptions options, LogRecovery recovered)
    {
        _files = files;
        _directory = directory;
        _options = options;
        _logId = recovered.LogId ?? options.LogId;
        _state = recovered.SyncedState;
        _cipher = BatchCipher.CreateIfEncrypted(files);
        _segments = recovered.SyncedSegments;
        _spares = recovered.BlankSegments;
        _end = recovered.Synced;
        _synced = recovered.Synced;
        _highestSequence = recovered.HighestSequence;
        PublishPaths();
    }

    /// <summary>
    /// The paths of the segments in use. A segment leaves the list before it is renamed or deleted. Thread-safe.
    /// </summary>
    public IReadOnlyList<string> SegmentPaths => _paths;

    /// <summary>The size of the log on disk, including the spare segments and the preallocated next segment.</summary>
    public long DiskBytes => _segments.Sum(segment => segment.Length) + _spares.Sum(segment => segment.Length) + (_nextSegment?.Length ?? 0);

    /// <summary>The number of segments in use, including the current one.</summary>
    public int SegmentCount => _segments.Count;

    private WalSegment CurrentSegment => _segments[^1];

    /// <summary>
    /// Opens or creates the log and recovers its contents. Starts a new segment if the disk has room for one.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">
    /// The log's own directory, which is created if necessary. Unknown files are ignored.
    /// </param>
    /// <param name="options">The options, which may differ from the options with which the log was written.</param>
    /// <param name="recovery">The recovered contents of the log.</param>
    /// <exception cref="CorruptFileException">Synced data is damaged. Nothing was changed.</exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static WriteAheadLog Open(IFileSystem files, string directory, WalOptions options, out WalRecovery recovery)
    {
        WalRecovery? recovered = null;
        WriteAheadLog log = Open(files, directory, options, beforeFirstWrite: content => recovered = content);
        recovery = recovered!;
        return log;
    }

    /// <summary>Opens the log, and lets the caller validate the recovered state before the log is changed.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The log's own directory.</param>
    /// <param name="options">The options, which may differ from the options with which the log was written.</param>
    /// <param name="beforeFirstWrite">
    /// Receives the recovered state. If the callback throws, the log is not changed.
    /// </param>
    /// <exception cref="CorruptFileException">Synced data is damaged. Nothing was changed.</exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static WriteAheadLog Open(IFileSystem files, string directory, WalOptions options, Action<WalRecovery> beforeFirstWrite)
    {
        Invariant.Holds(!options.Problems().Any(), $"{string.Join(' ', options.Problems())}");
        if (!files.Exists(directory))
        {
            files.CreateDirectory(directory);
            int slash = directory.LastIndexOf('/');
            files.SyncDirectory(slash < 0 ? "" : directory[..slash]);
        }

        LogRecovery recovered = LogRecovery.Read(files, directory);
        beforeFirstWrite(recovered.Result);
        var log = new WriteAheadLog(files, directory, options, recovered);
        try
        {
            log.StartAfterRecovery(recovered);
        }
        catch (DiskException error) when (error.Fault == DiskFault.Full && log._file is null)
        {
            if (LogTail.SyncTailInPlace(files, directory, recovered) is not { } durable) { throw; }
            log = new WriteAheadLog(files, directory, options, durable)
            {
                _isLowOnSpace = true,
                _isOutOfSpace = true,
            };
            if (FreeBytesIn(log.CurrentSegment) < 0) { throw; }
            log._spares.AddRange(durable.ObsoleteSegments);
            log._file = files.Open(log.CurrentSegment.Path, OpenMode.ReadWrite);
        }
        catch
        {
            log._failed = true;
            log.Dispose();
            throw;
        }

        return log;
    }

    /// <summary>
    /// True if the directory, which must exist, contains a segment. A log that was ever opened has at least one
    /// segment.
    /// </summary>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static bool Exists(IFileSystem files, string directory) =>
        files.List(directory).Any(name => SegmentReader.TryParseName(name, out _));

    /// <summary>Recovers the contents of a log without changing it. The log must not be open.</summary>
    /// <exception cref="CorruptFileException">A record that was synced does not read back as written.</exception>
    /// <exception cref="DiskException">
    /// An I/O operation failed. The fault is <see cref="DiskFault.NotFound"/> if the directory does not exist.
    /// </exception>
    public static WalRecovery Read(IFileSystem files, string directory) => LogRecovery.Read(files, directory).Result;

    /// <summary>
    /// Appends a batch with one write call, without syncing it, and ignores an empty batch. The caller may then reuse
    /// the batch. A batch larger than a segment gets a segment of its own size.
    /// </summary>
    /// <exception cref="DiskException">An I/O operation failed. The log must not be used any more.</exception>
    /// <exception cref="CorruptFileException">
    /// An old segment from which entries had to be copied is damaged. The log must not be used any more.
    /// </exception>
    public void Write(WalBatch batch)
    {
        ThrowIfUnusable();
        if (batch.IsEmpty) { return; }
        Invariant.Holds(batch.Bytes <= MaxBatchBytes, $"a batch of {batch.Bytes} bytes");
        try
        {
            bool rotated = RotateIfFull(batch);
            _state.Apply(batch, CurrentSegment);
            Append(batch, BatchFlags.None);
            if (rotated && _segments.Count - 1 > _options.MaxSegmentsBehind) { MaybeCopyOldest(); }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>Makes all written batches durable.</summary>
    /// <exception cref="DiskException">Unsynced batches may be lost. The log must not be used any more.</exception>
    public void Sync()
    {
        ThrowIfUnusable();
        if (_synced == _end) { return; }
        try
        {
            SyncFiles();
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>
    /// Syncs the log, writes a clean-stop batch that marks all earlier batches as synced, and closes the files.
    /// </summary>
    /// <remarks>If the log has failed before, this method only closes the files.</remarks>
    public void Dispose()
    {
        if (_closed) { return; }
        _closed = true;
        try
        {
            if (!_failed) { WriteCleanStop(); }
        }
        catch (DiskException)
        {
            // No acknowledged write is lost, because everything that a Sync covered is durable.
        }
        finally
        {
            foreach (IFile file in _unsyncedFiles) { file.Dispose(); }
            _file?.Dispose();
            _cipher?.Dispose();
        }
    }

    // Starts a new segment. Nothing that recovery relied on is changed until the new segment's first batch is durable.
    private void StartAfterRecovery(LogRecovery recovered)
    {
        string tempPath = $"{_directory}/{JobTempFileName}";
        if (_files.Exists(tempPath)) { _files.Delete(tempPath); }
        _files.SyncDirectory(_directory);
        _controlBatch.Clear();
        _state.AddCheckpointTo(_controlBatch);
        if (!recovered.UnsyncedRecords.IsEmpty)
        {
            Probes.UnsyncedRewritten.Hit();
            _controlBatch.Add(new(WalRecordType.Carried, default, LogIndex.Zero, Term.Zero, 0, 0));
            _controlBatch.AddAll(recovered.UnsyncedRecords);
        }

        SwitchToNextSegment(BatchHeader.PaddedSize(0));
        _state.Replay(recovered.UnsyncedRecords, CurrentSegment);
        Append(_controlBatch, BatchFlags.Checkpoint);
        SyncFiles();
        _spares.AddRange(recovered.ObsoleteSegments);
        if (_segments.Count - 1 > _options.MaxSegmentsBehind)
        {
            MaybeCopyOldest();
            SyncFiles();
        }
    }

    private void Append(WalBatch batch, BatchFlags flags)
    {
        while (_segments[_firstLiveIndex].LiveRunCount == 0 && _firstLiveIndex < _segments.Count - 1)
        {
            _firstLiveIndex++;
        }

        ulong firstLive = _segments[_firstLiveIndex].Sequence;
        Invariant.Holds(
            firstLive >= _firstLiveSequence, $"segment {firstLive} is needed again, after {_firstLiveSequence}");
        _firstLiveSequence = firstLive;
        var position = new WalPosition(CurrentSegment.Sequence, CurrentSegment.End);
        Invariant.Holds(_synced <= _end && _end <= position, $"a batch at {position}, end {_end}, synced {_synced}");
        var header = new BatchHeader
        {
            Version = _cipher is null ? BatchHeader.CurrentVersion : BatchHeader.EncryptedVersion,
            Flags = flags,
            LogId = _logId,
            Position = position,
            PreviousEnd = _end,
            Synced = _synced,
            FirstLiveSegment = _firstLiveSequence,
            SegmentBytes = (uint)CurrentSegment.Length,
            BodyBytes = (uint)BodyBytesOf(batch),
            BodyCrc = batch.WriteChecksums(),
        };
        Invariant.Holds(
            header.End <= CurrentSegment.Length, $"a batch ends at {header.End} of {CurrentSegment.Length} bytes");
        int bytes = BytesToWrite(position.Offset, header.End);
        _file!.Write(
            position.Offset,
            _cipher is null ? batch.Encode(header, bytes) : _cipher.Encrypt(header, batch.Body, bytes));
        _bytesSinceShrinkCheck += header.End - CurrentSegment.End;
        _unsyncedBytes += batch.Bytes;
        CurrentSegment.End = (uint)header.End;
        _end = new WalPosition(CurrentSegment.Sequence, CurrentSegment.End);
    }

    // Returns the length of a batch's write. The first write into a page is padded to the end of that page, because the
    // kernel would otherwise read the page from disk if the page is not cached.
    private int BytesToWrite(long start, long end)
    {
        long lastPage = (end - 1) / _options.PageBytes * _options.PageBytes;
        return (int)((lastPage < start ? end : lastPage + _options.PageBytes) - start);
    }

    // Returns the size of the batch's body, including the encryption overhead. An empty batch still takes one sector,
    // with or without encryption.
    private int BodyBytesOf(WalBatch batch) => batch.Bytes + (_cipher is null ? 0 : IRecordCipher.Overhead);

    private void SyncFiles()
    {
        foreach (IFile file in _unsyncedFiles)
        {
            file.Sync();
            file.Dispose();
        }

        _unsyncedFiles.Clear();
        _file!.Sync();
        _synced = _end;
        (_bytesPerSync, _unsyncedBytes) = (((7 * _bytesPerSync) + _unsyncedBytes) / 8, 0);

        // The header that marks the segments before _firstLiveIndex as obsolete is now durable, so they may be reused.
        if (_firstLiveIndex == 0) { return; }
        foreach (WalSegment freed in _segments[.._firstLiveIndex])
        {
            Invariant.Holds(
                freed.LiveRunCount == 0, $"segment {freed.Sequence} is freed with {freed.LiveRunCount} runs");
            _spares.Add(freed);
        }

        _segments.RemoveRange(0, _firstLiveIndex);
        _firstLiveIndex = 0;
        PublishPaths();
    }

    private void PublishPaths() => _paths = [.. _segments.Select(static segment => segment.Path)];

    private void WriteCleanStop()
    {
        if (_synced != _end) { SyncFiles(); }
        _controlBatch.Clear();
        Append(_controlBatch, BatchFlags.CleanStop);
        SyncFiles();
    }

    private void ThrowIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        if (_failed)
        {
            throw new DiskException(DiskFault.Failed, "write", _directory, "the log has failed before and may not be used any more");
        }
    }
}
