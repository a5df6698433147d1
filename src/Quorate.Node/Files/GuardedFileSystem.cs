using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>
/// A file system that rejects writes while the disk is nearly full. It is used by volumes, which are the shards that
/// store large S3 objects as files. Those files bypass the Raft log and its admission control, and must not consume the
/// space that is reserved for the log.
/// </summary>
/// <param name="files">The data directory.</param>
/// <param name="hasRoomFor">Returns true if there is room for a write of the given size.</param>
/// <param name="hasFreeInode">Returns true if there is an inode for one more file.</param>
internal sealed class GuardedFileSystem(IFileSystem files, Func<long, bool> hasRoomFor, Func<bool>? hasFreeInode = null)
    : ForwardingFileSystem(files)
{
    public override IFile Open(string path, OpenMode mode) => mode switch
    {
        OpenMode.Read => base.Open(path, mode),
        OpenMode.Create when hasFreeInode?.Invoke() == false =>
            throw new DiskException(DiskFault.Full, "open", path, "the disk is full"),
        _ => new GuardedFile(base.Open(path, mode), hasRoomFor),
    };

    private sealed class GuardedFile(IFile file, Func<long, bool> hasRoomFor) : ForwardingFile(file)
    {
        public override void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            if (!hasRoomFor(bytes.Length))
            {
                throw new DiskException(DiskFault.Full, "write", Path, "the disk is full");
            }

            base.Write(offset, bytes);
        }
    }
}
