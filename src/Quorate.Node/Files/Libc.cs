using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;

namespace Quorate.Node.Files;

// The libc calls that .NET does not expose, or whose errors .NET ignores. On .NET 10.0.12 for Linux, FlushToDisk and
// Flush(true) return normally when fsync fails, because the native shim stores the result of a comparison instead of
// the return value of fsync. The error numbers in this class are the same on Linux and macOS. Platform.Constants has
// the numbers that differ.
internal static partial class Libc
{
    public const int NotPermitted = 1;
    public const int NoEntry = 2;
    public const int Interrupted = 4;
    public const int BadFile = 9;
    public const int AccessDenied = 13;
    public const int Exists = 17;
    public const int CrossDevice = 18;
    public const int NotDirectory = 20;
    public const int InvalidArgument = 22;
    public const int FileTableFull = 23;
    public const int TooManyFiles = 24;
    public const int InappropriateIoctl = 25;
    public const int NoSpace = 28;
    public const int ReadOnly = 30;
    public const int TooManyLinks = 31;

    public const int LockExclusiveNoWait = 2 | 4; // LOCK_EX | LOCK_NB.

    public const int LockSharedNoWait = 1 | 4; // LOCK_SH | LOCK_NB.

    public const int WillNeed = 3; // POSIX_FADV_WILLNEED.

    public const int DoNotNeed = 4; // POSIX_FADV_DONTNEED.

    public const int StartWriting = 2; // SYNC_FILE_RANGE_WRITE.

    public const int KeepSize = 1; // FALLOC_FL_KEEP_SIZE.

    public const int WriteAndSearch = 2 | 1; // W_OK | X_OK.

    private const int ReadWrite = 2; // O_RDWR; O_RDONLY is 0.

    private const int OwnerOnly = 0x180; // 0600.

    // O_DIRECTORY is omitted: its value differs between CPU architectures, and it is not needed to open a directory for
    // reading.
    public static SafeFileHandle OpenDirectory(string path) => Open(path, Platform.Constants.CloseOnExec);

    public static SafeFileHandle OpenToRead(string path) => Open(path, Platform.Constants.CloseOnExec);

    public static SafeFileHandle OpenOrCreate(string path)
    {
        SafeFileHandle file = Open(path, Platform.Constants.CloseOnExec | ReadWrite);
        if (!file.IsInvalid || Marshal.GetLastPInvokeError() != NoEntry) { return file; }
        file.Dispose();

        // Use creat, because open takes the mode as a variadic argument, which .NET cannot pass on Apple silicon.
        file = Create(path, OwnerOnly);
        if (file.IsInvalid) { return file; }
        file.Dispose();
        return Open(path, Platform.Constants.CloseOnExec | ReadWrite);
    }

    /// <summary>Syncs a file or a directory. Returns 0 on success. Otherwise returns -1 and sets errno.</summary>
    public static int Flush(SafeFileHandle file, SyncMode mode)
    {
        if (!Platform.HasFullSync || mode != SyncMode.Durable) { return Sync(file); }
        while (Control(file, Platform.Constants.FullSync) != 0)
        {
            // Fall back to fsync only if the file system does not support F_FULLFSYNC. After an I/O error, fsync could
            // falsely report success.
            int errno = Marshal.GetLastPInvokeError();
            if (errno is InvalidArgument or InappropriateIoctl || errno == Platform.Constants.NotSupported)
            {
                return Sync(file);
            }

            if (errno != Interrupted) { return -1; }
        }

        return 0;
    }

    /// <summary>The number of files that this process may have open; -1 if it is unknown or unlimited.</summary>
    public static unsafe long OpenFilesLimit()
    {
        nuint* limits = stackalloc nuint[4]; // An oversized buffer for struct rlimit. The soft limit comes first.
        bool isKnown = GetLimit(Platform.Constants.OpenFilesLimit, limits) == 0 && limits[0] <= int.MaxValue;
        return isKnown ? (long)limits[0] : -1;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static unsafe partial int GetLimit(int resource, nuint* limits);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "creat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Create(string path, int mode);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    // Imports posix_fadvise rather than posix_fadvise64, which musl does not export to dlsym. On 64-bit systems the two
    // functions are the same.
    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    public static partial int SyncRange(SafeFileHandle file, long offset, long length, int flags);

    [LibraryImport("libc", EntryPoint = "sendfile")]
    public static partial long SendFile(SafeHandle socket, SafeFileHandle file, ref long offset, long count);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    public static partial int Allocate(SafeFileHandle file, int mode, long offset, long length);

    /// <summary>
    /// Configures glibc's malloc to return large blocks to the operating system immediately, and not to create arenas
    /// for new threads. By default, each arena stays at its peak size.
    /// </summary>
    public static unsafe void LimitMallocRetention()
    {
        const int MmapThreshold = -3;
        const int ArenaMax = -8;
        if (!NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "mallopt", out nint address)) { return; }
        var mallopt = (delegate* unmanaged<int, int, int>)address;
        _ = mallopt(MmapThreshold, 128 * 1024);
        _ = mallopt(ArenaMax, 1);
    }

    /// <summary>
    /// Returns malloc's free memory to the operating system, including free pages in the middle of a heap. Only glibc
    /// provides and needs this call.
    /// </summary>
    public static unsafe void TrimHeap()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out nint trim)) { _ = ((delegate* unmanaged<nuint, int>)trim)(0); }
    }

    /// <summary>
    /// The milliseconds since boot, including any time in which the machine or this process was suspended.
    /// </summary>
    public static long MillisecondsSinceBoot() => Platform.IsWindows
        // This counter keeps running while the machine sleeps.
        ? Stopwatch.GetTimestamp() / (Stopwatch.Frequency / 1000)
        : ReadClock(Platform.Constants.BootClock).Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// Returns this thread's CPU time. On Windows it returns elapsed time instead, because the resolution of thread CPU
    /// time is too low there.
    /// </summary>
    public static TimeSpan ThreadCpuTime() =>
        Platform.IsWindows ? Stopwatch.GetElapsedTime(0) : ReadClock(Platform.Constants.ThreadClock);

    // This method must not be inlined. An import without a GC transition is bound as soon as its caller is compiled,
    // and that binding would fail on Windows.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static unsafe TimeSpan ReadClock(int clock)
    {
        TimeSpec time;
        Invariant.Holds(GetTime(clock, &time) == 0, $"the system has no clock of kind {clock}");
        return new((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick));
    }

    // The GC transition can be suppressed because clock_gettime never blocks. Reading the time since boot needs no
    // system call, and takes about 20 ns.
    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [SuppressGCTransition]
    private static unsafe partial int GetTime(int clock, TimeSpec* time);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int DataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Link(string existing, string added);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Rename(string from, string to);

    [LibraryImport("libc", EntryPoint = "unlink", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Unlink(string path);

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    public static partial int Lock(SafeFileHandle file, int operation);

    /// <summary>
    /// Returns the total number of inodes of a file system, and the number that this process may still use. Both are 0
    /// if the number of inodes is unlimited or unknown.
    /// </summary>
    public static unsafe (long Total, long Free) CountInodes(string path)
    {
        long* fields = stackalloc long[32]; // An oversized buffer for the 64-bit struct statvfs.
        if (!Platform.HasLinuxStatCalls || !Environment.Is64BitProcess || StatFileSystem(path, fields) != 0)
        {
            return default;
        }

        (long total, long free) = (fields[5], fields[7]);
        return total > 0 && free >= 0 && free <= total ? (total, free) : default;
    }

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int StatFileSystem(string path, long* fields);

    // The layout of struct timespec on 64-bit systems.
    private struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
