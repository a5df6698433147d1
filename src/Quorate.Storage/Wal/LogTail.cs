using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// Lets a write-ahead log reopen on a full disk. Recovery normally rewrites the unsynced records into a new segment. If
/// there is no room for a new segment, the log continues in its last segment instead (DESIGN.md, "A full disk").
/// </summary>
internal static class LogTail
{
    private const int ZeroChunkBytes = 16 * 1024;

    /// <summary>Makes the tail of the log durable in place, and erases the torn writes after it.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The log's own directory.</param>
    /// <param name="recovered">The result of recovery, which may have read data from the page cache.</param>
    /// <returns>
    /// A new recovery result for the same log, with no unsynced records to rewrite. Null if there is no log, or if part
    /// of the log existed only in the page cache.
    /// </returns>
    public static LogRecovery? SyncTailInPlace(IFileSystem files, string directory, LogRecovery recovered)
    {
        if (recovered.End == WalPosition.Zero) { return null; }
        foreach (SegmentScan segment in recovered.TailSegments.Where(segment => files.Exists(segment.Path)))
        {
            DiskContent.SyncAndEvict(files, segment.Path);
        }

        LogRecovery durable = LogRecovery.Read(files, directory, isTailDurable: true);
        if (durable.End != recovered.End) { return null; }

        // Delete the segments after the end of the log. Otherwise, new batches could fill the gap before those
        // segments, and the next recovery would accept their stale contents.
        foreach (WalSegment dropped in durable.ObsoleteSegments.FindAll(
            segment => segment.Sequence > durable.End.Sequence))
        {
            files.Delete(dropped.Path);
            durable.ObsoleteSegments.Remove(dropped);
        }

        files.SyncDirectory(directory);
        ZeroTornWrites(files, durable.TailSegments.First());
        return durable;
    }

    private static void ZeroTornWrites(IFileSystem files, SegmentScan last)
    {
        if (last.TornWriteEnd == last.End) { return; }
        using IFile file = files.Open(last.Path, OpenMode.ReadWrite);
        byte[] zeros = new byte[ZeroChunkBytes];
        for (long offset = last.End; offset < last.TornWriteEnd; offset += zeros.Length)
        {
            file.Write(offset, zeros.AsSpan(0, (int)Math.Min(zeros.Length, last.TornWriteEnd - offset)));
        }

        file.Sync();
    }
}
