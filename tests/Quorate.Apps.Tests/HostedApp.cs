using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>A reference application that its Aspire host has started, as it does for a user.</summary>
internal sealed partial class HostedApp : TestedApp, IAsyncDisposable
{
    private readonly RunningTool _host;
    private string _control = "";
    private JsonNode _connections = null!;

    private HostedApp(RunningTool host) => _host = host;

    public override string Log => _host.Output + _host.Error;

    /// <summary>Starts the host in samples/apps/NAME, and waits until all its processes are healthy.</summary>
    public static async Task<HostedApp> StartAsync(string name, params IEnumerable<string> arguments)
    {
        var app = new HostedApp(new RunningTool(
            SampleProgram($"apps/{name}/AppHost", $"{name}.AppHost"),
            ["--Dashboard=false", $"--Quorate:Executable={ServerProcess.Binary}", .. arguments]));
        try
        {
            await Eventually.TrueAsync(
                () => Ready().IsMatch(app.Log) || app._host.Error.Contains("Unhandled", StringComparison.Ordinal),
                "the application to start",
                () => app.Log);
            Match ready = Ready().Match(app.Log);
            Assert.True(ready.Success, app.Log);
            app._control = ready.Groups["control"].Value;
            using var http = new HttpClient();
            app._connections = JsonNode.Parse(await http.GetStringAsync($"{app._control}/api/connections"))!;
            app.Connect(
                ready.Groups["page"].Value, app.ConnectionString("etcd").Split(','), app.ConnectionString("redis"));
            return app;
        }
        catch
        {
            app.Dispose();
            throw;
        }
    }

    /// <summary>Returns the path of a program under samples/, built in the same configuration as the tests.</summary>
    public static string SampleProgram(string folder, string name, [CallerFilePath] string source = "")
    {
        string tests = Path.GetDirectoryName(source)!;
        string output = Path.GetRelativePath(tests, AppContext.BaseDirectory);
        return Path.GetFullPath(Path.Combine(tests, "../../samples", folder, output, name));
    }

    /// <summary>Returns the addresses of all members for etcd, redis, kafka, s3, dynamodb or amqp.</summary>
    public string ConnectionString(string protocol) => (string)_connections[protocol]!;

    public override Task KillLeaderAsync() => DeleteAsync($"cluster/leader?seconds=1&keyspace={Keyspace}");

    /// <summary>Waits until a process runs, and sends it SIGKILL. It starts again after that many seconds.</summary>
    public Task KillAsync(string process, int seconds = 1) => DeleteAsync($"processes/{process}?seconds={seconds}");

    /// <summary>Applies load, and kills the leader and the named processes twice meanwhile.</summary>
    public Task<int> LoadAsync(int steps, Func<int, Task> step, params string[] alsoKill) =>
        LoadAsync(steps, step, () => Task.WhenAll(alsoKill.Select(process => KillAsync(process))));

    public ValueTask DisposeAsync() => new(Task.Run(Dispose));

    public override void Dispose()
    {
        base.Dispose();
        using (_host)
        {
            // An orderly stop waits for the processes and deletes the cluster's data.
            if (_control.Length == 0) { return; }
            _host.Terminate();
            _host.WaitForExit();
        }
    }

    private async Task DeleteAsync(string path) =>
        (await AskAsync(HttpMethod.Delete, $"{_control}/api/{path}")).EnsureSuccessStatusCode();

    [GeneratedRegex(@"^Control API: (?<control>\S+)\nOpen (?<page>\S+)", RegexOptions.Multiline)]
    private static partial Regex Ready();
}
