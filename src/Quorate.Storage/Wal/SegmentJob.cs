using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// The slow work of the log, for another thread: it creates the file of the next segment, and deletes surplus ones.
/// It touches no file that the log uses, and the log never waits for it.
/// </summary>
public sealed class SegmentJob
{
    // Each write becomes a folio of Linux, and a later write into it walks all its blocks.
    private const int FillBytes = 16 * 1024;

    private readonly IFileSystem _files;
    private readonly bool _allocates;
    private readonly WalSegment[] _surplus;
    private volatile bool _isDone;

    internal SegmentJob(IFileSystem files, WalSegment? created, bool allocates, WalSegment[] surplus) =>
        (_files, Created, _allocates, _surplus) = (files, created, allocates, surplus);

    internal WalSegment? Created { get; }

    internal bool IsDone => _isDone;

    internal DiskException? Failure { get; private set; }

    /// <summary>Does the work. The next call of the log takes the result, or the disk's refusal.</summary>
    public void Run()
    {
        try
        {
            foreach (WalSegment segment in _surplus) { _files.Delete(segment.Path); }
            if (Created is not null) { Create(_files, Created.Path, Created.Length, _allocates); }
        }
        catch (DiskException refusal)
        {
            Failure = refusal;
        }

        _isDone = true;
    }

    // Makes a file of this length durable.
    internal static void Create(IFileSystem files, string path, long length, bool allocates)
    {
        if (files.Exists(path)) { files.Delete(path); }
        try
        {
            using IFile file = files.Open(path, OpenMode.Create);
            if (!allocates || !file.TryAllocate(length)) { WriteZeros(file, length); }
            file.Sync();
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            // Others need the room too. If there was no room for its name, it is not there.
            if (files.Exists(path)) { files.Delete(path); }
            throw;
        }
    }

    private static void WriteZeros(IFile file, long length)
    {
        byte[] zeros = new byte[(int)Math.Min(length, FillBytes)];
        for (long offset = 0; offset < length; offset += zeros.Length)
        {
            file.Write(offset, zeros.AsSpan(0, (int)Math.Min(zeros.Length, length - offset)));
        }
    }
}
