using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.Conformance.Tests.Transactions;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A disk that fills: a small file system in memory, so that it can be mounted and filled in no time.</summary>
[Trait("Category", "Long")]
[ExpectsErrors("fatal", "disk-nearly-full", "out-of-file-descriptors")]
public sealed class FullDiskTests : IDisposable
{
    private const int DiskMegabytes = 64;

    private readonly string _mount = Directory.CreateTempSubdirectory("quorate-disk-").FullName;
    private bool _isMounted;

    private string Filler => Path.Combine(_mount, "filler");

    // Goal: with little room left the node refuses writes in etcd's words while reads go on; with room again it serves writes,
    // and nothing acknowledged is lost. Method: a filler file takes the room, and is deleted.
    [Fact]
    public async Task Writes_are_refused_while_the_disk_is_nearly_full_and_taken_again_after()
    {
        using ClusterProcesses cluster = StartOnSmallDisk();
        ServerProcess server = cluster.Servers[0];
        using var client = new KeyValues(server);
        await client.PutManyAsync("disk/", 1, 50);

        int before = server.Log.Length;
        Fill(leaveBytes: 2 * 1024 * 1024);
        server.WaitForLog("disk-nearly-full", before);
        RpcFailure refusal = await RefusedPutAsync(client);
        Assert.Equal("etcdserver: mvcc: database space exceeded", refusal.Message);
        await client.ExpectManyAsync("disk/", 1, 50);

        before = server.Log.Length;
        File.Delete(Filler);
        server.WaitForLog("disk-has-room", before);
        await client.PutManyAsync("disk/", 51, 100);

        server.Kill();
        server.Start();
        server.WaitUntilReady();
        using var again = new KeyValues(server);
        await again.ExpectManyAsync("disk/", 1, 100);
        Assert.Null(await again.GetAsync("disk/refused"));
    }

    // Goal: a disk that is really full stops the process with a line that says so; with room again a restart has every
    // acknowledged write. Method: the filler takes the last byte and the room of the reserve file, with which the node
    // would survive. A full disk still accepts deletions, and that of a long key needs a new log segment.
    [Fact]
    public async Task A_log_that_cannot_be_written_stops_the_node_and_loses_nothing()
    {
        using ClusterProcesses cluster = StartOnSmallDisk();
        ServerProcess server = cluster.Servers[0];
        using var client = new KeyValues(server);
        await client.PutManyAsync("disk/", 1, 50);

        File.Delete(Path.Combine(cluster.DataDirectoryOf(0), "RESERVE"));
        Fill(leaveBytes: 0);
        await Assert.ThrowsAsync<RpcFailure>(() => client.DeleteAsync(new string('k', 1_000_000)));
        Assert.Equal(1, server.WaitForExit());
        Assert.Contains("event=fatal", server.Log, StringComparison.Ordinal);
        Assert.Contains("No space left on device", server.Log, StringComparison.Ordinal);

        int restarted = server.Log.Length;
        await ExpectNoWritesOnFullDiskAsync(server);

        File.Delete(Filler);
        server.WaitForLog("disk-has-room", restarted);
        using var again = new KeyValues(server);
        await again.ExpectManyAsync("disk/", 1, 50);
        await again.PutManyAsync("disk/", 51, 60);
        await again.ExpectManyAsync("disk/", 1, 60);
    }

    // Goal: one full disk of three costs one member, whichever role it has; with room again it comes back with all that the
    // others acknowledged meanwhile.
    [Fact]
    public async Task Two_members_serve_while_the_disk_of_the_third_is_full()
    {
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-conformance-").FullName, "--wal-segment-bytes", "65536");
        Mount();
        Directory.CreateSymbolicLink(cluster.DataDirectoryOf(2), Directory.CreateDirectory(Path.Combine(_mount, "n2")).FullName);
        cluster.StartAll();
        await cluster.FindLeaderAsync();
        using (var client = new KeyValues(cluster.Servers[0]))
        {
            await client.PutManyAsync("disk/", 1, 30);
            Fill(leaveBytes: 0);

            // Each needs a log segment of its own, so the third cannot take them.
            var value = ByteString.CopyFrom(new byte[1_000_000]);
            for (int i = 1; i <= 8; i++) { await PutAgainAsync(client, $"large/{i}", value); }
            Assert.Equal(1, cluster.Servers[2].WaitForExit());
            Assert.Contains("No space left on device", cluster.Servers[2].Log, StringComparison.Ordinal);
            for (int i = 31; i <= 60; i++)
            {
                string key = KeyValues.Key("disk/", i);
                await PutAgainAsync(client, key, ByteString.CopyFromUtf8(KeyValues.ValueOf(key)));
            }

            await client.ExpectManyAsync("disk/", 1, 60);
        }

        File.Delete(Filler);
        cluster.StartAll();
        using var third = new KeyValues(cluster.Servers[2]);
        await third.ExpectManyAsync("disk/", 1, 60);
    }

    [Fact]
    public async Task Member_commands_do_not_rely_on_a_member_with_a_nearly_full_disk()
    {
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-conformance-").FullName,
            "--wal-segment-bytes", "65536");
        Mount();
        Directory.CreateSymbolicLink(
            cluster.DataDirectoryOf(2), Directory.CreateDirectory(Path.Combine(_mount, "n2")).FullName);
        cluster.StartAll();
        await cluster.FindLeaderAsync();
        Fill(leaveBytes: 2 * 1024 * 1024);
        cluster.Servers[2].WaitForLog("disk-nearly-full", 0);
        await Eventually.TrueAsync(
            () => Tool.Quorate("member", "move-leader", cluster.Servers[2].Name, "--endpoints", cluster.Endpoints)
                .Error.Contains("is nearly full", StringComparison.Ordinal),
            "a refusal");

        string[] healthy = [cluster.Servers[1].Name, "--endpoints", cluster.Endpoints];
        Assert.Contains(
            $"together with {cluster.Servers[2].Name}",
            Tool.Quorate(["member", "maintenance", .. healthy, "--for", "1m"]).Error, StringComparison.Ordinal);
        Assert.Contains(
            "is needed for a quorum", Tool.Quorate(["member", "remove", .. healthy]).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_disk_does_not_hide_the_outcome_of_an_idempotency_key()
    {
        using ClusterProcesses cluster = StartOnSmallDisk();
        var http = new HttpConsumer(cluster.Servers[0].Endpoint, "", "");
        Assert.Equal(200, (await CommitAsync("paid")).Status);
        Fill(leaveBytes: 2 * 1024 * 1024);
        cluster.Servers[0].WaitForLog("disk-nearly-full", 0);

        Assert.Equal("422 already-committed", (await CommitAsync("paid")).Summary);
        Assert.Equal("507 no-space", (await CommitAsync("unpaid")).Summary);
        foreach (string key in (string[])["paid", "unpaid"])
        {
            Answered answer = await http.PostAsync("transactions/outcome", $"{{'idempotencyKey':'{key}','ageMs':0}}");
            Assert.Equal(key == "paid", (bool?)answer.Json["committed"]);
        }

        Task<Answered> CommitAsync(string key) => http.PostAsync(
            "transactions", $"{{'idempotencyKey':'{key}','parts':[{{'keyspace':'default','then':[['put','k',1]]}}]}}");
    }

    // Another program takes every inode of a real file system.
    [Fact]
    public async Task A_disk_without_inodes_is_a_full_disk()
    {
        using ClusterProcesses cluster = StartOnSmallDisk();
        ServerProcess server = cluster.Servers[0];
        using var client = new KeyValues(server);
        await client.PutManyAsync("disk/", 1, 50);
        Tool.Run("mount", ["-o", "remount,nr_inodes=400", _mount]).Succeeded();
        Directory.CreateDirectory(Filler);
        Assert.Throws<IOException>(() =>
        {
            for (int i = 0; i < 400; i++) { File.WriteAllBytes(Path.Combine(Filler, $"{i}"), []); }
        });
        server.WaitForLog("disk-nearly-full", 0);
        Assert.Equal("etcdserver: mvcc: database space exceeded", (await RefusedPutAsync(client)).Message);
        await client.ExpectManyAsync("disk/", 1, 50);

        Directory.Delete(Filler, recursive: true);
        server.WaitForLog("disk-has-room", 0);
        await client.PutManyAsync("disk/", 51, 60);
    }

    // The value needs a new log segment, which cannot be opened under the lowered limit.
    [Fact]
    public async Task The_log_waits_for_a_file_descriptor()
    {
        using ClusterProcesses cluster = StartOnSmallDisk();
        ServerProcess server = cluster.Servers[0];
        using var client = new KeyValues(server);
        var value = ByteString.CopyFrom(new byte[1_000_000]);
        await client.PutAsync("first", value);
        Tool.Run(Tool.Find("prlimit"), ["--pid", $"{server.ProcessId}", "--nofile=3:"]).Succeeded();
        Task put = client.PutAsync("second", value);
        server.WaitForLog("out-of-file-descriptors", 0);
        Tool.Run(Tool.Find("prlimit"), ["--pid", $"{server.ProcessId}", "--nofile=1024:"]).Succeeded();
        await put;
        await client.PutManyAsync("disk/", 1, 10);
    }

    public void Dispose()
    {
        if (_isMounted) { SmallDisk.Unmount(_mount); }
        Directory.Delete(_mount, recursive: true);
    }

    private static async Task<RpcFailure> RefusedPutAsync(KeyValues client) =>
        await Assert.ThrowsAsync<RpcFailure>(() => client.PutAsync("disk/refused", "x"));

    private static async Task ExpectNoWritesOnFullDiskAsync(ServerProcess server)
    {
        server.Start();
        server.WaitUntilReady();
        using var client = new KeyValues(server);
        await client.ExpectManyAsync("disk/", 1, 50);
        RpcFailure refusal = await RefusedPutAsync(client);
        Assert.Equal("etcdserver: mvcc: database space exceeded", refusal.Message);
    }

    // A put may fail while leadership moves away from the full disk, or while the member that has it still leads.
    private static async Task PutAgainAsync(KeyValues client, string key, ByteString value)
    {
        await Eventually.HoldsAsync(() => client.PutAsync(key, value));
    }

    private void Mount()
    {
        Tool.Result mounted = Tool.Run(Tool.Find("mount"), ["-t", "tmpfs", "-o", $"size={DiskMegabytes}m", "tmpfs", _mount]);
        if (mounted.ExitCode != 0) { Assert.Skip($"a file system cannot be mounted here, which needs root: {mounted.Error.Trim()}"); }
        _isMounted = true;
    }

    private ClusterProcesses StartOnSmallDisk()
    {
        Mount();
        var cluster = new ClusterProcesses(1, "start", Path.Combine(_mount, "data"), "--wal-segment-bytes", "65536");
        cluster.StartAll();
        return cluster;
    }

    // Takes all room but this much.
    private void Fill(long leaveBytes)
    {
        using FileStream filler = File.Create(Filler, bufferSize: 1);
        byte[] zeros = new byte[256 * 1024];
        long left = new DriveInfo(_mount).AvailableFreeSpace - leaveBytes;
        try
        {
            for (; left > 0; left -= zeros.Length) { filler.Write(zeros.AsSpan(0, (int)Math.Min(left, zeros.Length))); }
            for (; leaveBytes == 0;) { filler.Write(zeros.AsSpan(0, 4096)); }
        }
        catch (IOException)
        {
            // Full to the last page.
        }
    }
}
