using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;

// The client and the Aspire package compile this file too, in a namespace that does not collide with the server's.
#if LINKED_PLATFORM
namespace Quorate.Linked;
#else
namespace Quorate;
#endif

/// <summary>
/// The constants and capabilities that differ between Linux, macOS and Windows. No other product code checks the
/// operating system directly. <c>QUORATE_PORTABLE=1</c> (the portable mode) disables the Linux-specific features, so
/// that tests on Linux exercise the code paths of the other systems.
/// </summary>
internal static class Platform
{
    /// <summary>The environment variable that selects the portable mode.</summary>
    public const string PortableVariable = "QUORATE_PORTABLE";

    /// <summary>True on Windows, which has its own file API and services, and no signals or file modes.</summary>
    [SupportedOSPlatformGuard("windows")]
    public static bool IsWindows => OperatingSystem.IsWindows();

    /// <summary>
    /// True on Linux, the only system on which durability is tested. The portable mode does not affect this property.
    /// </summary>
    public static bool IsLinux => OperatingSystem.IsLinux();

    /// <summary>True if the server supports this operating system.</summary>
    public static bool IsSupported => IsLinux || IsWindows || OperatingSystem.IsMacOS();

    /// <summary>The operating system's name, in the format of Go's <c>runtime.GOOS</c>.</summary>
    public static string Name => IsWindows ? "windows" : OperatingSystem.IsMacOS() ? "darwin" : "linux";

    /// <summary>
    /// The constants of the C library. On Windows this returns the Linux constants, which match no Windows error code.
    /// </summary>
    public static UnixConstants Constants => OperatingSystem.IsMacOS() ? UnixConstants.MacOS : UnixConstants.Linux;

    /// <summary>True if Linux-specific system calls are used.</summary>
    public static bool UsesLinuxCalls => IsLinux && !Mode.IsPortable;

    /// <summary>
    /// True if epoll, eventfd, and Linux's socket flags and options are available. Without them, ASP.NET Core's Kestrel
    /// serves the sockets.
    /// </summary>
    public static bool HasEpoll => UsesLinuxCalls;

    /// <summary>True if Linux's sendfile is available.</summary>
    public static bool HasSendFile => UsesLinuxCalls;

    /// <summary>True if posix_fadvise is available.</summary>
    public static bool HasFileAdvice => UsesLinuxCalls;

    /// <summary>True if fallocate is available.</summary>
    public static bool HasFileAllocation => UsesLinuxCalls;

    /// <summary>True if sync_file_range is available.</summary>
    public static bool HasRangeSync => UsesLinuxCalls;

    /// <summary>True if fdatasync is available.</summary>
    public static bool HasDataSync => UsesLinuxCalls;

    /// <summary>
    /// True if fsync leaves the data in the drive's cache, and F_FULLFSYNC is needed to flush that cache.
    /// </summary>
    public static bool HasFullSync => OperatingSystem.IsMacOS();

    /// <summary>True if statx is available, and struct statvfs has Linux's layout.</summary>
    public static bool HasLinuxStatCalls => UsesLinuxCalls;

    /// <summary>True if /proc/self is available.</summary>
    public static bool HasProcFiles => UsesLinuxCalls;

    /// <summary>True if a port can be reserved by binding a socket to it, while another socket listens on it.</summary>
    public static bool CanReservePorts => UsesLinuxCalls;

    /// <summary>True if all of 127.0.0.0/8 can be bound. macOS has only 127.0.0.1.</summary>
    public static bool HasLoopbackRange => UsesLinuxCalls || IsWindows;

    /// <summary>True if a directory can be renamed while a file below it is open.</summary>
    public static bool RenamesOpenDirectories => !IsWindows && !Mode.IsPortable;

    /// <summary>
    /// True if the system retries a refused connection, so that sockets need <see cref="DisableLoopbackSynRetries"/>.
    /// Also true in the portable mode.
    /// </summary>
    public static bool RetriesRefusedConnections => IsWindows || Mode.IsPortable;

    /// <summary>A directory on an in-memory file system; null if there is no such directory.</summary>
    public static string? MemoryDirectory => UsesLinuxCalls && Directory.Exists("/dev/shm") ? "/dev/shm" : null;

    /// <summary>
    /// Makes a connection to a closed loopback port fail at once. By default, Windows retransmits the SYN for about 2
    /// s, which delays a failover. Connections to other hosts keep their retransmissions.
    /// </summary>
    public static void DisableLoopbackSynRetries(Socket socket, string host)
    {
        const int InitialTimeout = unchecked((int)0x98000011); // SIO_TCP_INITIAL_RTO.
        if (!IsWindows) { return; }
        if (!(IPAddress.TryParse(host, out IPAddress? address) ? IPAddress.IsLoopback(address) : host == "localhost"))
        {
            return;
        }

        try
        {
            // TCP_INITIAL_RTO_PARAMETERS: the default round-trip time, and TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS.
            socket.IOControl(InitialTimeout, [0xFF, 0xFF, 0xFE, 0], null);
        }
        catch (SocketException)
        {
            // This Windows version does not support the option. The connection then only takes longer to fail.
        }
    }

    /// <summary>
    /// Returns a certificate whose private key TLS can use. Windows rejects the ephemeral key that a PEM file yields.
    /// </summary>
    /// <param name="pair">
    /// A certificate with its private key. This certificate is disposed if a different instance is returned.
    /// </param>
    public static X509Certificate2 ForTls(X509Certificate2 pair)
    {
        if (!IsWindows && !Mode.IsPortable) { return pair; }
        using (pair)
        {
            return X509CertificateLoader.LoadPkcs12(pair.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    // The flag is in a separate class, so that the compiler can treat the members of Platform that do not read the flag
    // as constants.
    private static class Mode
    {
        public static readonly bool IsPortable = Environment.GetEnvironmentVariable(PortableVariable) == "1";
    }
}

/// <summary>The constants that differ between Linux and macOS. A test compares them with Go's tables.</summary>
internal sealed class UnixConstants
{
    /// <summary>The constants of Linux, on x64 and Arm.</summary>
    public static readonly UnixConstants Linux = new()
    {
        WouldBlock = 11,
        NotEmpty = 39,
        NotSupported = 95,
        StaleHandle = 116,
        QuotaExceeded = 122,
        CloseOnExec = 0x80000,
        ThreadClock = 3,
        BootClock = 7,
        OpenFilesLimit = 7,
        StopSignal = 19,
        ContinueSignal = 18,
    };

    /// <summary>The constants of macOS.</summary>
    public static readonly UnixConstants MacOS = new()
    {
        WouldBlock = 35,
        NotEmpty = 66,
        NotSupported = 45,
        StaleHandle = 70,
        QuotaExceeded = 69,
        CloseOnExec = 0x1000000,
        ThreadClock = 16,
        BootClock = 6,
        OpenFilesLimit = 8,
        StopSignal = 17,
        ContinueSignal = 19,
        FullSync = 51,
    };

    /// <summary>EAGAIN.</summary>
    public int WouldBlock { get; private init; }

    /// <summary>ENOTEMPTY.</summary>
    public int NotEmpty { get; private init; }

    /// <summary>ENOTSUP.</summary>
    public int NotSupported { get; private init; }

    /// <summary>ESTALE.</summary>
    public int StaleHandle { get; private init; }

    /// <summary>EDQUOT.</summary>
    public int QuotaExceeded { get; private init; }

    /// <summary>O_CLOEXEC.</summary>
    public int CloseOnExec { get; private init; }

    /// <summary>CLOCK_THREAD_CPUTIME_ID.</summary>
    public int ThreadClock { get; private init; }

    /// <summary>
    /// The clock that keeps running while the machine is suspended: CLOCK_BOOTTIME on Linux, and CLOCK_MONOTONIC on
    /// macOS.
    /// </summary>
    public int BootClock { get; private init; }

    /// <summary>RLIMIT_NOFILE.</summary>
    public int OpenFilesLimit { get; private init; }

    /// <summary>SIGSTOP.</summary>
    public int StopSignal { get; private init; }

    /// <summary>SIGCONT.</summary>
    public int ContinueSignal { get; private init; }

    /// <summary>F_FULLFSYNC, which only macOS has.</summary>
    public int FullSync { get; private init; }
}
