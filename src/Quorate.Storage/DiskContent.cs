using Quorate.Core;

namespace Quorate.Storage;

/// <summary>Determines what a file holds on disk, for recovery on a disk too full to rewrite the file.</summary>
internal static class DiskContent
{
    /// <summary>
    /// Syncs a file and drops it from the page cache, so that whatever is read next is durable. A sync alone proves
    /// nothing: after a failed fsync, Linux still returns bytes that it will never write.
    /// </summary>
    public static void Reveal(IFileSystem files, string path)
    {
        using IFile file = files.Open(path, OpenMode.ReadWrite);
        file.Sync();
        file.ForgetCached(0, file.Length);
    }
}
