namespace Quorate.Storage.Engine;

// Scrubbing verifies all files incrementally, to find corruption while other replicas are still intact.
public sealed partial class StorageEngine
{
    // The position of the start of a file. A step that begins at this position also verifies the file's metadata.
    private readonly byte[] _scrubFileStart = [];

    // The EngineFile.SortKey of the current file. Files with lower sort keys have been verified in this pass.
    private ulong _scrubSortKey;

    // Files with this SortKey or higher were created during the current pass, and are left for the next pass.
    private ulong _scrubEnd;
    private byte[]? _scrubPosition; // The position in the current file, or null outside a pass.
    private bool _isScrubbing;

    /// <summary>Bytes that scrubs have verified since the engine was opened.</summary>
    public long ScrubbedBytes { get; private set; }

    /// <summary>Starts a scrub pass over all files, or restarts the current pass.</summary>
    public void BeginScrub()
    {
        _scrubSortKey = 0;
        _scrubEnd = 2 * _nextFile;
        _scrubPosition = _scrubFileStart;
    }

    /// <summary>
    /// Returns the next step of the scrub pass as an ordinary job. The caller controls the rate of the steps.
    /// </summary>
    /// <param name="bytes">
    /// The number of bytes to verify. A step may exceed this number by one block and the file's metadata.
    /// </param>
    /// <returns>Null if the previous step is still running, or the pass has ended.</returns>
    public EngineJob? NextScrub(long bytes)
    {
        if (_isDisposed || _isScrubbing || _scrubPosition is null) { return null; }
        EngineFile? next = _tables.Levels.SelectMany(static level => level).Concat<EngineFile>(_tables.Values.Files)
            .Where(file => file.SortKey >= _scrubSortKey && file.SortKey < _scrubEnd)
            .MinBy(static file => file.SortKey);
        if (next is null)
        {
            _scrubPosition = null;
            return null;
        }

        // Begin at the start of the file unless it is the partly verified file, which may have been deleted meanwhile.
        if (next.SortKey != _scrubSortKey) { _scrubPosition = _scrubFileStart; }
        _scrubSortKey = next.SortKey;
        _isScrubbing = true;
        return new ScrubJob(next, _scrubPosition, bytes);
    }

    private void CompleteScrub(ScrubJob job, bool failed)
    {
        _isScrubbing = false;
        ScrubbedBytes += job.Bytes;
        if (_scrubSortKey != job.File.SortKey || _scrubPosition is null) { return; } // Another pass has begun.

        // The caller has already received the error of a failed step, so the pass continues with the next file.
        if (failed || job.ResumePosition is null)
        {
            (_scrubSortKey, _scrubPosition) = (_scrubSortKey + 1, _scrubFileStart);
        }
        else { _scrubPosition = job.ResumePosition; }
    }
}

/// <summary>Verifies a part of a file on disk, bypassing the cache.</summary>
internal sealed class ScrubJob : EngineJob
{
    private readonly byte[] _from;
    private readonly long _maxBytes;
    private long _bytes;

    public ScrubJob(EngineFile file, byte[] from, long bytes)
    {
        file.Acquire();
        File = file;
        _from = from;
        _maxBytes = bytes;
    }

    public override string Name => "scrub";

    public EngineFile File { get; }

    // The number of bytes verified.
    public long Bytes => _bytes;

    // The position at which the next step begins; null if this step reached the end of the file.
    public byte[]? ResumePosition { get; private set; }

    public override void Run()
    {
        if (_from.Length == 0) { File.ThrowIfMissing(); }
        ResumePosition = File.VerifyPart(_from, _maxBytes, ref _bytes);
    }

    internal override void ReleaseInputs() => File.Release();
}
