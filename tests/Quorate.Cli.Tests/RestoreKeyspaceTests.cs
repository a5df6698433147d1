using System.Security.Cryptography;
using System.Text;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Cli.Tests;

// Goal: a keyspace of whatever kind comes back from its snapshot, under any name, beside others.
public sealed class RestoreKeyspaceTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-restore-").FullName;

    // Method: snapshots as the door sends them go through the verb, and what it has made is opened by the node itself.
    [Fact]
    public async Task Keyspaces_of_any_kind_come_back_side_by_side()
    {
        var cache = new FakeNode(TinyMachine.Kind);
        await cache.ProposeAsync(FakeNode.Shard, "key=1"u8.ToArray(), TestContext.Current.CancellationToken);
        await cache.ProposeAsync(FakeNode.Shard, Bytes(new KvCommand.Alarm(true, 7, KvAlarmType.NoSpace)), TestContext.Current.CancellationToken);
        await cache.ProposeAsync(FakeNode.Shard, Bytes(new KvCommand.RoleAdd("reader")), TestContext.Current.CancellationToken);
        var store = new FakeNode();
        await store.ProposeAsync(FakeNode.Shard, Bytes(new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray())), TestContext.Current.CancellationToken);
        string dump = await SaveAsync(cache, "cache.db");
        string team = await SaveAsync(store, "team.db");
        Assert.Equal((TinyMachine.Kind.Id, 3L), (DumpFile.Verify(dump).Header.Machine, DumpFile.Verify(dump).Header.Revision));
        Assert.True(DumpFile.Verify(team).Header.IsPlain);

        string data = Path.Combine(_path, "data");
        (int code, string output, string error) = await RunAsync("restore", "--keyspace-from", $"team={team}", "--keyspace-from", $"cache={dump}", "--data-dir", data);
        Assert.Equal((0, RestoreAccess.Warning), (code, error.TrimEnd()));
        Assert.Contains("Restored 3 records as of entry 3 as the tiny keyspace cache.", output, StringComparison.Ordinal);
        Assert.Contains("Restored 1 versions as of revision 2 as the etcd keyspace team.", output, StringComparison.Ordinal);

        using NodeCore node = Open(data);
        Assert.Equal(["cache", "team"], node.Keyspaces.All.Select(static keyspace => keyspace.Name));
        using IReadView restored = node.OpenLocalView(node.Keyspaces.Find("cache")!.Shard)!;
        Assert.True(restored.TryGet("key"u8, out ReadOnlySpan<byte> value) && value.SequenceEqual("1"u8));
        Assert.NotNull(AuthQueries.Role(restored, "reader"));
        Assert.Empty(KvQueries.Alarms(restored));
        using IReadView other = node.OpenLocalView(node.Keyspaces.Find("team")!.Shard)!;
        Assert.Equal(2, KvQueries.CurrentRevision(other));
        using IReadView first = node.OpenLocalView(ShardId.First)!;
        Assert.Equal(1, KvQueries.CurrentRevision(first));
    }

    // Goal: all groups of a keyspace are in its backup, and come back with their keys, slots and clocks. One that lacks a group, or has another one in its place, is not taken.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_keyspace_with_several_groups_comes_back_with_all_of_them()
    {
        var spread = new SpreadNode(4);
        var client = new RespClient(new RedisKeyspace(spread, new ShardListeners(), "cache", RedisKind.Machine.Id));
        Assert.Equal("+OK", await client.Do("MSET a 1 b 2 d 4")); // Each in a group of its own: c's stays empty.
        string dump = await SaveAsync(spread, new(2), "cache.db");
        DumpSummary found = DumpFile.Verify(dump);
        Assert.Equal([(0, 4095), (4096, 8191), (8192, 12287), (12288, 16383)], found.Groups.Select(static group => (group.Group.Slots.First, group.Group.Slots.Last)));

        Directory.CreateDirectory(Path.Combine(_path, "backups"));
        BackupDirectory directory = BackupDirectory.Read(Path.Combine(_path, "backups"));
        File.Copy(dump, Path.Combine(directory.Files.Root, "000001.dump"));
        directory.Add("000001.dump", found.Header, DateTime.UtcNow);
        Assert.Equal(found.Header, BackupDirectory.Read(directory.Files.Root).Entries.Single().Header);

        string data = Path.Combine(_path, "data");
        (int code, string output, string error) = await RunAsync("restore", "--keyspace-from", $"cache={directory.Files.Root}", "--keyspace-from", $"other={dump}", "--data-dir", data);
        Assert.Equal((0, ""), (code, error));
        Assert.Contains(
            $"Restored {found.Records} records in 4 shards as the redis keyspace cache.", output,
            StringComparison.Ordinal);
        using NodeCore node = Open(data);
        Assert.Equal([2UL, 3, 4, 5, 6, 7, 8, 9], node.Keyspaces.Shards.Select(static shard => shard.Value));
        foreach (Keyspace keyspace in node.Keyspaces.All)
        {
            foreach ((string key, string value) in new[] { ("a", "$1 1"), ("b", "$1 2"), ("c", "$-1"), ("d", "$1 4") })
            {
                using IReadView view = node.OpenLocalView(keyspace.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(key))))!;
                var reply = new ByteWriter();
                new StructureReader(view, clock: 0, unixTime: 0, seed: 0).Run(0, RespClient.Words($"GET {key}"), new ReplyWriter(reply));
                Assert.Equal((key, value), (key, Encoding.Latin1.GetString(reply.Written).Replace("\r\n", " ", StringComparison.Ordinal).Trim()));
            }
        }

        // Each group begins with a header, of format 3, at the beginning of a block.
        byte[] all = (await File.ReadAllBytesAsync(dump, TestContext.Current.CancellationToken))[..^SHA256.HashSizeInBytes];
        int[] begins = [.. Enumerable.Range(0, all.Length / 512).Select(static block => block * 512).Where(at => all[at + 8] == 1 && all[at + 9] == 3)];
        Assert.Equal(4, begins.Length);
        (byte[] Dump, string Words)[] damaged =
        [
            (all[..begins[3]], "it is cut off"),
            ([.. all[..begins[1]], .. all[begins[2]..begins[3]], .. all[begins[1]..begins[2]], .. all[begins[3]..]],
                "the next part is not shard 1"),
            (all[begins[1]..], "it does not begin with the keyspace's first shard"),
        ];
        foreach ((byte[] bytes, string words) in damaged)
        {
            string path = Path.Combine(_path, "damaged.db");
            await File.WriteAllBytesAsync(path, [.. bytes, .. SHA256.HashData(bytes)], TestContext.Current.CancellationToken);
            await DemandAsync(ExitCode.Integrity, words, "restore", "--keyspace-from", $"cache={path}", "--data-dir", Path.Combine(_path, "none"));
            Assert.False(Directory.Exists(Path.Combine(_path, "none")));
        }
    }

    // Goal: what ends by a deadline ends neither at once nor much later because its cluster is another one.
    [Fact]
    public async Task The_clock_that_deadlines_are_told_by_goes_on()
    {
        var cache = new FakeNode(TinyMachine.Kind);
        await cache.ProposeAsync(FakeNode.Shard, "key=1"u8.ToArray(), TestContext.Current.CancellationToken);
        var dump = new ByteWriter();
        using (IReadView view = (await cache.ReadAsync(FakeNode.Shard, ReadLevel.Local, TestContext.Current.CancellationToken)).View!)
        {
            var header = new DumpHeader(0xC1, 0, 0, 0, "test") { Machine = TinyMachine.Kind.Id, Shard = new(2), Clock = 5_000 };
            TinyMachine.Kind.Dumps.Describe(view, ref header);
            using var writer = new DumpWriter(view, header, TestKinds.Catalog.Find(header.Machine)!);
            while (writer.MoveNext(dump)) { }
        }

        string path = Path.Combine(_path, "cache.db");
        await File.WriteAllBytesAsync(path, [.. dump.Written, .. SHA256.HashData(dump.Written)], TestContext.Current.CancellationToken);
        string data = Path.Combine(_path, "data");
        Assert.Equal(0, (await RunAsync("restore", "--keyspace-from", $"cache={path}", "--data-dir", data)).Code);
        using NodeCore node = Open(data);
        using IReadView restored = node.OpenLocalView(new(2))!;
        Assert.Equal(5_000, ShardClock.Read(restored));
    }

    // Goal: whoever was let in, or shut out, after the last write is so after a restore too.
    [Fact]
    public async Task Users_come_from_the_newest_backup_though_no_key_has_changed()
    {
        var store = new FakeNode();
        await store.ProposeAsync(FakeNode.Shard, Bytes(new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray())), TestContext.Current.CancellationToken);
        BackupDirectory directory = BackupDirectory.Read(Path.Combine(_path, "backups"));
        await BackUpAsync("000001.dump", since: 0);
        await store.ProposeAsync(FakeNode.Shard, Bytes(new KvCommand.RoleAdd("reader")), TestContext.Current.CancellationToken);
        await BackUpAsync("000002.dump", since: 2);

        string data = Path.Combine(_path, "data");
        (int code, _, string error) = await RunAsync("restore", directory.Files.Root, "--data-dir", data);
        Assert.Equal((0, RestoreAccess.Warning), (code, error.TrimEnd()));
        using NodeCore node = Open(data);
        using IReadView restored = node.OpenLocalView(ShardId.First)!;
        Assert.Equal(2, KvQueries.CurrentRevision(restored));
        Assert.NotNull(AuthQueries.Role(restored, "reader"));

        async Task BackUpAsync(string name, long since)
        {
            string path = await SaveAsync(store, Path.Combine("backups", name), since);
            directory.Add(name, DumpFile.Verify(path).Header, DateTime.UnixEpoch);
        }
    }

    [Fact]
    public async Task What_does_not_fit_is_refused_before_anything_is_made()
    {
        string dump = await SaveAsync(new FakeNode(TinyMachine.Kind), "cache.db");
        string data = Path.Combine(_path, "data");
        await DemandAsync(
            ExitCode.Precondition, "has a tiny keyspace, but default is an etcd keyspace; give --keyspace-from NAME=",
            "restore", dump, "--data-dir", data);
        await DemandAsync(ExitCode.Usage, "nothing to restore", "restore", "--data-dir", data);
        foreach (string bad in new[] { "cache", "cache=", "=x", "Cache=x", "default=x" })
        {
            await DemandAsync(ExitCode.Usage, $"--keyspace-from is '{bad}'", "restore", "--keyspace-from", bad, "--data-dir", data);
        }

        await DemandAsync(ExitCode.Usage, "names a twice", "restore", "--keyspace-from", "a=x", "--keyspace-from", "a=y", "--data-dir", data);
        await DemandAsync(ExitCode.Precondition, "there is no file", "restore", "--keyspace-from", "a=" + Path.Combine(_path, "none"), "--data-dir", data);
        Assert.False(Directory.Exists(data));
    }

    // Goal: the changes of one keyspace are never taken for those of another.
    [Fact]
    public void Backups_of_two_keyspaces_do_not_continue_each_other()
    {
        var team = new DumpHeader(0xC1, 0, 8, 3, "p") { Shard = new(2) };
        var cache = new DumpHeader(0xC1, 0, 9, 9, "p") { Machine = 3, Shard = new(4), Clock = 77 };
        var entries = new[] { team, cache }.Select(static (header, i) => new BackupEntry($"00000{i + 1}.dump", header, 544, "0aba", DateTime.UnixEpoch)).ToArray();
        Assert.Equal(entries, BackupDirectory.Parse(BackupDirectory.Write(entries), "x"));
        string file = Path.Combine(_path, "000001.dump");
        File.WriteAllText(file, "");
        BackupDirectory directory = BackupDirectory.Read(_path);
        directory.Add("000001.dump", team, DateTime.UnixEpoch);
        Assert.True(directory.Continues(new(0xC1, 8, 10, 3, "p") { Shard = new(2) }));
        Assert.False(directory.Continues(new(0xC1, 8, 10, 3, "p") { Shard = new(3) }));
        Assert.False(directory.Continues(new(0xC1, 8, 10, 3, "p")));
    }

    public void Dispose() => Directory.Delete(_path, recursive: true);

    private static NodeCore Open(string data)
    {
        var files = new RealFileSystem(data);
        DirectoryOwner owner = NodeCore.OwnerOf(files)!;
        var config = new NodeConfig { Cluster = owner.Cluster, Node = owner.Node, Bootstrap = [], Machines = static (shard, id) => TestKinds.Catalog.Create(id, shard) };
        NodeCore node = NodeCore.Open(
            files, config, _ => new NoSurroundings(), 5, new Prng(1), out WriteAheadLog log);
        log.Dispose();
        return node;
    }

    private static async Task<(int Code, string Output, string Error)> RunAsync(params string[] args)
    {
        var output = new StringWriter();
        var error = new StringWriter();
        int code = await CommandLine.RunAsync(args, output, error, TestKinds.Catalog);
        return (code, output.ToString(), error.ToString());
    }

    private static byte[] Bytes(KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        return bytes.ToArray();
    }

    private static async Task DemandAsync(ExitCode expected, string words, params string[] args)
    {
        (int code, _, string error) = await RunAsync(args);
        Assert.Equal(expected, (ExitCode)code);
        Assert.Contains(words, error, StringComparison.Ordinal);
    }

    private Task<string> SaveAsync(FakeNode node, string name, long since = 0) => SaveAsync(node, FakeNode.Shard, name, since);

    private async Task<string> SaveAsync(INodeClient node, ShardId shard, string name, long since = 0)
    {
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Node = node, Shard = shard, Keyspace = node.Keyspaces.Find(shard)?.Name ?? "default" });
        string path = Path.Combine(_path, name);
        await using FileStream file = File.Create(path);
        await using RpcStream<SnapshotRequest, SnapshotResponse> stream = door.OpenStream(Rpcs.Snapshot);
        await stream.WriteAsync(new SnapshotRequest { SinceRevision = since });
        await stream.CompleteAsync();
        while (await stream.ReadAsync() is { } piece) { file.Write(piece.Blob.Span); }
        return path;
    }

    private sealed class NoSurroundings : INodeHost
    {
        public void Send(NodeId to, ReadOnlyMemory<byte> frame, bool isUrgent)
        {
        }

        public void Persist(LogBatch batch)
        {
        }

        public IFiber NewFiber(Action work) => new Quorate.Node.ThreadFiber(work);

        public void Run(NodeJob job)
        {
        }

        public void Report(NodeEvent change)
        {
        }

        public void Published(ShardId shard)
        {
        }
    }
}
