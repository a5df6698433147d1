using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Bench;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Dev;
using Quorate.Node.Files;
using Quorate.Node.Sockets;

namespace Quorate.Doctor;

/// <summary>The systems on which a native function is used.</summary>
[Flags]
internal enum Systems
{
    /// <summary>Linux, unless it is in the portable mode.</summary>
    Linux = 1,

    /// <summary>macOS.</summary>
    MacOS = 2,

    /// <summary>Windows.</summary>
    Windows = 4,
}

/// <summary>Native functions, and code that calls them.</summary>
/// <param name="On">Where they are used.</param>
/// <param name="Library">The library that has them.</param>
/// <param name="Names">Their names, separated by spaces.</param>
/// <param name="Try">Gets an empty directory. Returns false or throws if they do not work.</param>
internal sealed record SystemCalls(Systems On, string Library, string Names, Func<string, bool> Try);

/// <summary>Calls the native functions that this system needs, so that a user can check an untested system.</summary>
internal static class SystemCallChecks
{
    private const string Check = "system-calls";
    private const Systems Unix = Systems.Linux | Systems.MacOS;

    /// <summary>Every import of the program. A test fails for one that is missing here.</summary>
    public static readonly IReadOnlyList<SystemCalls> All =
    [
        new(Unix, "libc", "access creat flock fsync link open rename unlink", Files),
        new(Systems.MacOS, "libc", "fcntl", Files),
        new(Systems.Linux, "libc", "fallocate fdatasync posix_fadvise statvfs sync_file_range syscall", Files),
        new(Unix, "libc", "clock_gettime", static _ => Clocks()),
        new(Unix, "libc", "getrlimit", static _ => OpenFiles.Limit() != 0),
        new(Unix, "libc", "kill signal", static _ => StopSignals.CanSend()),
        new(Unix, "libc", "getppid getsid", static _ => ParentProcess.CanWatch()),
        new(Unix, "libc", "getpgrp tcgetpgrp", static _ => SuiteProcess.CanForward()),
        LookUp("ntdll", "NtQueryInformationProcess"),
        new(Unix, "libc", "poll", static _ => Poll()),
        new(Systems.Linux, "libc", "adjtimex", static _ => MachineChecks.Clock().Severity != Severity.Problem),
        new(Systems.Linux, "libc", "epoll_create1 epoll_ctl epoll_wait eventfd ppoll recv send", static _ => Sockets()),
        new(Systems.Linux, "libc", "sendfile", SendFile),
        new(
            Systems.Windows, "kernel32",
            "CreateFileW CreateHardLinkW FlushFileBuffers GetDiskFreeSpaceExW SetFileInformationByHandle", Files),

        // Only a service, or a file system other than NTFS, can call these. They are looked up instead.
        LookUp("kernel32", "MoveFileExW SetStdHandle"),
        LookUp("advapi32", "RegisterServiceCtrlHandlerExW SetServiceStatus StartServiceCtrlDispatcherW"),
    ];

    /// <summary>Tries the calls of this system in a temporary directory.</summary>
    public static Finding Run(IEnumerable<SystemCalls> calls)
    {
        DirectoryInfo directory;
        try
        {
            directory = Directory.CreateTempSubdirectory("quorate-doctor-");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Finding.Warning(
                Check, $"not checked: {e.Message}", "the check needs a temporary directory",
                "set TMPDIR (TMP on Windows) to a directory that this user can write");
        }

        SystemCalls[] used = [.. calls.Where(IsUsedHere)];
        string[] failures =
            [.. used.Select((one, i) => Failure(one, Path.Join(directory.FullName, $"{i}"))).OfType<string>()];
        directory.Delete(recursive: true);
        string system = $"{RuntimeInformation.OSDescription} {RuntimeInformation.ProcessArchitecture}";
        return failures.Length == 0
            ? Finding.Ok(Check, $"{used.Sum(static one => one.Names.Split(' ').Length)} checked on {system}")
            : Finding.Problem(
                Check, $"failed on {system}: {string.Join("; ", failures)}", "the server depends on these calls",
                "report this output, and run the server on Linux or in a container");
    }

    private static bool IsUsedHere(SystemCalls calls) =>
        Platform.IsWindows ? calls.On.HasFlag(Systems.Windows)
        : Platform.UsesLinuxCalls ? calls.On.HasFlag(Systems.Linux)
        : calls.On.HasFlag(Platform.IsLinux ? Unix : Systems.MacOS);

    private static string? Failure(SystemCalls calls, string directory)
    {
        try
        {
            return calls.Try(directory) ? null : $"{calls.Names}: wrong result";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"{calls.Names}: {e.Message}";
        }
    }

    private static SystemCalls LookUp(string library, string names) => new(
        Systems.Windows, library, names,
        _ => names.Split(' ').All(name => NativeLibrary.GetExport(NativeLibrary.Load(library), name) != 0));

    private static bool Clocks() => Libc.MillisecondsSinceBoot() > 0 && Libc.ThreadCpuTime() >= TimeSpan.Zero;

    private static bool Files(string directory)
    {
        var files = new RealFileSystem(directory) { Durability = SyncMode.Durable };
        using DataDirectoryLock held = DataDirectoryLock.Acquire(directory);
        using (IFile file = files.Open("a", OpenMode.Create))
        {
            _ = file.TryAllocate(4096);
            file.Write(0, "probe"u8);
            file.Write(RealFile.WritebackBytes - 1, "."u8);
            file.Sync();
            file.DropPageCache(0, 4096);
        }

        files.HardLink("a", "b");
        files.Rename("b", "c");
        files.Delete("a");
        files.SyncDirectory("");
        string path = Path.Join(directory, "c");
        using SafeFileHandle handle = File.OpenHandle(path);
        return !files.Exists("a") && !new OpenFileIdentity(path, handle).IsDeletedOrMoved
            && files.GetDiskSpace().TotalBytes > 0
            && File.ReadAllBytes(path).AsSpan().StartsWith("probe"u8);
    }

    // The call also accepts a file as its target, so the check needs no connection.
    private static bool SendFile(string directory)
    {
        Directory.CreateDirectory(directory);
        (string from, string to) = (Path.Join(directory, "from"), Path.Join(directory, "to"));
        File.WriteAllBytes(from, "probe"u8);
        using SafeFileHandle source = File.OpenHandle(from);
        using SafeFileHandle target = File.OpenHandle(to, FileMode.CreateNew, FileAccess.Write);
        long offset = 1;
        return Libc.SendFile(target, source, ref offset, count: 3) == 3 && offset == 4;
    }

    // Either result is right, because the reader of the output may have exited.
    private static bool Poll()
    {
        _ = OutputPipe.IsClosed(Console.Out);
        return true;
    }

    // The socket is never connected, so both calls on it must fail.
    private static bool Sockets()
    {
        using SafeFileHandle poll = SocketCalls.NewEpoll();
        using SafeFileHandle signal = SocketCalls.NewEventFd();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        SocketCalls.Register(poll, signal, SocketCalls.Readable, data: 7);
        var found = new (uint Events, long Data)[1];
        _ = BenchClock.WaitReadable(socket, nanoseconds: 0);
        return SocketCalls.WaitForEvents(poll, found) == 1 && found[0].Data == 7
            && SocketCalls.Receive(socket.SafeHandle, new byte[1]) < 0
            && SocketCalls.Send(socket.SafeHandle, [0], moreFollows: false) < 0;
    }
}
