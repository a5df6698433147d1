using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// The node's write-ahead log, with the hard states and entries of all shards. After <see cref="Sync"/> returns,
/// everything written before it survives a power loss. One thread uses it at a time (the sync thread).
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

    private readonly List<WalSegment> _chain;    // The log's segments, oldest first. Batches go to the last one.
    private readonly List<WalSegment> _free;     // Reusable segments. None of them holds a live entry.
    private readonly List<IFile> _unsynced = []; // Files of earlier segments with bytes that no sync has covered yet.
    private readonly WalBatch _own = new();      // For each segment's first batch, and for the clean-stop batch.

    private volatile string[] _paths = [];
    private IFile? _file;
    private WalPosition _end;       // The end of the last written batch. It never decreases.
    private WalPosition _synced;    // Everything before it is durable. Invariant: _synced <= _end.
    private ulong _firstLive;       // The first needed segment, as of the last header. It never decreases.
    private ulong _highestSequence; // No segment has a higher number. It never decreases.
    private long _unsyncedBytes;
    private long _bytesPerSync; // A moving average.
    private bool _failed;
    private bool _closed;

    private WriteAheadLog(IFileSystem files, string directory, WalOptions options, LogRecovery found)
    {
        _files = files;
        _directory = directory;
        _options = options;
        _logId = found.LogId ?? options.LogId;
        _state = found.State;
        _cipher = BatchCipher.For(files);
        _chain = found.Chain;
        _free = found.Blank;
        _end = found.Synced;
        _synced = found.Synced;
        _highestSequence = found.HighestSequence;
        PublishPaths();
    }

    /// <summary>
    /// The paths of the segments in use. A segment leaves the list before it is renamed or deleted. Thread-safe.
    /// </summary>
    public IReadOnlyList<string> SegmentPaths => _paths;

    /// <summary>Bytes on disk, spare segments included.</summary>
    public long DiskBytes => _chain.Sum(segment => segment.Length) + _free.Sum(segment => segment.Length) + (_next?.Length ?? 0);

    /// <summary>The number of segments in use, including the current one.</summary>
    public int Segments => _chain.Count;

    private WalSegment Current => _chain[^1];

    /// <summary>Opens or creates the log and reads what it holds. Begins a new segment if there is room.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">
    /// The log's own directory, which is created if necessary. Unknown files are ignored.
    /// </param>
    /// <param name="options">Sizes. They may differ from those the log was written with.</param>
    /// <param name="recovery">What the log holds.</param>
    /// <exception cref="CorruptFileException">Synced data is damaged. Nothing was changed.</exception>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static WriteAheadLog Open(IFileSystem files, string directory, WalOptions options, out WalRecovery recovery)
    {
        WalRecovery? found = null;
        WriteAheadLog log = Open(files, directory, options, beforeFirstWrite: content => found = content);
        recovery = found!;
        return log;
    }

    /// <summary>Opens the log, and lets the caller validate the recovered state before the log is changed.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The log's own directory.</param>
    /// <param name="options">Sizes.</param>
    /// <param name="beforeFirstWrite">Receives the recovered state. If it throws, nothing is changed.</param>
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

        LogRecovery found = LogRecovery.Read(files, directory);
        beforeFirstWrite(found.Found);
        var log = new WriteAheadLog(files, directory, options, found);
        try
        {
            log.Begin(found);
        }
        catch (DiskException full) when (full.Fault == DiskFault.Full && log._file is null)
        {
            if (LogTail.SyncTailInPlace(files, directory, found) is not { } durable) { throw; }
            log = new WriteAheadLog(files, directory, options, durable)
            {
                _isShortOfSpace = true,
                _isOutOfSpace = true,
            };
            if (RoomIn(log.Current) < 0) { throw; }
            log._free.AddRange(durable.Free);
            log._file = files.Open(log.Current.Path, OpenMode.ReadWrite);
        }
        catch
        {
            log._failed = true;
            log.Dispose();
            throw;
        }

        return log;
    }

    /// <summary>True if the directory, which must exist, has a segment. A log that was ever opened has one.</summary>
    /// <exception cref="DiskException">An I/O operation failed.</exception>
    public static bool Exists(IFileSystem files, string directory) =>
        files.List(directory).Any(name => SegmentReader.TryParseName(name, out _));

    /// <summary>Recovers the contents of a log without changing it. The log must not be open.</summary>
    /// <exception cref="CorruptFileException">A record that was synced does not read back as written.</exception>
    /// <exception cref="DiskException">
    /// An I/O operation failed. The fault is <see cref="DiskFault.NotFound"/> if the directory does not exist.
    /// </exception>
    public static WalRecovery Read(IFileSystem files, string directory) => LogRecovery.Read(files, directory).Found;

    /// <summary>
    /// Appends a batch with one write call, without syncing it, and ignores an empty batch. The caller may then reuse
    /// the batch. A batch larger than a segment gets a segment of its own size.
    /// </summary>
    /// <exception cref="DiskException">The log may not be used any more.</exception>
    /// <exception cref="CorruptFileException">
    /// An old segment with entries to copy is damaged. The log may not be used any more.
    /// </exception>
    public void Write(WalBatch batch)
    {
        FailIfUnusable();
        if (batch.IsEmpty) { return; }
        Invariant.Holds(batch.Bytes <= MaxBatchBytes, $"a batch of {batch.Bytes} bytes");
        try
        {
            bool rotated = RotateFor(batch);
            _state.Apply(batch, Current);
            Append(batch, BatchFlags.None);
            if (rotated && _chain.Count - 1 > _options.MaxSegmentsBehind) { CopyOldest(); }
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>Makes all written batches durable.</summary>
    /// <exception cref="DiskException">Unsynced batches may be lost. The log may not be used any more.</exception>
    public void Sync()
    {
        FailIfUnusable();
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

    /// <summary>Closes the files. A clean stop writes a last batch that marks all earlier ones as synced.</summary>
    /// <remarks>It also syncs the unsynced batches. After a failure, it only closes the files.</remarks>
    public void Dispose()
    {
        if (_closed) { return; }
        _closed = true;
        try
        {
            if (!_failed) { WriteClosing(); }
        }
        catch (DiskException)
        {
            // No acknowledged write is lost, because everything that a Sync covered is durable.
        }
        finally
        {
            foreach (IFile file in _unsynced) { file.Dispose(); }
            _file?.Dispose();
            _cipher?.Dispose();
        }
    }

    // Starts a new segment. It changes nothing that recovery relied on until that segment's first batch is durable.
    private void Begin(LogRecovery found)
    {
        string unfinished = $"{_directory}/{JobFileName}";
        if (_files.Exists(unfinished)) { _files.Delete(unfinished); }
        _files.SyncDirectory(_directory);
        _own.Clear();
        _state.AddCheckpointTo(_own);
        if (!found.Carried.IsEmpty)
        {
            Probes.Carried.Hit();
            _own.Add(new(WalRecordType.Carried, default, LogIndex.Zero, Term.Zero, 0, 0));
            _own.AddAll(found.Carried);
        }

        OpenNext(BatchHeader.Padded(0));
        _state.Replay(found.Carried, Current);
        Append(_own, BatchFlags.Checkpoint);
        SyncFiles();
        _free.AddRange(found.Free);
        if (_chain.Count - 1 > _options.MaxSegmentsBehind)
        {
            CopyOldest();
            SyncFiles();
        }
    }

    private void Append(WalBatch batch, BatchFlags flags)
    {
        while (_chain[_firstInChain].NeededRuns == 0 && _firstInChain < _chain.Count - 1) { _firstInChain++; }
        ulong firstLive = _chain[_firstInChain].Sequence;
        Invariant.Holds(firstLive >= _firstLive, $"segment {firstLive} is needed again, after {_firstLive}");
        _firstLive = firstLive;
        var position = new WalPosition(Current.Sequence, Current.End);
        Invariant.Holds(_synced <= _end && _end <= position, $"a batch at {position}, end {_end}, synced {_synced}");
        var header = new BatchHeader
        {
            Version = _cipher is null ? BatchHeader.CurrentVersion : BatchHeader.EncryptedVersion,
            Flags = flags,
            LogId = _logId,
            Position = position,
            Previous = _end,
            Synced = _synced,
            FirstLive = _firstLive,
            SegmentBytes = (uint)Current.Length,
            BodyBytes = (uint)BodyBytesOf(batch),
            BodyCrc = batch.SealRecords(),
        };
        Invariant.Holds(header.End <= Current.Length, $"a batch ends at {header.End} of {Current.Length} bytes");
        int bytes = BytesToWrite(position.Offset, header.End);
        _file!.Write(
            position.Offset, _cipher is null ? batch.Seal(header, bytes) : _cipher.Encrypt(header, batch.Body, bytes));
        _periodBytes += header.End - Current.End;
        _unsyncedBytes += batch.Bytes;
        Current.End = (uint)header.End;
        _end = new WalPosition(Current.Sequence, Current.End);
    }

    // The first write into a page is padded to the end of that page. The kernel would otherwise read the page from the
    // disk if it is not cached.
    private int BytesToWrite(long start, long end)
    {
        long lastPage = (end - 1) / _options.PageBytes * _options.PageBytes;
        return (int)((lastPage < start ? end : lastPage + _options.PageBytes) - start);
    }

    // An empty batch takes one sector with or without encryption.
    private int BodyBytesOf(WalBatch batch) => batch.Bytes + (_cipher is null ? 0 : IRecordCipher.Overhead);

    private void SyncFiles()
    {
        foreach (IFile file in _unsynced)
        {
            file.Sync();
            file.Dispose();
        }

        _unsynced.Clear();
        _file!.Sync();
        _synced = _end;
        (_bytesPerSync, _unsyncedBytes) = (((7 * _bytesPerSync) + _unsyncedBytes) / 8, 0);

        // The header that marks the segments before _firstLiveIndex as obsolete is now durable, so they may be reused.
        if (_firstInChain == 0) { return; }
        foreach (WalSegment freed in _chain[.._firstInChain])
        {
            Invariant.Holds(freed.NeededRuns == 0, $"segment {freed.Sequence} is freed with {freed.NeededRuns} runs");
            _free.Add(freed);
        }

        _chain.RemoveRange(0, _firstInChain);
        _firstInChain = 0;
        PublishPaths();
    }

    private void PublishPaths() => _paths = [.. _chain.Select(static segment => segment.Path)];

    private void WriteClosing()
    {
        if (_synced != _end) { SyncFiles(); }
        _own.Clear();
        Append(_own, BatchFlags.CleanStop);
        SyncFiles();
    }

    private void FailIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        if (_failed)
        {
            throw new DiskException(DiskFault.Failed, "write", _directory, "the log has failed before and may not be used any more");
        }
    }
}
