using Quorate.Core;

namespace Quorate.Storage;

/// <summary>Finds out what a file really holds, for recovery on a disk that has no room to write it again.</summary>
internal static class DiskContent
{
    /// <summary>
    /// Syncs a file and drops it from the operating system's cache, so that whatever is read next is durable. A sync
    /// alone proves nothing: after a failed one, Linux still shows bytes that it will never write.
    /// </summary>
    public static void Reveal(IFileSystem files, string path)
    {
        using IFile file = files.Open(path, OpenMode.ReadWrite);
        file.Sync();
        file.ForgetCached(0, file.Length);
    }
}
