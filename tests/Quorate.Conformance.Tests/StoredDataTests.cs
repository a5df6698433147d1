using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.Conformance.Tests.Redis;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>What each release has stored opens whole: all that its own build said of it is said still.</summary>
[Trait("Category", "Long")]
public sealed class StoredDataTests
{
    private const string Store = "store.jsonl";

    // What members log as the records of members and keyspaces move to the cluster's own group.
    private static readonly string[] StepsOfMove = ["event=feature-level", "state=frozen", "state=kept", "state=given"];

    public static TheoryData<string> Releases => [.. StoredData.Releases];

    public static TheoryData<string> ReleasesWithKinds => [.. StoredData.Since(Release.Second)];

    public static TheoryData<string> ReleasesWithShapes => [.. StoredData.Since(Release.Third)];

    public static TheoryData<string> ReleasesWithEncryption => [.. StoredData.Since(Release.Fourth)];

    public static TheoryData<string> ReleasesWithValueFiles => [.. StoredData.Since(Release.Fifth)];

    // Goal: keys, history, leases and keyspaces of a member that was stopped, of one that was killed, and of three; from that release's files, and again from what this build
    // has made of them.
    [Theory]
    [MemberData(nameof(Releases))]
    public Task Data_directories_open_whole_take_writes_and_open_again(string release) =>
        SideBySide.RunAsync(["one", "one-killed", "three"], async directory =>
        {
            using var stored = new StoredData(release);
            ServerProcess[] servers = MembersOf(stored, directory);
            SetLoops(servers, 3, 3, 1);
            foreach (ServerProcess server in servers) { server.Start(); }
            foreach (ServerProcess server in servers)
            {
                server.WaitUntilReady();
                await stored.DemandAnswersAsync(Store, server);
            }

            foreach (ServerProcess server in servers) { server.Kill(); }
            SetLoops(servers, directory == "one" ? 4 : 1, 4, 3);
            foreach (ServerProcess server in servers) { server.Start(); }
            foreach (ServerProcess server in servers) { server.WaitUntilReady(); }
            await stored.DemandAnswersAsync(Store, servers[^1]);
            using var client = new KeyValues(servers[0]);
            await client.PutAsync("new", "value");
            Assert.Equal("value", await client.GetAsync("new"));
            foreach (ServerProcess server in servers) { server.Stop(); }
        });

    // Goal: whichever step of the move to the cluster's own group a kill follows, the next start brings it to its end, and the answers are the same.
    // Method: all members are killed as soon as one tells of the step. Each step has a copy of the directories, and they run side by side, since they mostly wait for elections.
    [Fact]
    public async Task A_kill_at_each_step_of_the_move_to_the_clusters_own_group_loses_nothing()
    {
        string[] directories = ["one-killed", "three"];
        await SideBySide.RunAsync(
            directories, static directory => SideBySide.RunAsync(StepsOfMove, step => KillAtAsync(directory, step)));
    }

    // Goal: a snapshot and a backup are restored with keys, history and leases. Other keyspaces have files of their own.
    [Theory]
    [MemberData(nameof(Releases))]
    public Task A_snapshot_and_a_backup_are_restored_whole(string release) =>
        SideBySide.RunAsync(["snapshot.quorate", "backup"], async source =>
        {
            using var stored = new StoredData(release);
            ServerProcess server = stored.Members("restored-" + source, "m0")[0];
            Tool.Quorate("restore", stored[source], "--name", "m0", "--data-dir", Path.Combine(stored["restored-" + source], "m0")).Succeeded();
            server.Start();
            server.WaitUntilReady();
            await stored.DemandAnswersAsync(Store, server, without: "/keyspaces/");
        });

    // Goal: the Redis, sharded Redis and Kafka keyspaces of three killed members open whole. They stay whole after this
    // build has written to them at its own feature level and was killed too. Every member changes its number of loops.
    // The keyspaces with one shard also stay whole when they become sharded.
    [Theory]
    [MemberData(nameof(ReleasesWithKinds))]
    public async Task Redis_and_Kafka_keyspaces_open_whole_take_writes_and_open_again(string release)
    {
        using var stored = new StoredData(release);
        KindPorts[] ports = [new(), new(), new()];
        ServerProcess[] servers = [.. stored.Members("kinds", i => ports[i].Flags, "m0", "m1", "m2")];
        SetLoops(servers, 1, 3, 3);
        ServerProcess.StartAll(servers);
        foreach (KindPorts member in ports) { await stored.DemandClientOutputAsync(member); }

        using var client = new RpcClient(servers.Select(static server => server.Endpoint));
        await Eventually.HoldsAsync(() => TellAddressesAsync(client, servers));
        foreach (ServerProcess server in servers) { server.WaitForLog($"feature-level level={FeatureLevel.Newest}"); }
        await DemandWritesAsync(ports[0]);
        foreach (ServerProcess server in servers) { server.Kill(); }
        SetLoops(servers, 3, 1, 4);
        ServerProcess.StartAll(servers);
        await stored.DemandClientOutputAsync(ports[^1]);
        foreach (KindPorts member in ports) { await DemandWrittenAsync(member); }

        await ShardAsync(servers[0], "redis", "kafka");
        await stored.DemandClientOutputAsync(ports[1]);
        await DemandWrittenAsync(ports[1]);
        await DemandWritesAsync(ports[1]);
    }

    // Goal: the backups of a Redis, a sharded Redis and a Kafka keyspace are restored whole, and take writes.
    [Theory]
    [MemberData(nameof(ReleasesWithKinds))]
    public async Task Backups_of_Redis_and_Kafka_keyspaces_are_restored_whole(string release)
    {
        using var stored = new StoredData(release);
        var ports = new KindPorts();
        ServerProcess server = stored.Members("restored", _ => ports.Flags, "m0")[0];
        Tool.Quorate(
        [
            "restore", stored["kinds-backups/default"], "--name", "m0", "--data-dir", stored["restored/m0"],
            .. ports.Keyspaces.Select(name => $"--keyspace-from={name}={stored["kinds-backups/" + name]}"),
        ]).Succeeded();
        ServerProcess.StartAll([server]);
        await stored.DemandClientOutputAsync(ports);
        await DemandWritesAsync(ports);
    }

    // Goal: the same backups, and the increments of every release, are restored into a running cluster.
    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Backups_are_restored_into_a_running_cluster(string release)
    {
        using var stored = new StoredData(release);
        var ports = new KindPorts();
        ServerProcess server = stored.Members("running", _ => ports.Flags, "m0")[0];
        ServerProcess.StartAll([server]);
        string[] cluster = ["--endpoints", server.Endpoint.ToString()];
        Tool.Quorate(["restore", stored["backup"], .. cluster]).Succeeded();
        await stored.DemandAnswersAsync(Store, server, without: "/keyspaces/");
        if (release == Release.First[..7]) { return; } // It had no other kinds.
        foreach (string name in ports.Keyspaces)
        {
            string source = stored["kinds-backups/" + name];
            Tool.Quorate(["restore", source, "--keyspace", name, "--with-credentials", .. cluster]).Succeeded();
        }

        await stored.DemandClientOutputAsync(ports);
        await DemandWritesAsync(ports);
    }

    // Goal: objects, tables and every shape of keyspace open whole, and stay whole at this build's feature level,
    // also when the keyspaces with one shard become sharded.
    [Theory]
    [MemberData(nameof(ReleasesWithShapes))]
    public async Task Every_shape_of_keyspace_opens_whole_takes_writes_and_opens_again(string release)
    {
        using var stored = new StoredData(release);
        (KindPorts[] ports, ServerProcess[] servers) = StartInRegions(stored, "shapes");
        await stored.DemandClientOutputAsync(ports[0]);

        using var client = new RpcClient(servers.Select(static server => server.Endpoint));
        await Eventually.HoldsAsync(() => TellAddressesAsync(client, servers));
        foreach (ServerProcess server in servers) { server.WaitForLog($"feature-level level={FeatureLevel.Newest}"); }
        await DemandWritesOfShapesAsync(ports[1]);
        foreach (ServerProcess server in servers) { server.Kill(); }
        SetLoops(servers, 4, 3, 1);
        ServerProcess.StartAll(servers);
        await stored.DemandClientOutputAsync(ports[^1]);

        await ShardAsync(servers[0], "redis", "single", "dynamodb");
        await stored.DemandClientOutputAsync(ports[1]);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithShapes))]
    public async Task A_cluster_backup_with_every_shape_of_keyspace_is_restored_whole(string release)
    {
        using var stored = new StoredData(release);
        (KindPorts[] ports, ServerProcess[] servers) = StartInRegions(stored, "restored");
        foreach (ServerProcess server in servers) { server.WaitForLog($"feature-level level={FeatureLevel.Newest}"); }
        Tool.Quorate("restore", stored["shapes-backup"], "--endpoints", servers[0].Endpoint.ToString()).Succeeded();
        await stored.DemandClientOutputAsync(ports[0]);
        await DemandWritesOfShapesAsync(ports[1]);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithEncryption))]
    public Task Queues_and_objects_open_whole_from_an_encrypted_disk_and_an_encrypted_backup(string release) =>
        SideBySide.RunAsync(["encrypted", "restored"], async directory =>
        {
            using var stored = new StoredData(release);
            KindPorts ports = KindPorts.OfEncrypted();
            ServerProcess server =
                stored.Members(directory, _ => ["--encryption-key-file", stored["master.key"], .. ports.Flags], "m0")[0];
            ServerProcess.StartAll([server]);
            server.WaitForLog($"feature-level level={FeatureLevel.Newest}");
            if (directory == "restored")
            {
                Tool.Quorate(
                    "restore", stored["encrypted-backup"], "--backup-key-file", stored["backup.key"],
                    "--endpoints", server.Endpoint.ToString()).Succeeded();
            }

            await stored.DemandClientOutputAsync(ports);
            await HttpWriter.OfObjects("s3", ports["s3"]).WriteOnceAsync();
            server.Kill();
            ServerProcess.StartAll([server]);
            await stored.DemandClientOutputAsync(ports);
        });

    // The member also continues the release's place of incremental backups.
    [Theory]
    [MemberData(nameof(ReleasesWithValueFiles))]
    public Task Value_files_converted_keyspaces_topics_and_schemas_open_whole_and_are_restored(string release) =>
        SideBySide.RunAsync(["values", "restored"], async directory =>
        {
            using var stored = new StoredData(release);
            (KindPorts ports, string backups) = (KindPorts.OfValues(), stored["values-backups"]);
            ServerProcess server = stored.Members(directory, _ => ports.Flags, "m0")[0];
            string[] cluster = ["--endpoints", server.Endpoint.ToString()];
            ServerProcess.StartAll([server]);
            server.WaitForLog($"feature-level level={FeatureLevel.Newest}");
            if (directory == "restored") { Tool.Quorate(["restore", backups, .. cluster]).Succeeded(); }
            else
            {
                await DemandAllAsync();
                Tool.Quorate(["backup", "--all", "--to", backups, .. cluster]).Succeeded();
                string[] maps = Directory.GetFiles(backups, "keyspace-redis.rowmap", SearchOption.AllDirectories);
                Assert.Equal(3, maps.Length);
                Tool.Quorate("backup", "verify", backups).Succeeded();
            }

            await HttpWriter.OfItems("dynamodb", ports["dynamodb"]).WriteOnceAsync();
            server.Kill();
            ServerProcess.StartAll([server]);
            await DemandAllAsync();

            async Task DemandAllAsync()
            {
                await stored.DemandAnswersAsync("values-store.jsonl", server);
                await stored.DemandClientOutputAsync(ports);
            }
        });

    // Goal: who may do what, and their passwords.
    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Users_and_roles_are_kept(string release)
    {
        using var stored = new StoredData(release);
        ServerProcess server = stored.Members("users", "m0")[0];
        server.Start();
        server.WaitUntilReady();
        JsonNode login = await StoredData.AskAsync(server, "/v3/auth/authenticate", """{"name":"root","password":"of root"}""");
        await stored.DemandAnswersAsync("users.jsonl", server, login["token"]!.GetValue<string>());
        using var alice = new RpcClient([server.Endpoint], user: new UserLogin("alice", "of alice"));
        Assert.Equal(1, (await alice.CallAsync(Rpcs.Range, KeyValues.One("open"), TimeSpan.FromSeconds(20))).Count);
        RpcFailure refused = await Assert.ThrowsAsync<RpcFailure>(() => alice.CallAsync(Rpcs.Range, KeyValues.One("secret"), TimeSpan.FromSeconds(20)));
        Assert.Contains("permission denied", refused.Message, StringComparison.Ordinal);
    }

    // Goal: a log that was never flushed has all changes of members: a voter and a learner joined, one was removed, one was added last and never ran. The learner can be
    // promoted, and the removed one hears that it is.
    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Changes_of_members_are_replayed(string release)
    {
        using var stored = new StoredData(release);
        ServerProcess[] servers = [.. stored.Members("members", "m0", "m1", "m2")];
        foreach (ServerProcess server in servers) { server.Start(); }
        foreach (ServerProcess server in servers) { server.WaitUntilReady(); }
        await stored.DemandAnswersAsync("members.jsonl", servers[0]);
        JsonNode list = await StoredData.AskAsync(servers[0], "/v3/cluster/member/list", "{}");
        string learner = list["members"]!.AsArray().Single(static member => member!["isLearner"] is not null)!["ID"]!.GetValue<string>();
        // The leader refuses until it has heard from the others.
        await Eventually.HoldsAsync(
            () => StoredData.AskAsync(servers[0], "/v3/cluster/member/promote", $$"""{"ID":"{{learner}}"}"""));

        ServerProcess removed = stored.Members("members", "m0", "m1", "m2", "m3")[^1];
        (int code, string log) = removed.StartAndFail();
        Assert.Contains("the member has been permanently removed from the cluster", log, StringComparison.Ordinal);
        Assert.Equal(0, code);
    }

    private static ServerProcess[] MembersOf(StoredData stored, string directory) =>
        [.. stored.Members(directory, [.. Directory.EnumerateDirectories(stored[directory]).Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)])];

    // The command returns when the keyspace has its shards.
    private static Task ShardAsync(ServerProcess server, params string[] keyspaces) => SideBySide.RunAsync(
        keyspaces,
        name => Eventually.HoldsAsync(() =>
        {
            Tool.Quorate("keyspace", "update", name, "--shards", "3", "--endpoints", $"{server.Endpoint}").Succeeded();
        }));

    private static void SetLoops(ServerProcess[] servers, params int[] loops)
    {
        foreach ((ServerProcess server, int count) in servers.Zip(loops)) { server.Loops = count; }
    }

    private static (KindPorts[] Ports, ServerProcess[] Servers) StartInRegions(StoredData stored, string directory)
    {
        KindPorts[] ports = [KindPorts.OfShapes(), KindPorts.OfShapes(), KindPorts.OfShapes()];
        ServerProcess[] servers =
            [.. stored.Members(directory, i => [$"--zone=r{i}", .. ports[i].Flags], "m0", "m1", "m2")];
        SetLoops(servers, 3, 1, 3);
        ServerProcess.StartAll(servers);
        return (ports, servers);
    }

    // The writes go to a bucket and a table that no stored question reads.
    private static Task DemandWritesOfShapesAsync(KindPorts member) => Task.WhenAll(
    [
        HttpWriter.OfObjects("s3", member["s3"]).WriteOnceAsync(),
        HttpWriter.OfObjects("coded", member["coded"]).WriteOnceAsync(),
        .. from keyspace in (string[])["dynamodb", "tables", "sites", "regions"]
           select HttpWriter.OfItems(keyspace, member[keyspace]).WriteOnceAsync(),
    ]);

    // The writes go to a database and a topic that no stored question reads.
    private static async Task DemandWritesAsync(KindPorts member)
    {
        foreach (string keyspace in new[] { "redis", "sharded" })
        {
            using var client = new RedisClient(member[keyspace]);
            await Eventually.TrueAsync(() => client.Do("SELECT 5") == "OK" && client.Do("SET new value") == "OK");
        }

        Tool.Run(Tool.Find("kcat"), ["-b", member.Address("kafka"), "-P", "-t", "new"], "value\n").Succeeded();
    }

    // Reads what DemandWritesAsync wrote to the Redis keyspaces.
    private static async Task DemandWrittenAsync(KindPorts member)
    {
        foreach (string keyspace in new[] { "redis", "sharded" })
        {
            using var client = new RedisClient(member[keyspace]);
            await Eventually.TrueAsync(() => client.Do("SELECT 5") == "OK" && client.Do("GET new") == "value");
        }
    }

    // Members ask each other what they can do at the addresses that the cluster has on record, and those are of the day on which the data was stored.
    private static async Task TellAddressesAsync(RpcClient client, ServerProcess[] servers)
    {
        foreach (Member member in (await client.CallAsync(Rpcs.MemberList, new MemberListRequest { Linearizable = true }, Liveness.Bound)).Members)
        {
            string url = $"http://127.0.0.1:{servers.Single(server => server.Name == member.Name).PeerPort}";
            if (!member.PeerURLs.Contains(url)) { await client.CallAsync(Rpcs.MemberUpdate, new MemberUpdateRequest { ID = member.ID, PeerURLs = { url } }, Liveness.Bound); }
        }
    }

    private static async Task KillAtAsync(string directory, string step)
    {
        using var stored = new StoredData(Release.First[..7]);
        ServerProcess[] servers = MembersOf(stored, directory);
        var first = new TaskCompletionSource<ServerProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (ServerProcess server in servers)
        {
            server.Hears = line => _ = line.Contains(step, StringComparison.Ordinal) && first.TrySetResult(server);
            server.Start();
        }

        using var client = new RpcClient(servers.Select(static server => server.Endpoint));
        Task telling = Eventually.HoldsAsync(() => TellAddressesAsync(client, servers));
        Assert.True(first.Task.Wait(Liveness.Bound), $"{directory}: nobody said '{step}':\n{servers[0].Log}");
        ServerProcess ahead = await first.Task;
        foreach (ServerProcess server in servers.OrderBy(server => server != ahead)) { server.Kill(); }
        ServerProcess.StartAll(servers);
        await telling;

        // The map of copies begins when the move has ended.
        await Eventually.HoldsAsync(async () =>
            Assert.Equal(servers.Length, (await client.CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest(), Liveness.Bound)).Members.Count));
        foreach (ServerProcess server in servers) { await stored.DemandAnswersAsync(Store, server); }
    }
}
