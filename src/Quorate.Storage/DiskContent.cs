using Quorate.Core;

namespace Quorate.Storage;

/// <summary>
/// Lets recovery read what is really on disk, when the disk is too full to write a fresh copy of a file.
/// </summary>
internal static class DiskContent
{
    /// <summary>
    /// Syncs a file and drops it from the page cache, so that the next read comes from disk. The eviction is only
    /// advice to the operating system. A sync alone proves nothing: after a failed fsync, Linux still returns bytes
    /// that it will never write.
    /// </summary>
    public static void SyncAndEvict(IFileSystem files, string path)
    {
        using IFile file = files.Open(path, OpenMode.ReadWrite);
        file.Sync();
        file.DropPageCache(0, file.Length);
    }
}
