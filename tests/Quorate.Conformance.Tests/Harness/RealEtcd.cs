using System.Diagnostics;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The real etcd, of the distribution, alone and empty: to compare answers with.</summary>
internal sealed class RealEtcd : IDisposable
{
    private readonly Process _process;
    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-real-etcd-").FullName;
    private volatile string _lastWords = "";

    public RealEtcd(string program, params string[] extraArguments)
    {
        int[] ports = ServerProcess.FreePorts(2);
        Endpoint = $"127.0.0.1:{ports[0]}";
        string client = $"http://{Endpoint}";
        string peer = $"http://127.0.0.1:{ports[1]}";
        var start = new ProcessStartInfo(program) { RedirectStandardError = true, RedirectStandardOutput = true };
        foreach (string argument in (string[])
            ["--name", "n0", "--data-dir", _directory, "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"n0={peer}", .. extraArguments])
        {
            start.ArgumentList.Add(argument);
        }

        _process = Process.Start(start)!;
        _process.OutputDataReceived += static (_, _) => { };
        _process.ErrorDataReceived += (_, line) => _lastWords = line.Data ?? _lastWords;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Endpoint { get; }

    /// <summary>False once it has ended of itself: there are requests that it does not survive.</summary>
    public bool IsRunning => !_process.HasExited;

    /// <summary>Waits until it answers. If it has ended, nobody waits for it.</summary>
    public void WaitUntilReady(string etcdctl)
    {
        string[] get = ["--endpoints", Endpoint, "--command-timeout=5s", "get", "x"];
        Eventually.True(() => !IsRunning || Tool.Run(etcdctl, get).ExitCode == 0, detail: () => $"{_lastWords}");
        Assert.True(IsRunning, $"etcd does not serve: {_lastWords}");
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
