// Goal: members that come back at other addresses find each other, and the cluster's records say where they are: one of three, then all three at once.
// Method: whole servers in this process, by the settings that an operator gives. Of two members the one with the smaller id calls, so the one that
// moves alone is the one that nobody would find.
using System.Globalization;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Host;

public sealed class MovedMemberTests : IAsyncLifetime
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-moved-").FullName;
    private readonly Server?[] _servers = new Server?[3];
    private readonly int[] _peerPorts = ServerProcess.FreePorts(3);
    private readonly RecordingLog _log = new();

    [Fact]
    [Trait("Category", "Long")]
    public async Task Members_that_have_moved_find_each_other()
    {
        for (int i = 0; i < 3; i++) { _servers[i] = Start(i); }
        Member[] members = await MembersAsync();
        int last = Array.IndexOf(_peerPorts, new Uri(members.MaxBy(static m => m.ID)!.PeerURLs[0]).Port);
        await _servers[last]!.StopAsync();
        _peerPorts[last] = ServerProcess.FreePorts(1)[0];
        _servers[last] = Start(last);
        await MembersAsync();

        foreach (Server? server in _servers) { await server!.StopAsync(); }
        ServerProcess.FreePorts(3).CopyTo(_peerPorts, 0);
        for (int i = 0; i < 3; i++) { _servers[i] = Start(i); }
        Assert.Equal(members.Select(static m => m.ID), (await MembersAsync()).Select(static m => m.ID));
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (Server server in _servers.OfType<Server>()) { await server.StopAsync(); }
        Directory.Delete(_path, recursive: true);
    }

    // As every server lists them, once all are where they were started.
    private async Task<Member[]> MembersAsync()
    {
        string[] expected = [.. _peerPorts.Select(Url).Order(StringComparer.Ordinal)];
        Member[] members = [];
        foreach (Server? server in _servers)
        {
            using var client = new RpcClient([new Uri(Url(server!.ClientPort))]);
            await Eventually.HoldsAsync(async () =>
            {
                members = [.. (await client.CallAsync(Rpcs.MemberList, new MemberListRequest { Linearizable = true }, TimeSpan.FromSeconds(2))).Members];
                Assert.Equal(expected, members.SelectMany(static m => m.PeerURLs).Order(StringComparer.Ordinal));
            });
        }

        return members;
    }

    private Server Start(int i)
    {
        int port = ServerProcess.FreePorts(1)[0];
        (SettingKey Key, string Value)[] flags =
        [
            (SettingKeys.Name, $"n{i}"), (SettingKeys.DataDir, Path.Combine(_path, $"n{i}")), (SettingKeys.ListenClientUrls, Url(port)),
            (SettingKeys.ListenPeerUrls, Url(_peerPorts[i])), (SettingKeys.InitialCluster, string.Join(',', _peerPorts.Select(static (p, n) => $"n{n}={Url(p)}"))),
            (SettingKeys.HeartbeatInterval, "50"), (SettingKeys.ElectionTimeout, "500"),
        ];
        var problems = new List<string>();
        ServerSettings settings = MemberSettings.Build(SettingsDefaults.Start, problems, [flags.Select(static f => new RawSetting(f.Key, f.Value, "--" + f.Key.Flag))]);
        Assert.Empty(problems);
        var stop = new CancellationTokenSource();
        return new Server(port, stop, Task.Run(() => ServerHost.RunAsync(settings, _log, stop.Token)));
    }

    private static string Url(int port) => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");

    private sealed record Server(int ClientPort, CancellationTokenSource Stop, Task<ExitCode> Running)
    {
        public async Task StopAsync()
        {
            await Stop.CancelAsync();
            Assert.Equal(ExitCode.Ok, await Running);
        }
    }
}
