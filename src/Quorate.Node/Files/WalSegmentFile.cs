using Microsoft.Win32.SafeHandles;

namespace Quorate.Node.Files;

/// <summary>
/// A segment of the write-ahead log. <see cref="Sync"/> fails if the file was deleted, moved or replaced, so that the
/// node never acknowledges a write to such a file.
/// </summary>
internal sealed class WalSegmentFile : RealFile
{
    private readonly string _fullPath;
    private readonly OpenFileIdentity _identity;

    public WalSegmentFile(
        string path, string fullPath, SafeFileHandle handle, ReadLatencyMonitor latency, ReserveFile reserve)
        : base(path, handle, latency, reserve) => (_fullPath, _identity) = (fullPath, new(fullPath, handle));

    protected override bool StartsWriteback => false; // Early writeback is useless, because a sync follows immediately.

    public override void Sync()
    {
        base.Sync();
        if (_identity.IsDeletedOrMoved) { throw OpenFileIdentity.DeletedOrMovedError(_fullPath); }
    }
}
