using Microsoft.Win32.SafeHandles;

namespace Quorate.Node.Files;

/// <summary>
/// A segment of the write-ahead log. Its sync fails if the file was deleted, moved or replaced, so that no write to it
/// is acknowledged.
/// </summary>
internal sealed class LogFile : RealFile
{
    private readonly string _fullPath;
    private readonly FileName _name;

    public LogFile(string path, string fullPath, SafeFileHandle handle, DiskWaits waits, ReserveFile reserve)
        : base(path, handle, waits, reserve) => (_fullPath, _name) = (fullPath, new(fullPath, handle));

    protected override bool StartsWriteback => false; // Early writeback is useless, because a sync follows at once.

    public override void Sync()
    {
        base.Sync();
        if (_name.IsLost) { throw FileName.Loss(_fullPath); }
    }
}
