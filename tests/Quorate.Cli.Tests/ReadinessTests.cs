using System.Net.Sockets;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>A server that says it is ready serves everything that is configured, at the first try.</summary>
public sealed class ReadinessTests : IAsyncDisposable
{
    private readonly HostedServers _servers = new();

    [Fact]
    public async Task A_ready_server_serves_its_ports_and_does_not_undo_a_deletion()
    {
        (SettingKey, string)[] ports =
        [
            (SettingKeys.KindListens["redis"], $"127.0.0.1:{_servers.Port("redis")}"),
            (SettingKeys.KindListens["kafka"], $"127.0.0.1:{_servers.Port("kafka")}"),
            (SettingKeys.KeyspaceListen, $"later={_servers.ClientUrl("later")}"),
        ];
        HostedServer server = await _servers.Start("a", ports).ReadyAsync();
        Assert.Equal("+OK", await RedisAsync("SET greeting hello"));
        using RpcClient client = _servers.Client("a");
        Assert.Equal(["default", "kafka", "redis"], await KeyspacesAsync(client));
        var create = new KeyspaceCreateRequest { Name = "sharded", Kind = "redis", Groups = 2, Copies = 1 };
        await client.CallAsync(Rpcs.KeyspaceCreate, create, Eventually.Deadline);
        Assert.DoesNotContain("ready-without", server.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("keyspace-waits", server.Log, StringComparison.Ordinal);

        await client.CallAsync(Rpcs.KeyspaceDelete, new() { Name = "kafka" }, Eventually.Deadline);
        await server.StopAsync();
        await _servers.Start("a", ports).ReadyAsync();
        Assert.Equal(["default", "redis", "sharded"], await KeyspacesAsync(client));
    }

    [Fact]
    public async Task Commands_notice_endpoints_of_different_clusters()
    {
        string[] names = ["a", "b"];
        await Task.WhenAll(names.Select(name =>
            _servers.Start(name, (SettingKeys.KindListens["kafka"], $"127.0.0.1:{_servers.Port($"{name} kafka")}"))
                .ReadyAsync()));
        string etcd = string.Join(',', names.Select(_servers.ClientUrl));
        string kafka = string.Join(',', names.Select(name => $"127.0.0.1:{_servers.Port($"{name} kafka")}"));
        (string Command, string Endpoints, ExitCode Code)[] cases =
        [
            ("status", etcd, ExitCode.Unhealthy), ("health", etcd, ExitCode.Unhealthy),
            ("keyspace status", etcd, ExitCode.Precondition), ("kv put a 1", etcd, ExitCode.Precondition),
            ("member list", etcd, ExitCode.Precondition), ("stream list", kafka, ExitCode.Precondition),
        ];
        foreach ((string command, string endpoints, ExitCode code) in cases)
        {
            using var said = new StringWriter { NewLine = "\n" };
            string[] arguments = [.. command.Split(' '), "--endpoints", endpoints, "--timeout", "100"];
            int ended = await CommandLine.RunAsync(arguments, said, said);
            Assert.Contains("different clusters", said.ToString(), StringComparison.Ordinal);
            Assert.Equal((int)code, ended);
        }
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private static async Task<IEnumerable<string>> KeyspacesAsync(RpcClient client) =>
        (await client.CallAsync(Rpcs.KeyspaceList, new(), Eventually.Deadline)).Keyspaces.Select(static k => k.Name);

    private async Task<string?> RedisAsync(string command)
    {
        using var connection = new TcpClient("127.0.0.1", _servers.Port("redis"));
        await connection.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(command + "\r\n"));
        using var reader = new StreamReader(connection.GetStream());
        return await reader.ReadLineAsync();
    }
}
