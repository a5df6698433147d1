using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// An immutable, reference-counted file of an engine. It is a table or a value file. Once the current
/// <see cref="TableSet"/> no longer uses the file, the file is obsolete, and the last release queues it for deletion.
/// The file stays open unless the engine is idle (<see cref="StorageEngine.ReleaseIdleResources"/>), in which case the
/// next reader reopens it.
/// </summary>
internal abstract class EngineFile(IFileSystem files, IFile opened) : RefCounted
{
    private IFile? _file = opened;
    private Action<EngineFile>? _onUnreferenced;
    private bool _isClosed;

    // Relative to the engine's directory.
    public abstract string Name { get; }

    public abstract long Length { get; }

    // A sort key that is unique among the engine's files, and grows with the file number.
    public abstract ulong SortKey { get; }

    public string Path { get; } = opened.Path;

    protected IFile File => _file ?? Reopen();

    // Several readers may reopen the file at once.
    protected object ReopenLock { get; } = new();

    // Verifies the file on disk, bypassing the cache. It starts at the opaque position `from` (empty for the
    // beginning), adds the verified size to `bytes`, and stops once that reaches `limit`. Returns the position at which
    // to continue, or null at the end.
    public abstract byte[]? VerifyPart(byte[] from, long limit, ref long bytes);

    // Called for a deleted file, whose blocks would otherwise stay cached until the cache is full.
    public abstract void DropCachedBlocks();

    // The engine calls this when the file leaves the current set of tables.
    public void MarkObsolete(Action<EngineFile> onUnreferenced) => _onUnreferenced = onUnreferenced;

    // Closes the handle until the next read. No read may be in progress or able to begin. Returns true if the handle
    // was open.
    public virtual bool CloseHandle()
    {
        if (_file is null) { return false; }
        _file.Dispose();
        _file = null;
        return true;
    }

    // A deleted file stays readable while it is open, but a restart would not find it. This method throws if the path
    // no longer exists.
    public void ThrowIfMissing()
    {
        if (!files.Exists(Path)) { throw new CorruptFileException(Path, 0, "the file is missing"); }
    }

    // Reopens the file if CloseHandle has closed it.
    public void EnsureOpen() => _ = File;

    // Idempotent, because a failed CleanupJob is repeated.
    public void Close()
    {
        if (_isClosed) { return; }
        _isClosed = true;
        _file?.Dispose();
        ReleaseResources();
    }

    // Releases what the object holds besides the file handle.
    protected virtual void ReleaseResources()
    {
    }

    protected override void Free()
    {
        if (_onUnreferenced is { } queueForDeletion) { queueForDeletion(this); }
        else { Close(); }
    }

    protected bool IsUnreadable(long offset, int bytes) => EngineFiles.IsUnreadable(File, offset, bytes);

    private IFile Reopen()
    {
        using (LockScope.Enter(ReopenLock)) { return _file ??= EngineFiles.OpenExisting(files, Path, OpenMode.Read); }
    }
}
