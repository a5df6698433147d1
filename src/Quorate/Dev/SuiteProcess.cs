using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Quorate.Cli;
using Quorate.Node.Files;

namespace Quorate.Dev;

/// <summary>
/// The command of <c>quorate dev -- COMMAND</c>. It gets this process's signals, so the cluster still serves its
/// teardown. Without a running command, a signal stops the cluster.
/// </summary>
internal sealed partial class SuiteProcess : IDisposable
{
    private const int HangUp = 1, Interrupt = 2, Quit = 3, Terminate = 15;

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<int> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private Process? _process;

    /// <summary>Begins to take signals.</summary>
    public SuiteProcess() => _registrations =
    [
        Take(PosixSignal.SIGHUP, HangUp), Take(PosixSignal.SIGINT, Interrupt), Take(PosixSignal.SIGQUIT, Quit),
        Take(PosixSignal.SIGTERM, Terminate),
    ];

    /// <summary>Completes when all must end, with the exit code that a shell would report.</summary>
    public Task<int> Stopped => _stopped.Task;

    /// <summary>Calls the imports that no other class has, for <c>doctor</c>.</summary>
    public static bool CanForward() => OwnGroup() >= 0 && ForegroundGroup(-1) == -1;

    /// <summary>Ends the command, if there is one, and then the cluster.</summary>
    public void Stop() => _stopped.TrySetResult(128 + Terminate);

    /// <summary>Runs a command to its end, and returns its exit code.</summary>
    /// <exception cref="CliException">It cannot be started.</exception>
    public async Task<int> RunAsync(string[] command, SuiteVariables variables)
    {
        Process process = Start(command, variables);
        Task exit = process.WaitForExitAsync();
        if (await Task.WhenAny(exit, Stopped) != exit)
        {
            if (!Platform.IsWindows) { _ = Kill(process.Id, Terminate); }
            await exit.WaitAsync(Grace).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!exit.IsCompleted) { process.Kill(entireProcessTree: true); }
        }

        await exit;
        return process.ExitCode;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations) { registration.Dispose(); }
        lock (_gate)
        {
            _process?.Dispose();
            _process = null;
        }
    }

    private Process Start(string[] command, SuiteVariables variables)
    {
        try
        {
            var start = new ProcessStartInfo(ProgramPath.Resolve(command[0]), command[1..]);
            variables.ApplyTo(start.Environment);
            lock (_gate) { return _process = Process.Start(start)!; }
        }
        catch (Win32Exception e)
        {
            throw new CliException(ExitCode.Usage, $"'{command[0]}' cannot be started: {e.Message}", e);
        }
    }

    private PosixSignalRegistration Take(PosixSignal signal, int number) =>
        PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;

            // A terminal sends Ctrl-C to the command itself, and test runners skip their teardown after a second one.
            bool hasIt = Platform.IsWindows || (number is Interrupt or Quit && ForegroundGroup(0) == OwnGroup());
            lock (_gate)
            {
                if (_process is not { HasExited: false }) { _stopped.TrySetResult(128 + number); }
                else if (!hasIt) { _ = Kill(_process.Id, number); }
            }
        });

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int OwnGroup();

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroup(int descriptor);
}
