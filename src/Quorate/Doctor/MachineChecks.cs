using System.Globalization;
using System.Runtime.InteropServices;

namespace Quorate.Doctor;

/// <summary>What a server needs of its machine, whatever its settings are.</summary>
internal static partial class MachineChecks
{
    private const int ClockIsNotKept = 5; // TIME_ERROR.

    // A server takes 10,000 connections; tables, log and links come on top.
    private const long EnoughFiles = 16_384;
    private const long LeastFiles = 1024;

    /// <summary>Judges the limit of open files; -1 means unknown.</summary>
    public static Finding Files(long most) => most switch
    {
        < 0 => Finding.Ok("file-limit", "the system does not report its limit"),
        < LeastFiles => Finding.Problem(
            "file-limit", $"at most {most} files may be open",
            "client connections are limited to half of that, and the server must constantly close and reopen table "
            + "files",
            "raise it: LimitNOFILE=65536 in the unit file, or ulimit -n 65536"),
        < EnoughFiles => Finding.Warning(
            "file-limit", $"at most {most} files may be open",
            "client connections are limited to half of that; with a higher limit, a server accepts up to 10,000 per "
            + "port",
            "raise it: LimitNOFILE=65536 in the unit file, or ulimit -n 65536"),
        _ => Finding.Ok("file-limit", $"{most} files may be open"),
    };

    /// <summary>Judges the memory that this process may use, in bytes.</summary>
    public static Finding Memory(long bytes) => bytes < 512L << 20
        ? Finding.Warning(
            "memory", $"{bytes >> 20} MiB are available",
            "memtables, caches and requests in flight need about 300 MiB under load",
            "add memory, or lower --mem-table-bytes")
        : Finding.Ok("memory", $"{bytes >> 20} MiB are available");

    /// <summary>Asks the kernel whether something keeps its clock.</summary>
    public static unsafe Finding Clock()
    {
        // The structure has 208 bytes; with modes = 0 nothing is set.
        byte* state = stackalloc byte[256];
        new Span<byte>(state, 256).Clear();
        int result = Platform.UsesLinuxCalls ? AskClock(state) : -1;
        string now = DateTimeOffset.UtcNow.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        return result switch
        {
            < 0 => Finding.Ok("clock", $"{now} UTC; the kernel does not report whether the clock is synchronized"),
            ClockIsNotKept => Finding.Warning(
                "clock", $"{now} UTC, not synchronized",
                "certificate validation depends on this clock, and timestamps and TTLs on most members' clocks",
                "run an NTP client, such as chrony or systemd-timesyncd"),
            _ => Finding.Ok("clock", $"{now} UTC, synchronized"),
        };
    }

    [LibraryImport("libc", EntryPoint = "adjtimex")]
    private static unsafe partial int AskClock(byte* state);
}
