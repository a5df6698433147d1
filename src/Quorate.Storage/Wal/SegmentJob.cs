using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// A background job of the write-ahead log, which preallocates the next segment file and deletes surplus segment files.
/// The job touches no file that the log is using, and the log never waits for the job.
/// </summary>
public sealed class SegmentJob
{
    // Zeros are written in small chunks. A large write creates a large folio (a group of pages) in Linux's page cache,
    // and the kernel then has to iterate over all blocks of that folio for each later small write into it.
    private const int ZeroChunkBytes = 16 * 1024;

    private readonly IFileSystem _files;
    private readonly bool _useFallocate;
    private readonly WalSegment[] _surplus;
    private volatile bool _isDone;

    internal SegmentJob(IFileSystem files, WalSegment? newSegment, bool useFallocate, WalSegment[] surplus) =>
        (_files, NewSegment, _useFallocate, _surplus) = (files, newSegment, useFallocate, surplus);

    internal WalSegment? NewSegment { get; }

    internal bool IsDone => _isDone;

    internal DiskException? Failure { get; private set; }

    /// <summary>Runs the job. The log collects the new segment or the I/O error later, on its own thread.</summary>
    public void Run()
    {
        try
        {
            foreach (WalSegment segment in _surplus) { _files.Delete(segment.Path); }
            if (NewSegment is not null) { CreateFile(_files, NewSegment.Path, NewSegment.Length, _useFallocate); }
        }
        catch (DiskException error)
        {
            Failure = error;
        }

        _isDone = true;
    }

    // Creates a file of the given length and syncs it. Uses fallocate if that is requested and supported, and otherwise
    // writes zeros.
    internal static void CreateFile(IFileSystem files, string path, long length, bool useFallocate)
    {
        if (files.Exists(path)) { files.Delete(path); }
        try
        {
            using IFile file = files.Open(path, OpenMode.Create);
            if (!useFallocate || !file.TryAllocate(length)) { WriteZeros(file, length); }
            file.Sync();
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            // Free the space for other writers. The file may not exist if even its creation failed.
            if (files.Exists(path)) { files.Delete(path); }
            throw;
        }
    }

    private static void WriteZeros(IFile file, long length)
    {
        byte[] zeros = new byte[(int)Math.Min(length, ZeroChunkBytes)];
        for (long offset = 0; offset < length; offset += zeros.Length)
        {
            file.Write(offset, zeros.AsSpan(0, (int)Math.Min(zeros.Length, length - offset)));
        }
    }
}
