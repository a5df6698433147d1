using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>One command backs up a running cluster, and one command restores it or one of its keyspaces.</summary>
[Trait("Category", "Long")]
public sealed class ClusterRestoreTests
{
    private static readonly string[] Root = ["--user", "root:secret"];

    [Fact]
    public void A_locked_cluster_comes_back_with_all_kinds_and_settings()
    {
        using var old = new Site(3);
        old.Run("keyspace", "create", "team", "--quota-bytes", "64MB").Succeeded();
        old.Run("keyspace", "create", "cache", "--kind", "redis", "--shards", "3").Succeeded();
        old.Run("keyspace", "create", "single", "--replicas", "1").Succeeded();
        old.Run("keyspace", "update", "team", "--changes", "on").Succeeded();
        foreach (string keyspace in new[] { "default", "team", "single" })
        {
            old.Run("kv", "put", "key", $"of {keyspace}", "--keyspace", keyspace).Succeeded();
        }

        old.ExpectRedis("OK", "MSET a 1 b 2 d 4");
        Tool.Run(ServerProcess.Binary, ["stream", "produce", "events", "--endpoints", old.Broker], "one").Succeeded();
        old.Run("user", "add", "root:secret").Succeeded();
        old.Run("user", "grant-role", "root", "root").Succeeded();
        old.Run("auth", "lock").Succeeded();

        // The first endpoint is dead, and the second one does not hold the keyspace single.
        JsonNode[] keyspaces = old.Keyspaces(Root);
        string holder = (string)keyspaces.Single(static one => (string)one["name"]! == "single")["members"]![0]!;
        JsonArray members = JsonNode.Parse(old.Run(["member", "list", "-f", "json", .. Root]).Succeeded())!["members"]!
            .AsArray();
        string held = (string)members.Single(member => member!["ID"]!.ToString() == holder)!["name"]!;
        ServerProcess[] others = [.. old.Cluster.Servers.Where(server => server.Name != held)];
        others[0].Kill();
        string place = Path.Combine(old.Cluster.DataDirectory, "backups");
        string[] backup = ["backup", "--all", "--to", place, "-e", $"{others[0].Endpoint},{others[1].Endpoint}"];
        Tool.Result refused = Tool.Quorate(backup);
        Assert.Equal((1, true), (refused.ExitCode, refused.Error.Contains("--user", StringComparison.Ordinal)));
        Assert.Contains("is complete: 5 keyspaces", Tool.Quorate([.. backup, .. Root]).Succeeded());

        using var fresh = new Site(1);
        fresh.Run("restore", place).Succeeded();
        Assert.Equal(keyspaces.Select(Settings), fresh.Keyspaces(Root).Select(Settings));
        foreach (string keyspace in new[] { "default", "team", "single" })
        {
            Assert.Contains($"of {keyspace}", fresh.Run(["kv", "get", "key", "--keyspace", keyspace, .. Root]).Output);
            Assert.NotEqual(0, fresh.Run("kv", "get", "key", "--keyspace", keyspace).ExitCode);
        }

        fresh.ExpectRedis("[1 2 4]", "AUTH root secret", "MGET a b d");
        string[] consume = ["stream", "consume", "events", "--from-beginning", "--until-end", "-e", fresh.Broker];
        Assert.Equal("one\n", Tool.Quorate([.. consume, .. Root]).Succeeded());

        // A repeated restore overwrites nothing, and brings back what is missing.
        fresh.Run(["kv", "put", "key", "newer", .. Root]).Succeeded();
        fresh.Run(["keyspace", "delete", "team", "--yes", .. Root]).Succeeded();
        string repeated = fresh.Run(["restore", place, .. Root]).Succeeded();
        Assert.Contains("Restored the etcd keyspace team", repeated);
        Assert.Contains("Keyspace default was already restored", repeated);
        Assert.Contains("newer", fresh.Run(["kv", "get", "key", .. Root]).Succeeded());
    }

    [Fact]
    public void One_keyspace_comes_back_from_every_source_into_a_cluster_in_use()
    {
        using var site = new Site(1);
        string In(string name) => Path.Combine(site.Cluster.DataDirectory, name);
        site.Run("keyspace", "create", "team", "--replicas", "1", "--quota-bytes", "64MB").Succeeded();
        string[] team = ["--keyspace", "team"];
        site.Run("kv", "put", "key", "in use").Succeeded();
        site.Run(["backup", "--to", In("chain"), .. team]).Succeeded();
        site.Run(["kv", "put", "key", "saved", .. team]).Succeeded();
        site.Run(["backup", "--to", In("chain"), .. team]).Succeeded();
        site.Run(["snapshot", "save", In("snapshot"), .. team]).Succeeded();

        // The keyspace has its own users, so an anonymous backup fails as a whole.
        site.Run(["user", "add", "root:own", .. team]).Succeeded();
        site.Run(["user", "grant-role", "root", "root", .. team]).Succeeded();
        site.Run(["auth", "enable", .. team]).Succeeded();
        Tool.Result refused = site.Run("backup", "--all", "--to", In("all"));
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("--keyspace-user team=USER:PASSWORD", refused.Error);
        Assert.Empty(Directory.GetFileSystemEntries(In("all")));
        Tool.Result partial = site.Run("backup", "--all", "--to", In("partial"), "--exclude", "team");
        Assert.Contains("is complete: 2 keyspaces", partial.Succeeded());
        Assert.Contains("Keyspace team is not included", partial.Output + partial.Error);
        site.Run("backup", "--all", "--to", In("all"), "--keyspace-user", "team=root:own").Succeeded();

        string member = site.Cluster.DataDirectoryOf(0);
        Assert.Equal(3, Tool.Quorate("backup", "export", member, "--to", In("export")).ExitCode);
        site.Cluster.Servers[0].Kill();
        Tool.Quorate("backup", "export", member, "--to", In("export")).Succeeded();
        site.Cluster.StartAll();

        Assert.Equal(3, site.Run("restore", In("all")).ExitCode);
        Assert.Equal(3, site.Run(["restore", In("all"), .. team]).ExitCode);
        foreach (string source in new[] { "all", "export", "chain", "snapshot" })
        {
            site.Run(["restore", In(source), .. team, "--as", source, "--with-credentials"]).Succeeded();
            string[] get = ["kv", "get", "key", "--keyspace", source];
            Assert.Equal(source is "chain" or "snapshot", site.Run(get).ExitCode == 0);
            Assert.Contains("saved", site.Run([.. get, "--user", "root:own"]).Succeeded());
        }

        Assert.Equal(5, site.Keyspaces().Count(static one => $"{one["copies"]} {one["quota_bytes"]}" == "1 67108864"));
    }

    [Fact]
    public void The_change_topic_of_a_Redis_keyspace_continues_after_each_restore()
    {
        using var site = new Site(1);
        string place = Path.Combine(site.Cluster.DataDirectory, "backups");
        site.Run("keyspace", "create", "cache", "--kind", "redis").Succeeded();
        site.Run("keyspace", "update", "cache", "--changes", "on").Succeeded();
        var values = new List<string>();
        foreach (int writes in (int[])[50, 1, 1]) // The first log is longer than that of a restored keyspace.
        {
            if (values.Count > 0)
            {
                site.Run("backup", "--all", "--to", $"{place}{values.Count}").Succeeded();
                site.Run("keyspace", "delete", "cache", "--yes").Succeeded();
                site.Run("restore", $"{place}{values.Count}", "--keyspace", "cache").Succeeded();
            }

            for (int i = 0; i < writes; i++)
            {
                values.Add($"value{values.Count}");
                site.ExpectRedis(values[^1], $"SET {values[^1]} {values[^1]} NX", $"GET {values[^1]}");
            }
        }

        string[] consume = ["stream", "consume", "changes.cache", "--from-beginning", "--until-end", "-e", site.Broker];
        Assert.Equal(values, Tool.Quorate(consume).Succeeded().Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    private static string Settings(JsonNode keyspace) => string.Join(
        ' ', ((string[])["name", "kind", "groups", "copies", "quota_bytes", "changes"]).Select(key => keyspace[key]));

    // A cluster that serves the Redis keyspace cache and the Kafka keyspace kafka.
    private sealed class Site : IDisposable
    {
        private readonly int[] _ports;

        public Site(int members)
        {
            _ports = ServerProcess.FreePorts(2 * members);
            Cluster = new(
                members, "start", Directory.CreateTempSubdirectory("quorate-cluster-restore-").FullName, i =>
                [
                    "--keyspace-listen", $"cache=redis://127.0.0.1:{_ports[2 * i]}",
                    "--kafka-listen", $"127.0.0.1:{_ports[(2 * i) + 1]}",
                    "--bcrypt-cost", "4", // On a busy machine, the default cost can outlast the timeout of a login.
                ]);
            try
            {
                Cluster.StartAll();
                Eventually.True(() => Run("keyspace", "status", "--keyspace", "kafka").ExitCode == 0);
            }
            catch
            {
                Cluster.Dispose();
                throw;
            }
        }

        public ClusterProcesses Cluster { get; }

        public string Broker => $"127.0.0.1:{_ports[1]}";

        public Tool.Result Run(params string[] words) => Tool.Quorate([.. words, "--endpoints", Cluster.Endpoints]);

        public JsonNode[] Keyspaces(params string[] login) =>
        [
            .. JsonNode.Parse(Run(["keyspace", "list", "-f", "json", .. login]).Succeeded())!["keyspaces"]!.AsArray()
                .OfType<JsonNode>(),
        ];

        public void ExpectRedis(string reply, params string[] commands) => Eventually.True(() =>
        {
            try
            {
                using var client = new RedisClient(_ports[0]);
                return commands.Select(command => client.Do(command)).ToArray()[^1] == reply;
            }
            catch (IOException)
            {
                return false; // The door closes its connections when it notices that the keyspace was replaced.
            }
        });

        public void Dispose() => Cluster.Dispose();
    }
}
