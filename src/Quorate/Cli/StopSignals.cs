using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorate.Cli;

/// <summary>SIGINT and SIGTERM ask for a graceful stop; a second one, at least a second later, ends the process at once.</summary>
internal sealed partial class StopSignals : IDisposable
{
    private const int Terminate = 15;
    private const int Interrupt = 2;

    // Tools like timeout(1) signal the process and then its group: the same wish, twice.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly PosixSignalRegistration[] _registrations;
    private long _firstSignal;
    private volatile int _number;

    /// <summary>Starts to listen.</summary>
    public StopSignals() => _registrations =
        [PosixSignalRegistration.Create(PosixSignal.SIGINT, Take), PosixSignalRegistration.Create(PosixSignal.SIGTERM, Take)];

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Token => _stop.Token;

    /// <summary>
    /// Ends the process by the signal that stopped it, as etcd does after its own graceful stop, so that its parent sees what it sees of
    /// etcd. Without one, on Windows, or as the first process of a container (the kernel shields it), returns. Everything must be closed before.
    /// </summary>
    public void EndAsEtcd()
    {
        if (_number == 0 || Environment.ProcessId == 1 || Platform.IsWindows) { return; }
        SetHandler(_number, 0); // SIG_DFL.
        if (Send(Environment.ProcessId, _number) == 0) { Thread.Sleep(Patience); } // The kernel ends us within.
    }

    /// <summary>Calls both imports with the signal 0, which changes nothing. For <c>doctor</c>.</summary>
    public static bool CanSend() => Send(Environment.ProcessId, 0) == 0 && SetHandler(0, 0) == -1;

    /// <summary>Asks for a stop as a signal would.</summary>
    public void Request()
    {
        try
        {
            _stop.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The process is past the point where it could be stopped.
        }
    }

    /// <summary>Asks for a stop when stdin ends: whoever started this process holds its other end, and has died or wants it gone.</summary>
    /// <param name="take">Gets what is said on it, by lines; null: only its end matters.</param>
    public void RequestWhenInputEnds(Action<string>? take = null) => WatchInput(Request, take);

    /// <summary>Calls an action when stdin ends.</summary>
    public static void WatchInput(Action ended, Action<string>? take = null)
    {
        var reader = new Thread(() =>
        {
            using var stdin = new StreamReader(Console.OpenStandardInput());
            try
            {
                while (stdin.ReadLine() is { } line) { take?.Invoke(line); }
            }
            catch (IOException)
            {
                // As good as its end.
            }

            ended();
        })
        { IsBackground = true, Name = "quorate-stdin" };
        reader.Start();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations) { registration.Dispose(); }
        _stop.Dispose();
    }

    private void Take(PosixSignalContext context)
    {
        long first = Interlocked.CompareExchange(ref _firstSignal, Stopwatch.GetTimestamp(), 0);
        if (first != 0 && Stopwatch.GetElapsedTime(first) > Patience) { return; } // The default action: the process ends.
        context.Cancel = true;
        _number = context.Signal == PosixSignal.SIGINT ? Interrupt : Terminate;
        Request();
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int number, nint handler);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Send(int process, int number);
}
