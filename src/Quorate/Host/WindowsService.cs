using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Quorate.Cli;
using Quorate.Node.Files;

namespace Quorate.Host;

/// <summary>
/// A server that the service manager of Windows starts and stops. A failure that a new start may mend ends the process without a word to the manager, which then starts it anew if it
/// is told to; any other end is told, with its exit code, and stays: as with the unit for systemd.
/// </summary>
/// <remarks>Not by .NET's ServiceBase: it tells no exit code of ours, and one that comes while the service starts is lost.</remarks>
[SupportedOSPlatform("windows")]
internal static unsafe partial class WindowsService
{
    private const uint OwnProcess = 0x10; // SERVICE_WIN32_OWN_PROCESS.
    private const uint Stopped = 1;
    private const uint Stopping = 3;
    private const uint Running = 4;
    private const uint TakesStop = 0x1; // SERVICE_ACCEPT_STOP.
    private const uint TakesShutdown = 0x100; // SERVICE_ACCEPT_PRESHUTDOWN, which leaves more time than a plain one.
    private const uint Stop = 1;
    private const uint Interrogate = 4;
    private const uint Shutdown = 0xF;
    private const uint CodeIsOurs = 1066; // ERROR_SERVICE_SPECIFIC_ERROR.
    private const uint Unknown = 120; // ERROR_CALL_NOT_IMPLEMENTED.
    private const uint StandardError = unchecked((uint)-12);
    private const uint LongestStop = 60_000; // In milliseconds, as the unit for systemd has it.

    private static readonly CancellationTokenSource Asked = new();
    private static Func<TextWriter, CancellationToken, Task<int>>? _server;
    private static SafeFileHandle? _log;
    private static nint _manager;
    private static int _exitCode;

    /// <summary>Runs a server as the service that this process was started for.</summary>
    /// <param name="log">File to which all is appended that would go to stderr.</param>
    /// <param name="server">Gets stderr, and is told when to stop; gives the exit code.</param>
    /// <exception cref="CliException">No service manager has started this process.</exception>
    public static int Run(string log, Func<TextWriter, CancellationToken, Task<int>> server)
    {
        _log = WindowsFiles.OpenToAppend(Path.GetFullPath(log));
        _server = server;
        char name = '\0'; // The manager knows it.
        ServiceEntry* services = stackalloc ServiceEntry[2]; // The last one is empty.
        services[0] = new ServiceEntry { Name = &name, Main = &Serve };
        services[1] = default;
        return RunServices(services) != 0 ? _exitCode : throw new CliException(
            ExitCode.Usage,
            "--service-log works only when the Windows service manager starts the server. "
            + "Install the service with deploy/windows/install.ps1, or remove the flag.");
    }

    [UnmanagedCallersOnly]
    private static void Serve(uint count, char** arguments)
    {
        _manager = TakeOrders(*arguments, &Obey, 0);
        _ = SetStandard(StandardError, _log!);
        using var error = new StreamWriter(Console.OpenStandardError()) { AutoFlush = true };
        Tell(Running);
        try
        {
            _exitCode = _server!(error, Asked.Token).GetAwaiter().GetResult();
        }
        catch (CliException e)
        {
            error.WriteLine(e.Message);
            _exitCode = (int)e.Code;
        }

        if ((ExitCode)_exitCode is not (ExitCode.Ok or ExitCode.Usage or ExitCode.Precondition or ExitCode.Integrity)) { Environment.Exit(_exitCode); }
        Tell(Stopped);
    }

    [UnmanagedCallersOnly]
    private static uint Obey(uint order, uint kind, void* data, void* context)
    {
        if (order is not (Stop or Shutdown)) { return order == Interrogate ? 0 : Unknown; }
        Tell(Stopping);
        _ = Asked.CancelAsync();
        return 0;
    }

    private static void Tell(uint state)
    {
        var status = new ServiceStatus
        {
            Kind = OwnProcess,
            State = state,
            Takes = state == Running ? TakesStop | TakesShutdown : 0,
            Error = state == Stopped && _exitCode != 0 ? CodeIsOurs : 0,
            ExitCode = (uint)_exitCode,
            Patience = state == Stopping ? LongestStop : 0,
        };
        _ = SetStatus(_manager, &status);
    }

    [LibraryImport("advapi32", EntryPoint = "StartServiceCtrlDispatcherW")]
    private static partial int RunServices(ServiceEntry* services);

    [LibraryImport("advapi32", EntryPoint = "RegisterServiceCtrlHandlerExW")]
    private static partial nint TakeOrders(void* name, delegate* unmanaged<uint, uint, void*, void*, uint> obey, nint context);

    [LibraryImport("advapi32", EntryPoint = "SetServiceStatus")]
    private static partial int SetStatus(nint manager, ServiceStatus* status);

    [LibraryImport("kernel32", EntryPoint = "SetStdHandle")]
    private static partial int SetStandard(uint which, SafeFileHandle file);

    // SERVICE_TABLE_ENTRYW.
    private struct ServiceEntry
    {
        public char* Name;
        public delegate* unmanaged<uint, char**, void> Main;
    }

    // SERVICE_STATUS.
    private struct ServiceStatus
    {
        public uint Kind;
        public uint State;
        public uint Takes;
        public uint Error;
        public uint ExitCode;
        public uint Step;
        public uint Patience;
    }
}
