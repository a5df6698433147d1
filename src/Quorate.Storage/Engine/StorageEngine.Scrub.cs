namespace Quorate.Storage.Engine;

// The scrub verifies all files a little at a time, to find corruption while other replicas are still intact.
public sealed partial class StorageEngine
{
    private readonly byte[] _scrubStart = []; // The start of a file. A step from here also verifies the metadata.
    private ulong _scrubSortKey; // The EngineFile.SortKey of the current file. Earlier files are done.
    private ulong _scrubEnd;  // Files with this SortKey or higher were created during the pass, and wait for the next.
    private byte[]? _scrubPosition; // The position in the current file, or null outside a pass.
    private bool _isScrubbing;

    /// <summary>Bytes that scrubs have verified since the engine was opened.</summary>
    public long ScrubbedBytes { get; private set; }

    /// <summary>Starts a pass over all files, or restarts the current one.</summary>
    public void BeginScrub()
    {
        _scrubSortKey = 0;
        _scrubEnd = 2 * _nextFile;
        _scrubPosition = _scrubStart;
    }

    /// <summary>Returns the next step of the pass, as an ordinary job. The caller sets the pace.</summary>
    /// <param name="bytes">The bytes to verify. A step may exceed this by one block and the file's metadata.</param>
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

        // A partly verified file may have been deleted.
        if (next.SortKey != _scrubSortKey) { _scrubPosition = _scrubStart; }
        _scrubSortKey = next.SortKey;
        _isScrubbing = true;
        return new ScrubJob(next, _scrubPosition, bytes);
    }

    private void CompleteScrub(ScrubJob job, bool failed)
    {
        _isScrubbing = false;
        ScrubbedBytes += job.Bytes;
        if (_scrubSortKey != job.File.SortKey || _scrubPosition is null) { return; } // Another pass has begun.

        // The caller has seen the error of a failed step, so the pass continues with the next file.
        if (failed || job.ResumePosition is null)
        {
            (_scrubSortKey, _scrubPosition) = (_scrubSortKey + 1, _scrubStart);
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

    // Where the next part begins; null at the end of the file.
    public byte[]? ResumePosition { get; private set; }

    public override void Run()
    {
        if (_from.Length == 0) { File.ThrowIfMissing(); }
        ResumePosition = File.VerifyPart(_from, _maxBytes, ref _bytes);
    }

    internal override void ReleaseInputs() => File.Release();
}
