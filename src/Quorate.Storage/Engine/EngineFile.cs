using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A file of an engine, which never changes. Whoever needs it holds a reference; when no version names it any more, the last one to let go hands it over to be deleted. It is open, but
/// for one that rests (<see cref="StorageEngine.Rest"/>): that is opened again by whoever reads it.
/// </summary>
internal abstract class EngineFile(IFileSystem files, IFile opened) : Shared
{
    private IFile? _file = opened;
    private Action<EngineFile>? _whenUnused;
    private bool _isClosed;

    // In the engine's directory.
    public abstract string Name { get; }

    public abstract long Length { get; }

    // A place of its own among all files of the engine, behind those that are older.
    public abstract ulong Order { get; }

    public string Path { get; } = opened.Path;

    protected IFile File => _file ?? Reopen();

    // Several readers may come at once to a file that rests.
    protected object Gate { get; } = new();

    // Reads what is on the disk, past the cache, and checks it: from a place on, the start if it is empty, and about as many bytes as wanted.
    // Counts bytes that are good, and tells where to go on; null at the end.
    public abstract byte[]? Check(byte[] from, long most, ref long bytes);

    // For a file that is deleted: its blocks would stay in the cache until that is full.
    public abstract void DropCachedBlocks();

    // On the owner's thread: no version will name this file again.
    public void MarkUnused(Action<EngineFile> whenUnused) => _whenUnused = whenUnused;

    // While nobody reads it, and nobody can begin to. True if it was open.
    public virtual bool Rest()
    {
        if (_file is null) { return false; }
        _file.Dispose();
        _file = null;
        return true;
    }

    // A deleted file stays readable while it is open, but the next start would not find it.
    public void CheckName()
    {
        if (!files.Exists(Path)) { throw new CorruptFileException(Path, 0, "the file is missing"); }
    }

    public void Wake() => _ = File;

    // Once more does nothing: a cleaning that failed is done again.
    public void Close()
    {
        if (_isClosed) { return; }
        _isClosed = true;
        _file?.Dispose();
        LetGo();
    }

    // Of what it holds besides the file.
    protected virtual void LetGo()
    {
    }

    protected override void Free()
    {
        if (_whenUnused is { } handOver) { handOver(this); }
        else { Close(); }
    }

    protected bool IsLost(long offset, int bytes) => EngineFiles.IsLost(File, offset, bytes);

    private IFile Reopen()
    {
        using (Exclusive.Enter(Gate)) { return _file ??= EngineFiles.OpenExisting(files, Path, OpenMode.Read); }
    }
}
