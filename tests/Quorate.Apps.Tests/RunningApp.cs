namespace Quorate.Apps.Tests;

/// <summary>An application of one project, on a cluster that the test starts.</summary>
internal sealed class RunningApp : TestedApp
{
    private readonly ClusterProcesses _cluster;
    private readonly string _program;
    private readonly string[] _arguments;
    private RunningTool _app;

    /// <param name="name">The folder of its project, relative to samples/apps.</param>
    /// <param name="arguments">Beside those that tell it where its cluster is.</param>
    public RunningApp(string name, params IEnumerable<string> arguments)
    {
        int[] ports = ServerProcess.FreePorts(7);
        _cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-app-").FullName,
            i => ["--redis-listen", $"127.0.0.1:{ports[i]}", "--kafka-listen", $"127.0.0.1:{ports[3 + i]}", "--wal-segment-bytes", "1048576"]);
        _cluster.StartAll();
        string redis = Join(ports[..3]);
        string url = $"http://127.0.0.1:{ports[6]}";
        string[] endpoints = [.. _cluster.Servers.Select(static server => server.Endpoint.OriginalString)];
        _program = HostedApp.SampleProgram($"apps/{name}", Path.GetFileName(name));
        _arguments =
        [
            "--urls", url, "--quorate", string.Join(',', endpoints), "--redis", redis, "--kafka", Join(ports[3..6]),
            .. arguments,
        ];
        _app = StartProcess();
        Connect(url, endpoints, redis);

        static string Join(int[] ports) => string.Join(',', ports.Select(static port => $"127.0.0.1:{port}"));
    }

    public override string Log => _app.Output + _app.Error;

    /// <summary>Starts a process of the application. The arguments override those of the first one.</summary>
    public RunningTool StartProcess(params string[] arguments) => new(_program, [.. _arguments, .. arguments]);

    /// <summary>Kills the application, and starts it again.</summary>
    public void Restart()
    {
        _app.Dispose();
        _app = StartProcess();
    }

    public override async Task KillLeaderAsync()
    {
        ServerProcess leader = await _cluster.LeaderOfAsync(Keyspace);
        leader.Kill();
        leader.Start();
    }

    public override void Dispose()
    {
        base.Dispose();
        _app.Dispose();
        _cluster.Dispose();
    }
}
