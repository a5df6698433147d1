namespace Quorate.Storage.Engine;

// The scrub verifies all files a little at a time, to find corruption while other replicas are still intact.
public sealed partial class StorageEngine
{
    private readonly byte[] _scrubStart = []; // The start of a file. A step from here also verifies the metadata.
    private ulong _scrubFile; // The EngineFile.SortKey of the current file. Earlier files are done.
    private ulong _scrubEnd;  // Files with this SortKey or higher were created during the pass, and wait for the next.
    private byte[]? _scrubFrom; // The position in the current file, or null outside a pass.
    private bool _isScrubbing;

    /// <summary>Bytes that scrubs have verified since the engine was opened.</summary>
    public long ScrubbedBytes { get; private set; }

    /// <summary>Starts a pass over all files, or restarts the current one.</summary>
    public void BeginScrub()
    {
        _scrubFile = 0;
        _scrubEnd = 2 * _nextFile;
        _scrubFrom = _scrubStart;
    }

    /// <summary>Returns the next step of the pass, as an ordinary job. The caller sets the pace.</summary>
    /// <param name="bytes">The bytes to verify. A step may exceed this by one block and the file's metadata.</param>
    /// <returns>Null if the previous step is still running, or the pass has ended.</returns>
    public EngineJob? NextScrub(long bytes)
    {
        if (_isDisposed || _isScrubbing || _scrubFrom is null) { return null; }
        EngineFile? next = _tables.Levels.SelectMany(static level => level).Concat<EngineFile>(_tables.Values.Files)
            .Where(file => file.Order >= _scrubFile && file.Order < _scrubEnd)
            .MinBy(static file => file.Order);
        if (next is null)
        {
            _scrubFrom = null;
            return null;
        }

        // A partly verified file may have been deleted.
        if (next.Order != _scrubFile) { _scrubFrom = _scrubStart; }
        _scrubFile = next.Order;
        _isScrubbing = true;
        return new ScrubJob(next, _scrubFrom, bytes);
    }

    private void CompleteScrub(ScrubJob job, bool failed)
    {
        _isScrubbing = false;
        ScrubbedBytes += job.Bytes;
        if (_scrubFile != job.File.Order || _scrubFrom is null) { return; } // Another pass has begun.

        // The caller has seen the error of a failed step, so the pass continues with the next file.
        if (failed || job.Next is null) { (_scrubFile, _scrubFrom) = (_scrubFile + 1, _scrubStart); }
        else { _scrubFrom = job.Next; }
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
    public byte[]? Next { get; private set; }

    public override void Run()
    {
        if (_from.Length == 0) { File.CheckName(); }
        Next = File.Check(_from, _maxBytes, ref _bytes);
    }

    internal override void ReleaseInputs() => File.Release();
}
