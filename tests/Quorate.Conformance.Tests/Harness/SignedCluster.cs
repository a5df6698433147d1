using System.Net;
using System.Net.NetworkInformation;

namespace Quorate.Conformance.Tests;

/// <summary>Three members with a port of one kind each, and one access key, which every request needs.</summary>
public abstract class SignedCluster : IDisposable
{
    public const string KeyId = "conformance";
    public const string Secret = "not-a-real-secret-access-key";

    private readonly string[] _scope;
    private readonly string _directory;

    protected SignedCluster(string kind, string? keyCommand = null, bool isLocked = false)
    {
        _scope = isLocked ? [] : ["--keyspace", kind];
        _directory = Directory.CreateTempSubdirectory($"quorate-{kind}-").FullName;
        Cluster = new(
            Ports.Count, "start", _directory, i => [$"--{kind}-listen", $"127.0.0.1:{Ports[i]}", "--bcrypt-cost", "4"]);
        Cluster.Servers[0].Loops = Cluster.Servers[1].Loops = 3; // The third keeps the default.
        try
        {
            Cluster.StartAll();
            Administer("user add root:password");
            Administer("user grant-role root root");
            Administer(isLocked ? "auth lock" : "auth enable");
            Administer($"{keyCommand ?? kind} key create root --id {KeyId} --user root:password --timeout 60", Secret);
        }
        catch
        {
            Cluster.Dispose();
            throw;
        }
    }

    public IReadOnlyList<int> Ports { get; } = ServerProcess.FreePorts(3);

    public ClusterProcesses Cluster { get; }

    /// <summary>Starts HAProxy, which sends all clients to one member for as long as that answers.</summary>
    internal async Task<RunningTool> StartProxyAsync(int port, ServerProcess first, string? socket = null)
    {
        string settings = Path.Combine(_directory, "haproxy.cfg");
        int preferred = Cluster.Servers.IndexOf(first);
        File.WriteAllLines(
            settings,
            [
                "global", "maxconn 200", "listen members", socket is null ? "" : $"bind unix@{socket}",
                $"bind 127.0.0.1:{port}", "timeout connect 10s",
                "timeout client 5m", "timeout server 5m", "retries 10", "option redispatch 1",
                .. Ports.Select((member, i) =>
                    $"server n{i} 127.0.0.1:{member} check inter 500 fall 1 {(i == preferred ? "" : "backup")}"),
            ]);
        var proxy = new RunningTool(Tool.Find("haproxy"), "-db", "-f", settings);
        try
        {
            await Eventually.TrueAsync(() => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Contains(new IPEndPoint(IPAddress.Loopback, port)));
            return proxy;
        }
        catch
        {
            proxy.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Cluster.Dispose();
        GC.SuppressFinalize(this);
    }

    private void Administer(string command, string? input = null) => Tool.Run(
        ServerProcess.Binary, [.. command.Split(' '), .. _scope, "--endpoints", Cluster.Endpoints], input)
        .Succeeded();
}
