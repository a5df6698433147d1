using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Members that start with unchanged flags on a restored or wiped data directory.</summary>
[Trait("Category", "Long")]
public sealed class NewDirectoryTests : IDisposable
{
    private static readonly string[] Flags =
        ["--name", "--data-dir", "--initial-cluster", "--initial-cluster-token", "--initial-advertise-peer-urls"];

    private readonly ClusterProcesses _cluster = ClusterProcesses.StartReady(3);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task Members_are_restored_one_by_one_beside_a_member_of_the_old_cluster()
    {
        DirectoryOwner old = OwnerOf(0);
        using var client = new KeyValues(_cluster.Servers[0]);
        await client.PutAsync("k", "saved");
        string snapshot = Save("first.db");
        await client.PutAsync("k", "later");

        Restore(0, snapshot);
        Restore(1, snapshot);
        ClusterId restored = OwnerOf(0).Cluster;
        Assert.NotEqual(old.Cluster, restored);
        Assert.Equal(old.Node, OwnerOf(0).Node);
        _cluster.StartAll();
        Eventually.True(() => _cluster.Servers.Any(
            static server => server.Log.Contains("event=other-cluster", StringComparison.Ordinal)));
        Restore(2, snapshot);
        _cluster.StartAll();
        foreach (ServerProcess server in _cluster.Servers)
        {
            using var other = new KeyValues(server);
            Assert.Equal("saved", await other.GetAsync("k"));
        }

        // A second restore returns to neither of the earlier ids.
        Restore(0, Save("second.db"));
        Assert.DoesNotContain(OwnerOf(0).Cluster, (ClusterId[])[old.Cluster, restored]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wiped_member_that_started_alone_stops_and_is_replaced(bool isRestored)
    {
        using var client = new KeyValues(_cluster.Servers[0]);
        await client.PutAsync("k", "saved");
        if (isRestored)
        {
            string snapshot = Save("first.db");
            for (int i = 0; i < 3; i++) { Restore(i, snapshot); }
            _cluster.StartAll();
        }

        (ServerProcess wiped, ServerProcess[] others) = (_cluster.Servers[2], [.. _cluster.Servers[..2]]);
        string advice = $"quorate member replace {OwnerOf(2).Node.Value:x}";
        foreach (ServerProcess server in others) { server.Kill(); }
        Wipe(2);
        int before = wiped.Log.Length;
        wiped.Start();
        wiped.WaitForLog("event=listening", before);
        ServerProcess.StartAll(others);
        Assert.Equal(3, wiped.WaitForExit());
        Assert.Contains(advice, wiped.Log[before..], StringComparison.Ordinal);

        // A supervisor's restart does not make it serve again.
        (int code, string log) = wiped.StartAndFail();
        Assert.Equal(3, code);
        Assert.Contains(advice, log, StringComparison.Ordinal);
        Assert.DoesNotContain("event=listening", log, StringComparison.Ordinal);

        string[] replace = [.. advice.Split(' ')[1..], "--no-wait", "--endpoints", others[0].Endpoint.OriginalString];
        Eventually.True(() => Tool.Quorate(replace).ExitCode == 0, "the member to be replaced");
        Wipe(2);
        wiped.Start();
        wiped.WaitUntilReady();
        Assert.Equal(OwnerOf(0).Cluster, OwnerOf(2).Cluster);
    }

    private DirectoryOwner OwnerOf(int member) =>
        NodeCore.OwnerOf(new RealFileSystem(_cluster.DataDirectoryOf(member)))!;

    private string Save(string name)
    {
        string path = Path.Combine(_cluster.DataDirectory, name);
        Tool.Quorate("snapshot", "save", path, "--endpoints", _cluster.Servers[0].Endpoint.OriginalString).Succeeded();
        return path;
    }

    private void Wipe(int member)
    {
        if (_cluster.Servers[member].IsRunning) { _cluster.Servers[member].Kill(); }
        Directory.Delete(_cluster.DataDirectoryOf(member), recursive: true);
    }

    private void Restore(int member, string snapshot)
    {
        Wipe(member);
        List<string> started = [.. _cluster.Servers[member].Arguments];
        IEnumerable<string> flags = Flags.SelectMany(flag => started.GetRange(started.IndexOf(flag), 2));
        Tool.Quorate(["restore", snapshot, .. flags]).Succeeded();
    }
}
