using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>A server never runs as a member whose identity is in doubt, and legitimate changes keep working.</summary>
[Trait("Category", "Long")]
public sealed class IdentityInDoubtTests : IAsyncDisposable
{
    private readonly HostedServers _servers = new();

    [Fact]
    public async Task Only_the_newest_copy_of_a_data_directory_runs()
    {
        string[] names = ["a", "b", "c"];
        (SettingKey, string) founders = _servers.Founders(names);
        HostedServer[] all = await Task.WhenAll(names.Select(name => _servers.Start(name, founders).ReadyAsync()));
        using RpcClient client = _servers.Client(names);
        var lone = new KeyspaceCreateRequest { Name = "lone", Copies = 1 };
        await client.CallAsync(Rpcs.KeyspaceCreate, lone, Eventually.Deadline);
        KeyspaceListResponse list =
            await client.CallAsync(Rpcs.KeyspaceList, new() { Name = "lone" }, Eventually.Deadline);
        string m = names.Single(name => IdOf(name).Value == list.Keyspaces[0].Members[0]);
        string[] others = [.. names.Except([m])];
        (SettingKey, string) sameName = (SettingKeys.Name, m);
        (SettingKey, string) join = (SettingKeys.Join, _servers.ClientUrl(others[0]));

        await all[Array.IndexOf(names, m)].StopAsync();
        _servers.Copy(m, "clone");
        await _servers.Start("clone", join).RefusedAsync("as a clone would");

        HostedServer original = await _servers.Start(m, founders).ReadyAsync();
        await _servers.Start("clone", join).RefusedAsync("which is running at");
        await _servers.Start("clone", sameName).RefusedAsync("which is running at");
        WaitUntilRecorded(m, others);
        await original.StopAsync();
        await _servers.Start("clone", sameName, join).RefusedAsync("is an outdated copy");

        // A move, after which the directory that was left behind is the outdated one.
        _servers.Copy(m, "moved");
        HostedServer moved = await _servers.Start("moved", sameName).ReadyAsync();
        WaitUntilRecorded("moved", others);
        await moved.StopAsync();
        await _servers.Start(m, founders).RefusedAsync($"at {_servers.PeerUrl("moved")}");

        _servers.Copy("clone", "moved");
        string refusal = await _servers.Start("moved", sameName, founders).RefusedAsync("only replica");
        await _servers.Start("moved", sameName, (SettingKeys.ConfirmIdentity, refusal[^8..]), founders).ReadyAsync();
    }

    [Fact]
    public async Task An_outdated_copy_waits_for_every_member_that_may_hold_its_writes()
    {
        string[] names = ["a", "b", "c"];
        (SettingKey, string) founders = _servers.Founders(names);
        HostedServer[] all = await Task.WhenAll(names.Select(name => _servers.Start(name, founders).ReadyAsync()));
        WaitUntilRecorded("a", ["b", "c"]);
        WaitUntilRecorded("b", ["a"]);
        await all[0].StopAsync();
        _servers.Copy("a", "image");
        HostedServer a = await _servers.Start("a", founders).ReadyAsync();
        await Eventually.TrueAsync(() => RunOf("a").Number > RunOf("image").Number);
        WaitUntilRecorded("a", ["b", "c"]);
        await a.StopAsync();
        await all[1].StopAsync();

        _servers.Copy("image", "a");
        await _servers.Start("a", founders).RefusedAsync("another member is down");
        await _servers.Start("b", founders).ReadyAsync();
        await _servers.Start("a", founders).ReadyAsync();

        MemberRun RunOf(string place) => new RunBook(new RealFileSystem(_servers.DirectoryOf(place)), IdOf("a")).Own;
    }

    [Fact]
    public async Task A_longer_list_of_founders_makes_no_second_cluster()
    {
        (SettingKey, string) three = _servers.Founders("a", "b", "c");
        HostedServer a = await _servers.Start("a", _servers.Founders("a")).ReadyAsync();
        await _servers.Start("b", three).RefusedAsync("is already a member of cluster");

        // While a is down, b and c cannot be told from a first start with one founder missing.
        await a.StopAsync();
        HostedServer[] second =
            await Task.WhenAll(_servers.Start("b", three).ReadyAsync(), _servers.Start("c", three).ReadyAsync());
        a = await _servers.Start("a", three).ReadyAsync();
        Assert.Contains("not members of this cluster (b, c)", a.Log, StringComparison.Ordinal);
        await Task.WhenAll(second.Select(static server => server.RefusedAsync("has founded a second cluster")));
        await a.StopAsync();
        await _servers.Start("b", three).RefusedAsync("has founded a second cluster");
    }

    [Fact]
    public async Task A_first_member_that_lost_its_directory_stops_when_the_others_look_for_it()
    {
        HostedServer a = await _servers.Start("a").ReadyAsync();
        (SettingKey, string) join = (SettingKeys.Join, _servers.ClientUrl("a"));
        await (await _servers.Start("b").ReadyAsync()).StopAsync();
        await _servers.Start("b", join).RefusedAsync("holds the data of cluster");
        Directory.Delete(_servers.DirectoryOf("b"), recursive: true);
        await _servers.Start("b", join).ReadyAsync();

        await a.StopAsync();
        Directory.Delete(_servers.DirectoryOf("a"), recursive: true);
        await _servers.Start("a").RefusedAsync("that cluster has other members");
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private NodeId IdOf(string place) => NodeCore.OwnerOf(new RealFileSystem(_servers.DirectoryOf(place)))!.Node;

    private void WaitUntilRecorded(string place, string[] others)
    {
        NodeId id = IdOf(place);
        Eventually.True(IsRecorded);

        bool IsRecorded() => RunAt(place) is { Number: > 0 } own && own.PeerUrls[0] == _servers.PeerUrl(place)
            && others.All(other => RunAt(other).Token == own.Token);

        MemberRun RunAt(string at) => new RunBook(new RealFileSystem(_servers.DirectoryOf(at)), id).Own;
    }
}
