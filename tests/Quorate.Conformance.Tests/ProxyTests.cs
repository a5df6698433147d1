using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A member behind a proxy that sends all its clients' requests by one HTTP/2 connection.</summary>
[Trait("Category", "Long")]
public sealed class ProxyTests
{
    // Goal: gRPC by etcdctl, the gateway and the pages by curl, in turns and at the same time, all through one connection of the real HAProxy.
    [Fact]
    public void Calls_and_pages_come_by_one_connection_of_haproxy()
    {
        (string haproxy, string etcdctl, string curl) = (Tool.Find("haproxy"), Tool.Find("etcdctl"), Tool.Find("curl"));
        using ClusterProcesses cluster = ClusterProcesses.StartReady(1);
        int backend = cluster.Servers[0].ClientPort;
        int port = ServerProcess.FreePorts(1)[0];
        string settings = Path.GetTempFileName();
        File.WriteAllText(settings, $"""
            global
              nbthread 1
            defaults
              mode http
              timeout connect 5s
              timeout client 60s
              timeout server 60s
              http-reuse always
            frontend clients
              bind 127.0.0.1:{port}
              default_backend members
            backend members
              server a 127.0.0.1:{backend} proto h2

            """);
        try
        {
            using var proxy = new RunningTool(haproxy, "-db", "-f", settings);
            string Curl(string path, params string[] more) =>
                Tool.Run(curl, ["-sS", "-m", "20", "--retry", "20", "--retry-connrefused", "--retry-delay", "1", .. more, $"http://127.0.0.1:{port}{path}"]).Succeeded();
            string Etcdctl(params string[] arguments) => Tool.Run(etcdctl, ["--endpoints", $"127.0.0.1:{port}", .. arguments]).Succeeded();

            Assert.Contains("etcdserver", Curl("/version"), StringComparison.Ordinal);
            using var watch = new RunningTool(etcdctl, "--endpoints", $"127.0.0.1:{port}", "watch", "a");
            Eventually.True(
                () => Curl("/metrics").Contains("\netcd_debugging_mvcc_watcher_total 1\n", StringComparison.Ordinal));
            Assert.Equal("OK\n", Etcdctl("put", "a", "1"));
            Assert.Contains("\"value\":\"MQ==\"", Curl("/v3/kv/range", "-d", "{\"key\":\"YQ==\"}"), StringComparison.Ordinal);
            Assert.Equal("a\n1\n", Etcdctl("get", "a"));
            Assert.Equal(["PUT", "a", "1"], watch.WaitForLines(3)[..3]);
            Assert.Equal(1, ConnectionsTo(backend));
        }
        finally
        {
            File.Delete(settings);
        }
    }

    // proc(5), /proc/net/tcp: local and remote address in hexadecimal, then the state, 01 of which is established.
    private static int ConnectionsTo(int port) => File.ReadLines("/proc/net/tcp").Count(
        line => line.Contains(string.Create(CultureInfo.InvariantCulture, $":{port:X4} 01 "), StringComparison.Ordinal));
}
