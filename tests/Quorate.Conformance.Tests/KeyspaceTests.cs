using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Several keyspaces in one cluster of real processes, each of them an etcd of its own to etcdctl.</summary>
[Trait("Category", "Long")]
public sealed class KeyspaceTests
{
    // Goal: two ports of one cluster are two etcds: separate keys, revisions, leases and watches; and both survive kill -9 of all nodes.
    [Fact]
    public void Two_ports_are_two_etcds()
    {
        string etcdctl = Tool.Find("etcdctl");
        using var ports = new KeyspacePorts(3, "a", "b");
        ports.Cluster.StartAll();
        string main = ports.Cluster.Endpoints;
        Tool.Result unknown = Tool.Run(etcdctl, ["--endpoints", ports["a"], "get", "k"]);
        Assert.Contains("keyspace not found", unknown.Error, StringComparison.Ordinal);
        foreach (string name in new[] { "a", "b" })
        {
            Tool.Quorate("keyspace", "create", name, "--endpoints", main, "--timeout", "30").Succeeded();
        }

        using var watch = new RunningTool(etcdctl, "--endpoints", ports["b"], "watch", "--prefix", "", "--rev=1");
        for (int i = 0; i < 3; i++) { Run(etcdctl, ports["a"], "put", "k", $"a{i}"); }
        string lease = Run(etcdctl, ports["a"], "lease", "grant", "600");
        Run(etcdctl, ports["b"], "put", "k", "b0");
        Run(etcdctl, main, "put", "k", "main");
        Check(etcdctl, ports, lease.Split(' ')[1]);
        Assert.Equal(["PUT", "k", "b0"], watch.WaitForLines(3)[..3]);

        foreach (ServerProcess server in ports.Cluster.Servers) { server.Kill(); }
        ports.Cluster.StartAll();
        Tool.Quorate("kv", "get", "k", "--keyspace", "b", "--endpoints", main, "--timeout", "30").Succeeded();
        Check(etcdctl, ports, lease.Split(' ')[1]);
    }

    // Goal: a copy goes where an operator wants it, with its keys, and its files leave the member that had it; what cannot be done is refused with the reason.
    [Fact]
    public void An_operator_moves_a_copy()
    {
        using var ports = new KeyspacePorts(3);
        ports.Cluster.StartAll();
        string main = ports.Cluster.Endpoints;
        Eventually.True(
            () => Tool.Quorate("keyspace", "create", "a", "--copies", "1", "--endpoints", main).ExitCode == 0 || ports.Directories(2).Any(Directory.Exists), "the cluster chooses places");
        Eventually.True(() => Tool.Quorate("kv", "put", "k", "v", "--keyspace", "a", "--endpoints", main).ExitCode == 0, "it serves");
        string[] directories = [.. ports.Directories(2)];
        int from = Array.FindIndex(directories, Directory.Exists);
        int to = (from + 1) % 3;
        Eventually.True(() => Move(2).ExitCode == 0 || Directory.Exists(directories[to]), "the move begins"); // Not before the new group has told its members.
        Eventually.True(() => Directory.Exists(directories[to]) && !Directory.Exists(directories[from]), "the copy has moved");
        Assert.EndsWith("v", Tool.Quorate("kv", "get", "k", "--keyspace", "a", "--endpoints", main).Succeeded().TrimEnd(), StringComparison.Ordinal);
        Tool.Result refused = Move(1);
        Assert.Equal(3, refused.ExitCode);
        Assert.Contains("is on all members", refused.Error, StringComparison.Ordinal);

        Tool.Result Move(int shard) => Tool.Quorate("shard", "move", $"{shard}", "--from", $"n{from}", "--to", $"n{to}", "--endpoints", main, "--timeout", "60");
    }

    // Goal: what is deleted while a node is down is gone there too once it is back, files and all; a keyspace of the same name is new.
    [Fact]
    public void A_deleted_keyspace_is_gone_everywhere()
    {
        string etcdctl = Tool.Find("etcdctl");
        using var ports = new KeyspacePorts(3, "a", "b");
        ports.Cluster.StartAll();
        string main = ports.Cluster.Endpoints;
        Tool.Quorate("keyspace", "create", "a", "--endpoints", main, "--timeout", "30").Succeeded();
        Run(etcdctl, ports["a"], "put", "k", "old");
        Assert.Equal(2, Tool.Quorate("keyspace", "delete", "a", "--endpoints", main).ExitCode);
        Eventually.True(() => ports.Directories(2).All(Directory.Exists), "the first shards are everywhere");
        ports.Cluster.Servers[2].Kill();

        // A member that is up, with a leader again: etcdctl gives a watch up that is refused for want of one.
        string up = ports["a"].Split(',')[0];
        Tool.Quorate("kv", "get", "k", "--endpoints", up, "--timeout", "30").Succeeded();
        using var watch = new RunningTool(etcdctl, "--endpoints", up, "watch", "k", "--rev=1");
        watch.WaitForLines(3);
        Tool.Quorate("keyspace", "delete", "a", "--yes", "--endpoints", main, "--timeout", "30").Succeeded();
        Assert.NotEqual(0, watch.WaitForExit());
        Assert.Contains("keyspace not found", watch.Output + watch.Error, StringComparison.Ordinal);
        Assert.Contains("keyspace not found", Tool.Run(etcdctl, ["--endpoints", up, "get", "k"]).Error, StringComparison.Ordinal);
        Tool.Quorate("keyspace", "create", "a", "--endpoints", main, "--timeout", "30").Succeeded();
        ports.Cluster.Servers[2].Start();
        ports.Cluster.Servers[2].WaitUntilReady();
        Eventually.True(() => ports.Directories(3).All(Directory.Exists) && !ports.Directories(2).Any(Directory.Exists), "one is made, the other gone");
        foreach (string endpoint in ports["a"].Split(','))
        {
            Assert.Equal("", Tool.Quorate("kv", "get", "k", "--endpoints", endpoint, "--timeout", "30").Output);
        }

        // The log speaks of what was deleted no more: a start from it finds what there is.
        ports.Cluster.Servers[2].Kill();
        ports.Cluster.Servers[2].Start();
        ports.Cluster.Servers[2].WaitUntilReady();
    }

    // Goal: whoever has created a keyspace can go on at any member, at once.
    [Fact]
    public void A_created_keyspace_is_served_by_every_member()
    {
        string etcdctl = Tool.Find("etcdctl");
        using var ports = new KeyspacePorts(3, "a");
        ports.Cluster.StartAll();
        ServerProcess slow = ports.Cluster.Servers[2];
        slow.Signal("STOP");
        using RunningTool create = RunningTool.Quorate("keyspace", "create", "a", "--endpoints", ports.Cluster.Endpoints, "--timeout", "60");
        string fast = ports.Cluster.Servers[0].Endpoint.OriginalString;
        Eventually.True(() => Tool.Quorate("kv", "put", "k", "v", "--keyspace", "a", "--endpoints", fast).ExitCode == 0, "a is served");
        Assert.Equal("", create.Output);
        slow.Signal("CONT");
        Assert.Equal(0, create.WaitForExit());
        Run(etcdctl, ports["a"].Split(',')[2], "put", "k", "v");
    }

    // Goal: a port that is bound to a keyspace serves no other, whatever the request says; nothing but the default keyspace manages keyspaces.
    [Fact]
    public void A_port_leads_to_its_keyspace_only()
    {
        using var ports = new KeyspacePorts(1, "a");
        ports.Cluster.StartAll();
        string main = ports.Cluster.Endpoints;
        Tool.Quorate("keyspace", "create", "a", "--endpoints", main, "--timeout", "30").Succeeded();
        Tool.Result other = Tool.Quorate("kv", "get", "k", "--keyspace", "default", "--endpoints", ports["a"]);
        Assert.Equal(2, other.ExitCode);
        Assert.Contains("different keyspaces", other.Error, StringComparison.Ordinal);
        Tool.Result create = Tool.Quorate("keyspace", "create", "c", "--endpoints", ports["a"]);
        Assert.Equal(3, create.ExitCode);
        Assert.Contains("the default keyspace", create.Error, StringComparison.Ordinal);
        Assert.Equal(3, Tool.Quorate("keyspace", "create", "a", "--endpoints", main).ExitCode);
        Assert.Equal(3, Tool.Quorate("keyspace", "delete", "c", "--yes", "--endpoints", main).ExitCode);
        Assert.Equal(2, Tool.Quorate("keyspace", "create", "A", "--endpoints", main).ExitCode);
    }

    [Fact]
    public void A_kind_is_shown_and_an_unknown_one_is_refused_with_those_there_are()
    {
        using var ports = new KeyspacePorts(1, "a");
        ports.Cluster.StartAll();
        string main = ports.Cluster.Endpoints;
        Tool.Result unknown = Tool.Quorate("keyspace", "create", "a", "--kind", "sql", "--endpoints", main);
        Assert.Equal(2, unknown.ExitCode);
        Assert.Contains("the kinds are: etcd", unknown.Error, StringComparison.Ordinal);
        Tool.Quorate("keyspace", "create", "a", "--kind", "etcd", "--endpoints", main, "--timeout", "30").Succeeded();
        foreach (string verb in new[] { "list", "status" })
        {
            string[] lines = Tool.Quorate("keyspace", verb, "--endpoints", main).Succeeded().Split('\n', StringSplitOptions.RemoveEmptyEntries);
            int column = lines[0].IndexOf("KIND", StringComparison.Ordinal);
            Assert.Equal(["KIND", "etcd", "etcd"], lines.Select(line => line[column..].Split(' ')[0]));
        }
    }

    // Goal: a keyspace grows and shrinks with the cluster: in the end it is on a member that was not there when it was made, with all that
    // was acknowledged.
    [Fact]
    public void A_keyspace_moves_with_the_members()
    {
        using var cluster = new ChangingCluster();
        ServerProcess a = cluster.Founder("a");
        a.Start();
        a.WaitUntilReady();
        Ours(a, "keyspace", "create", "k");
        Ours(a, "kv", "put", "--keyspace", "k", "key", "value");
        ServerProcess b = cluster.Add(a, "b");
        b.Start();
        b.WaitUntilReady();
        Eventually.True(() => MembersOf("k", b) == 2, "the keyspace is on both");
        Assert.Equal("key\nvalue\n", Ours(b, "kv", "get", "--keyspace", "k", "key"));
        cluster.Remove(b, cluster.IdOf(b, a));
        Assert.Equal(0, a.WaitForExit());
        Eventually.True(() => MembersOf("k", b) == 1, "the keyspace is where the cluster is");
        Ours(b, "kv", "put", "--keyspace", "k", "key", "other");
        b.Kill();
        b.Start();
        b.WaitUntilReady();
        Assert.Equal("key\nother\n", Ours(b, "kv", "get", "--keyspace", "k", "key"));
        Tool.Result add = Tool.Run("/usr/bin/curl", ["-s", $"{b.Endpoint}keyspaces/k/v3/cluster/member/add", "-d", "{\"peerURLs\":[\"http://127.0.0.1:1\"]}"]);
        Assert.Contains("through the default keyspace", add.Output, StringComparison.Ordinal);
        Tool.Result list = Tool.Run("/usr/bin/curl", ["-s", $"{b.Endpoint}keyspaces/k/v3/cluster/member/list", "-d", "{}"]);
        Assert.Contains("\"name\":\"b\"", list.Output, StringComparison.Ordinal);
    }

    // Goal: a member that is removed gives back the files of all keyspaces before it ends; its machine, added again with an empty directory, gets all of them back; and those that
    // were there from the beginning can go. Method: the leader of three goes first.
    [Fact]
    public async Task A_removed_member_gives_back_its_files_and_comes_back_as_a_new_one()
    {
        using var cluster = new ChangingCluster();
        ServerProcess a = cluster.Founder("a");
        a.Start();
        a.WaitUntilReady();
        foreach (string keyspace in new[] { "k", "l" })
        {
            Ours(a, "keyspace", "create", keyspace);
            Ours(a, "kv", "put", "--keyspace", keyspace, "key", keyspace);
        }

        using (var client = new KeyValues(a)) { await client.PutManyAsync("r/", 1, 50); }
        ServerProcess b = Join(cluster, a, "b");
        ServerProcess c = Join(cluster, a, "c");
        foreach (string keyspace in new[] { "k", "l" }) { Eventually.True(() => MembersOf(keyspace, c) == 3, $"{keyspace} is on all"); }
        foreach ((ServerProcess leaves, ServerProcess stays) in new[] { (a, c), (b, c) })
        {
            string shards = Path.Combine(cluster.DataDirectoryOf(leaves.Name), "shards");
            Eventually.True(() => Directory.GetDirectories(shards).Length == 4, "the cluster's own, and three keyspaces");
            string id = cluster.IdOf(stays, leaves);
            cluster.Remove(stays, id);
            Assert.Equal(0, leaves.WaitForExit());
            Assert.Equal(["1099511627776"], Directory.GetDirectories(shards).Select(Path.GetFileName));
            Directory.Delete(cluster.DataDirectoryOf(leaves.Name), recursive: true);
            ServerProcess back = Join(cluster, stays, leaves.Name);
            foreach (string keyspace in new[] { "k", "l" })
            {
                Eventually.True(() => MembersOf(keyspace, back) == 3, $"{keyspace} is back");
                Assert.Equal($"key\n{keyspace}\n", Ours(back, "kv", "get", "--keyspace", keyspace, "key"));
            }

            using var client = new KeyValues(back);
            await client.ExpectManyAsync("r/", 1, 50);
        }
    }

    private static ServerProcess Join(ChangingCluster cluster, ServerProcess by, string name)
    {
        ServerProcess server = cluster.Add(by, name, learner: true);
        server.Start();
        server.WaitUntilReady();
        Eventually.True(Promote, $"{name} has a vote");
        return server;

        // Once it is in sync. An answer that was lost may have said that it is done.
        bool Promote()
        {
            Tool.Result told = Tool.Quorate("member", "promote", name, "--endpoints", by.Endpoint.OriginalString);
            return told.ExitCode == 0 || told.Error.TrimEnd().EndsWith("can only promote a learner member", StringComparison.Ordinal);
        }
    }

    private static string Ours(ServerProcess server, params string[] arguments) =>
        Tool.Quorate([.. arguments, "--endpoints", server.Endpoint.OriginalString, "--timeout", "30"]).Succeeded();

    // As this server sees it; 0 if it has no replica or has not heard of it yet, or the group no leader.
    private static int MembersOf(string keyspace, ServerProcess server)
    {
        Tool.Result status = Tool.Quorate("keyspace", "status", "--format", "json", "--endpoints", server.Endpoint.OriginalString);
        if (status.Output.Length == 0) { return 0; }
        System.Text.Json.Nodes.JsonNode? found =
            System.Text.Json.Nodes.JsonNode.Parse(status.Output)![0]!["keyspaces"]?.AsArray().FirstOrDefault(k => (string?)k!["name"] == keyspace);
        return found is null || (string?)found["leaderId"] == "0" ? 0 : found["members"]!.AsArray().Count;
    }

    private static void Check(string etcdctl, KeyspacePorts ports, string lease)
    {
        foreach (string endpoint in ports["a"].Split(','))
        {
            string k = Run(etcdctl, endpoint, "get", "k", "-w", "json");
            Assert.Contains("\"mod_revision\":4,\"version\":3", k, StringComparison.Ordinal);
            Assert.Contains(lease, Run(etcdctl, endpoint, "lease", "list"), StringComparison.Ordinal);
        }

        foreach (string endpoint in ports["b"].Split(','))
        {
            Assert.Contains("\"mod_revision\":2,\"version\":1", Run(etcdctl, endpoint, "get", "k", "-w", "json"), StringComparison.Ordinal);
            Assert.DoesNotContain(lease, Run(etcdctl, endpoint, "lease", "list"), StringComparison.Ordinal);
        }

        Assert.Equal("k\nmain\n", Run(etcdctl, ports.Cluster.Endpoints, "get", "k"));
    }

    private static string Run(string etcdctl, string endpoints, params string[] arguments) =>
        Tool.Run(etcdctl, ["--endpoints", endpoints, "--command-timeout=30s", .. arguments]).Succeeded();

    // A cluster with a port on each server for each of some names.
    private sealed class KeyspacePorts : IDisposable
    {
        private readonly Dictionary<string, string> _endpoints;

        public KeyspacePorts(int count, params string[] names)
        {
            int[] ports = ServerProcess.FreePorts(count * names.Length);
            string Endpoint(int server, int name) => $"127.0.0.1:{ports[(server * names.Length) + name]}";
            Cluster = new ClusterProcesses(
                count, "start", Directory.CreateTempSubdirectory("quorate-conformance-").FullName,
                server => names.SelectMany((name, i) => new[] { "--keyspace-listen", $"{name}=http://{Endpoint(server, i)}" }));
            _endpoints = names.Select((name, i) => (name, Text: string.Join(',', Enumerable.Range(0, count).Select(server => Endpoint(server, i)))))
                .ToDictionary(pair => pair.name, pair => pair.Text);
        }

        public ClusterProcesses Cluster { get; }

        // What etcdctl is to be given for a keyspace.
        public string this[string name] => _endpoints[name];

        public IEnumerable<string> Directories(int shard) =>
            Enumerable.Range(0, Cluster.Servers.Length).Select(server => Path.Combine(Cluster.DataDirectoryOf(server), "shards", $"{shard}"));

        public void Dispose() => Cluster.Dispose();
    }
}
