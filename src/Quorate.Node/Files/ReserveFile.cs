using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>
/// Holds an emergency reserve in a file, where no other program can take it. The first write that finds
/// the disk full deletes the file and tries again, so the node can still log, flush and purge a deletion. Any thread.
/// </summary>
internal sealed class ReserveFile(string root)
{
    public const string FileName = "RESERVE";

    private const long StepBytes = 1024 * 1024;
    private const long MaxBytes = 32 * StepBytes; // A flush and the purge of one table.

    private readonly string _path = Path.Combine(root, FileName);
    private readonly Lock _gate = new();
    private long _bytes; // The file of an earlier run counts as empty until it is replaced.

    /// <summary>Enlarges the file if there is room. Returns the room that is left beside it.</summary>
    /// <param name="space">The room on the disk now.</param>
    /// <param name="reserveBytes">See <see cref="NodeRuntimeOptions.ReserveBytes"/>.</param>
    public DiskSpace Refill(DiskSpace space, long reserveBytes)
    {
        lock (_gate)
        {
            long free = space.FreeBytes + _bytes;
            long wanted = Math.Min(MaxBytes, Math.Min(reserveBytes, space.TotalBytes / 10) / 2) / StepBytes * StepBytes;
            long bytes = Math.Min(wanted, free / 2 / StepBytes * StepBytes);
            if (bytes > _bytes) { Create(bytes); }
            return space with { FreeBytes = free - _bytes };
        }
    }

    /// <summary>Deletes the file if the disk is full. Returns true if the caller should try again.</summary>
    public bool TryRelease(DiskException refusal)
    {
        if (refusal.Fault != DiskFault.Full) { return false; }
        lock (_gate)
        {
            try
            {
                if (!File.Exists(_path)) { return false; }
                File.Delete(_path);
                _bytes = 0;
                return true;
            }
            catch (Exception e) when (DiskExceptions.IsDiskError(e))
            {
                return false;
            }
        }
    }

    // Linux keeps allocated blocks behind the end of a file, so there its length stays 0 and copies of it are empty.
    private void Create(long bytes)
    {
        _bytes = 0;
        try
        {
            File.Delete(_path);
            using SafeFileHandle file = File.OpenHandle(
                _path, FileMode.CreateNew, FileAccess.Write, preallocationSize: bytes);
            if (OperatingSystem.IsWindows()) { RandomAccess.SetLength(file, bytes); }
            _bytes = bytes;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            // The node works without the file, and tries again at the next look.
        }
    }
}
