using System.Diagnostics;
using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>The real redis-server, of the distribution, alone and empty; or the test is skipped.</summary>
internal sealed class RealRedis : IDisposable
{
    private readonly Process _process;

    public RealRedis(params string[] arguments)
        : this(Tool.Find("redis-server"), arguments)
    {
    }

    private RealRedis(string program, string[] arguments)
    {
        Port = ServerProcess.FreePorts(1)[0];
        var start = new ProcessStartInfo(program) { RedirectStandardOutput = true, RedirectStandardError = true };
        string port = Port.ToString(CultureInfo.InvariantCulture);
        bool hasTls = arguments.Contains("--tls-cert-file");
        foreach (string argument in (string[])
            ["--port", hasTls ? "0" : port, .. hasTls ? (string[])["--tls-port", port] : [], "--bind", "127.0.0.1", "--dir", Directory, "--save", "", "--repl-diskless-sync-delay", "0", .. arguments])
        {
            start.ArgumentList.Add(argument);
        }

        using var ready = new ManualResetEventSlim();
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Contains("Ready to accept connections", StringComparison.Ordinal) == true) { ready.Set(); }
        };
        _process.ErrorDataReceived += static (_, _) => { };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        if (ready.Wait(TimeSpan.FromSeconds(30))) { return; }
        _process.Kill();
        throw new TimeoutException("redis-server is not ready after 30 s");
    }

    public int Port { get; }

    /// <summary>Where it stores files.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("quorate-real-redis-").FullName;

    /// <summary>Starts the Redis 8 that tests/redis8/install.sh installs.</summary>
    public static RealRedis StartVersion8(params string[] arguments)
    {
        const string Program = "/usr/local/lib/redis8/bin/redis-server";
        Assert.SkipUnless(File.Exists(Program), "Redis 8 is not installed; tests/redis8/install.sh installs it");
        return new RealRedis(Program, arguments);
    }

    public RedisClient Connect() => new(Port);

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
