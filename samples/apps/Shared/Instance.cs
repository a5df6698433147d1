using System.Diagnostics;
using System.Runtime.InteropServices;

/// <summary>Another process of this program, for what only several instances show. It ends with this one; if it dies before, it is started again a while later.</summary>
internal sealed partial class Instance : IDisposable
{
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(4);

    private readonly ProcessStartInfo _start;
    private readonly CancellationTokenSource _stop = new();
    private Process _process;
    private DateTime _frozenUntil;

    public Instance(string name, Cluster cluster, params IEnumerable<string> arguments)
    {
        Name = name;
        _start = new ProcessStartInfo(Environment.ProcessPath!, ["--instance", name, "--quorate", string.Join(',', cluster.Endpoints), "--redis", cluster.Redis, .. arguments])
        {
            RedirectStandardInput = true, // Its end tells the other process that we are gone, however we went.
        };
        _process = Process.Start(_start)!;
        _ = KeepAsync();
    }

    public string Name { get; }

    /// <summary><c>runs</c>, <c>frozen</c> or <c>dead</c>.</summary>
    public string State => _process.HasExited ? "dead" : DateTime.UtcNow < _frozenUntil ? "frozen" : "runs";

    /// <summary>In such a process: ends it together with the one that has started it.</summary>
    public static void EndWithParent()
    {
        var watch = new Thread(static () =>
        {
            while (Console.In.Read() >= 0) { }
            Environment.Exit(0);
        });
        watch.IsBackground = true;
        watch.Start();
    }

    /// <summary>As <c>kill -9</c>.</summary>
    public void Kill() => _process.Kill();

    /// <summary>Stops it for some seconds without its notice, as a long collection of garbage would, or a closed laptop.</summary>
    public void Freeze(int seconds)
    {
        if (State != "runs") { return; }
        _frozenUntil = DateTime.UtcNow.AddSeconds(seconds);
        if (OperatingSystem.IsWindows())
        {
            Process frozen = _process;
            _ = NtSuspendProcess(frozen.SafeHandle);
            _ = Task.Delay(seconds * 1000).ContinueWith(_ => NtResumeProcess(frozen.SafeHandle), TaskScheduler.Default);
            return;
        }

        Process.Start("/bin/sh", ["-c", $"kill -STOP {_process.Id}; sleep {seconds}; kill -CONT {_process.Id}"]).Dispose();
    }

    public void Dispose()
    {
        _stop.Cancel();
        if (State == "frozen") { Kill(); } // It would not see the end of its input.
        _process.StandardInput.Close();
        _process.WaitForExit(TimeSpan.FromSeconds(10));
    }

    [LibraryImport("ntdll")]
    private static partial int NtSuspendProcess(SafeHandle process);

    [LibraryImport("ntdll")]
    private static partial int NtResumeProcess(SafeHandle process);

    private async Task KeepAsync()
    {
        while (true)
        {
            await _process.WaitForExitAsync(_stop.Token);
            await Task.Delay(Rest, _stop.Token);
            _process = Process.Start(_start)!;
        }
    }
}
