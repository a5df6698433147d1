using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>
/// Ballast files that reserve disk space for emergencies. One file reserves bytes, and a few empty files reserve
/// inodes. A write that fails because the disk is full deletes a ballast file and retries. The node can thus still
/// append a deletion to its log, and run the flush and compaction that free the space. Thread-safe.
/// </summary>
/// <param name="root">The data directory.</param>
/// <param name="create">
/// Replaces file creation in tests. It creates a file of the given size, and returns false if the disk is full.
/// </param>
internal sealed class ReserveFile(string root, Func<string, long, bool>? create = null)
{
    public const string FileName = "RESERVE";
    public const string InodeDirectory = "RESERVE-INODES";

    private const long StepBytes = 1024 * 1024;
    private const long MaxBytes = 32 * StepBytes; // Enough for a flush and the compaction of one SST file.
    private const int MaxInodes = 16;

    private readonly string _path = Path.Combine(root, FileName);
    private readonly Func<string, long, bool> _create = create ?? TryCreate;
    private readonly Lock _gate = new();

    // The reserved bytes. A ballast file from before the last restart does not count until it is recreated.
    private long _bytes;
    private int _inodes;
    private bool _wasDiskFull;
    private volatile int _releaseCount;

    /// <summary>A counter that changes whenever the reserve has released space.</summary>
    public int ReleaseCount => _releaseCount;

    /// <summary>Called when the disk begins to reject writes. The callback must not block.</summary>
    public Action? OnDiskFull { get; set; }

    /// <summary>Enlarges the ballast files if there is room. Returns the free space that remains afterwards.</summary>
    /// <param name="space">The disk's current free space.</param>
    /// <param name="reserveBytes">See <see cref="NodeRuntimeOptions.ReserveBytes"/>.</param>
    public DiskSpace Refill(DiskSpace space, long reserveBytes)
    {
        if (reserveBytes == 0 || space.FreeInodes < space.ReservedInodes) { return space; }
        lock (_gate)
        {
            long free = space.FreeBytes + _bytes;
            long reserve = Math.Min(reserveBytes, space.TotalBytes / 10);
            long targetBytes = Math.Min(MaxBytes, reserve / 2) / StepBytes * StepBytes;
            int inodes = (int)Math.Min(MaxInodes, space.ReservedInodes / 2);

            // The free space that the file system reports does not reflect a user's disk quota. After a rejected write,
            // only a trial allocation can show that there is room again.
            if (_wasDiskFull && space.FreeBytes >= reserve)
            {
                _wasDiskFull = !TryGrowTo(2 * targetBytes, 2 * inodes);
                ReleaseAll();
                if (_wasDiskFull) { return space with { FreeBytes = 0 }; }
            }

            _wasDiskFull |= !TryGrowTo(Math.Min(targetBytes, free / 2 / StepBytes * StepBytes), inodes);
            return space with { FreeBytes = free - _bytes };
        }
    }

    /// <summary>
    /// Deletes a ballast file if the error means that the disk is full. Returns true if the caller should retry.
    /// </summary>
    /// <param name="error">The disk's error.</param>
    /// <param name="releaseCountBefore">
    /// The value of <see cref="ReleaseCount"/> before the operation that failed.
    /// </param>
    public bool TryRelease(DiskException error, int? releaseCountBefore = null)
    {
        if (error.Fault != DiskFault.Full) { return false; }
        lock (_gate)
        {
            if (!_wasDiskFull) { OnDiskFull?.Invoke(); }
            _wasDiskFull = true;
            if (releaseCountBefore is { } before && before != _releaseCount) { return true; }
            bool isReleased = (error.Operation != "write" && TryReleaseInode()) || TryReleaseBytes();
            if (isReleased) { _releaseCount++; }
            return isReleased;
        }
    }

    // On Linux, the blocks are allocated beyond the end of the file. The file's length stays 0, so a copy of the data
    // directory does not include the blocks. The method calls fallocate directly, because .NET's own preallocation
    // would ignore an exceeded quota.
    private static bool TryCreate(string path, long bytes)
    {
        try
        {
            File.Delete(path);
            using SafeFileHandle file = File.OpenHandle(
                path, FileMode.CreateNew, FileAccess.Write, preallocationSize: Platform.HasFileAllocation ? 0 : bytes);
            if (!Platform.HasFileAllocation) { RandomAccess.SetLength(file, bytes); }
            while (Platform.HasFileAllocation && bytes > 0 && Libc.Allocate(file, Libc.KeepSize, 0, bytes) != 0)
            {
                int errno = Marshal.GetLastPInvokeError();
                if (errno != Libc.Interrupted) { return DiskExceptions.FaultOf(errno) != DiskFault.Full; }
            }

            return true;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            // Other errors must not make the disk count as full.
            return DiskExceptions.FaultOf(e.HResult) != DiskFault.Full;
        }
    }

    private static bool TryDelete(string path)
    {
        try
        {
            if (!File.Exists(path)) { return false; }
            File.Delete(path);
            return true;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            return false;
        }
    }

    // Grows the reserve to the given numbers of bytes and inodes. Returns false if the disk is too full.
    private bool TryGrowTo(long bytes, int inodes)
    {
        if (bytes > _bytes)
        {
            if (!_create(_path, bytes))
            {
                TryReleaseBytes();
                _releaseCount++;
                return false;
            }

            _bytes = bytes;
        }

        if (_inodes >= inodes || !Directory.Exists(root)) { return true; }
        try { Directory.CreateDirectory(Path.Combine(root, InodeDirectory)); }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            return DiskExceptions.FaultOf(e.HResult) != DiskFault.Full;
        }

        while (_inodes < inodes && _create(InodePath(_inodes), 0)) { _inodes++; }
        return _inodes == inodes;
    }

    private void ReleaseAll()
    {
        TryReleaseBytes();
        for (int number = 0; number < 2 * MaxInodes; number++) { TryDelete(InodePath(number)); }
        _inodes = 0;
        _releaseCount++;
    }

    private bool TryReleaseBytes()
    {
        _bytes = 0;
        return TryDelete(_path);
    }

    private bool TryReleaseInode()
    {
        for (int number = MaxInodes - 1; number >= 0; number--)
        {
            _inodes = Math.Min(_inodes, number);
            if (TryDelete(InodePath(number))) { return true; }
        }

        return false;
    }

    private string InodePath(int number) =>
        Path.Combine(root, InodeDirectory, number.ToString(CultureInfo.InvariantCulture));
}
