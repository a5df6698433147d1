using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.Settings;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What the cluster's users and its lock promise for every kind of keyspace.</summary>
[Trait("Category", "Long")]
public sealed class KindLockTests
{
    private const string AsRoot = " --user root:of-cluster";

    private static readonly KindSample[] Kinds = [.. KindSample.All];
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly UserLogin Root = new("root", "of-cluster");
    private static readonly string[] AddRoot = ["user add root:of-cluster", "user grant-role root root"];

    // Each keyspace has one replica, so most members must forward its clients and ask for its copy of the users.
    [Fact]
    public async Task A_locked_cluster_serves_only_its_users_and_only_with_their_rights()
    {
        await using var cluster = new KindCluster(Kinds, Three) { IsSteady = true };
        await cluster.CreateAsync(replicas: 1);
        using var early = new Connections(cluster, "b");
        foreach (KindSample kind in Kinds) { await new Ledger(kind).BeginAsync(early[kind]); }

        await cluster.RunAsync([.. AddRoot, "role add app", "user add app:first", "user grant-role app app"]);
        await ChangeAsync(cluster, "auth lock");
        await ChangeAsync(cluster, "role grant-keyspace app read *");
        var app = new UserLogin("app", "first");
        using var reader = new Connections(cluster, "c");
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            Assert.Null(await early[kind].TryAsync(kind.ReadAsync, null));
            Assert.Equal(
                kind.Verbs.Where(static verb => verb.IsBeforeLogin).Select(static verb => verb.Name),
                await KindChecks.ServedVerbsAsync(cluster, kind));
            foreach (string member in Three)
            {
                Assert.Equal((false, false), await TryAsync(cluster, kind, member, user: null));
                await EventuallyAsync((true, true), cluster, kind, member, Root);
            }

            await EventuallyAsync((true, false), cluster, kind, "a", app);
            Assert.Equal((false, false), await TryAsync(cluster, kind, "a", new("app", "wrong")));
            (_, string refusal) = await cluster.TryRunAsync($"auth disable --keyspace {kind.Name}{AsRoot}");
            Assert.Contains("the cluster is locked", refusal, StringComparison.Ordinal);
        }));

        // The list is a key or a topic whose name begins with "list".
        await ChangeAsync(cluster, "role grant-keyspace app readwrite * --prefix other");
        foreach (KindSample kind in Kinds) { await EventuallyAsync((true, false), cluster, kind, "b", app); }
        using var revoked = new Connections(cluster, "b");
        foreach (KindSample kind in Kinds) { Assert.True(await kind.LoginAsync(revoked[kind], app)); }
        await ChangeAsync(cluster, "role revoke-keyspace app *");
        foreach (KindSample kind in Kinds)
        {
            Assert.Null(await revoked[kind].TryAsync(kind.ReadAsync, null));
            Assert.Equal((false, false), await TryAsync(cluster, kind, "b", app));
        }

        foreach (string prefix in Kinds.Select(static kind => kind.ListPrefix).Distinct())
        {
            await ChangeAsync(cluster, $"role grant-keyspace app readwrite * --prefix {prefix}");
        }

        foreach (KindSample kind in Kinds)
        {
            await EventuallyAsync((true, true), cluster, kind, "b", app);
            Assert.True(await kind.LoginAsync(reader[kind], app));
        }

        using RpcClient admin = cluster.Admin("a", user: Root);
        await Eventually.HoldsAsync(() => SetPasswordAsync(admin, "app", "second"));
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            // An access key survives a change of the password, but a login with the old password ends.
            bool usesKey = kind.Name is "s3" or "dynamodb";
            Assert.Equal(usesKey, await reader[kind].TryAsync(kind.ReadAsync, null) is not null);
            Assert.Equal((false, false), await TryAsync(cluster, kind, "c", app));
            await EventuallyAsync((true, true), cluster, kind, "c", new("app", "second"));
        }));

        await ChangeAsync(cluster, "auth unlock");
        foreach (KindSample kind in Kinds) { await EventuallyAsync((true, true), cluster, kind, "a", user: null); }
    }

    [Fact]
    public async Task No_user_of_a_keyspace_that_was_open_can_shut_the_operator_out()
    {
        await using var cluster = new KindCluster(Kinds, "a");
        await cluster.CreateAsync();
        foreach (KindSample kind in Kinds)
        {
            string there = $" --keyspace {kind.Name}";
            await cluster.RunAsync("user add root:mine" + there, "user grant-role root root" + there);
        }

        string output = await cluster.RunAsync([.. AddRoot, "auth lock"]);
        Assert.DoesNotContain("auth trust", output, StringComparison.Ordinal);
        foreach (KindSample kind in Kinds)
        {
            string there = $" --keyspace {kind.Name}";
            Assert.Contains($"keyspace {kind.Name}: root", output, StringComparison.Ordinal);
            using RpcClient intruder = cluster.Admin("a", kind, new UserLogin("root", "mine"));
            await SetPasswordAsync(intruder, "root", "other");
            await cluster.RunAsync($"auth enable{there} --user root:other");
            await RefusedAsync(cluster, $"auth distrust{there} --user root:other", "the cluster is locked");
            await EventuallyAsync((true, true), cluster, kind, "a", Root);
        }

        // A backup keeps the trust, although the restored keyspace has authentication of its own.
        await cluster.RunAsync($"backup --all --to {cluster.PathOf("all")}{AsRoot}");
        foreach (KindSample kind in Kinds)
        {
            string there = $" --keyspace {kind.Name}";
            await cluster.RunAsync(
                $"restore {cluster.PathOf("all")}{there} --as {kind.Name}-copy --with-credentials{AsRoot}");
            await Eventually.HoldsAsync(() => cluster.RunAsync($"user list{there}-copy{AsRoot}"));
            await cluster.RunAsync($"auth trust{there}{AsRoot}", $"user delete root{there}{AsRoot}");
            await RefusedAsync(cluster, $"user list{there} --user root:other", "authentication failed");
            Assert.Equal("", await cluster.RunAsync($"user list{there}{AsRoot}"));
        }
    }

    // The default keyspace is open, so the cluster's root may be anyone.
    [Fact]
    public async Task A_protected_keyspace_admits_the_clusters_users_only_while_it_trusts_them()
    {
        await using var cluster = new KindCluster(Kinds, "a");
        string audit = cluster.PathOf("audit.jsonl");
        cluster.Settings = [(SettingKeys.AuditLog, audit)];
        await cluster.CreateAsync();
        Dictionary<KindSample, string> owners = [];
        foreach (KindSample kind in Kinds)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
            bool hasProtocolUsers = DoorTable.Kinds.Catalog.Find(kind.Name)!.ProtocolUsers is not null;
            owners[kind] = $" --keyspace {kind.Name} --user {(hasProtocolUsers ? "default" : "root")}:secret";
            if (hasProtocolUsers)
            {
                // This user has no rights, because the keyspace never enables this sort of authentication.
                await cluster.RunAsync([.. AddRoot.Select(command => $"{command} --keyspace {kind.Name}")]);
            }

            await kind.RequireLoginAsync(client, user => cluster.Admin("a", kind, user), isRequired: true);
        }

        await cluster.RunAsync([.. AddRoot, "role add all", "user grant-role root all", "auth enable"]);
        await StaysOutAsync(await cluster.RunAsync("role grant-keyspace all admin *" + AsRoot));
        await StaysOutAsync(await cluster.RunAsync("auth lock" + AsRoot));

        await cluster.RunAsync([.. owners.Values.Select(static owner => "auth trust" + owner)]);
        foreach (string command in (string[])["auth lock", "auth unlock"])
        {
            Assert.DoesNotContain("auth trust", await cluster.RunAsync(command + AsRoot), StringComparison.Ordinal);
            foreach (KindSample kind in Kinds) { await EventuallyAsync((true, true), cluster, kind, "a", Root); }
            await cluster.RunAsync($"backup --all --to {cluster.PathOf("all")}{AsRoot}");
        }

        using var open = new Connections(cluster, "a");
        foreach (KindSample kind in Kinds)
        {
            Assert.True(await kind.LoginAsync(open[kind], Root));
            await cluster.RunAsync("auth distrust" + owners[kind]);
            Assert.Null(await open[kind].TryAsync(kind.ReadAsync, null));
        }

        await StaysOutAsync(await cluster.RunAsync("auth lock" + AsRoot));

        // Both sorts of administrators have their names in the audit log.
        foreach (KindSample kind in Kinds)
        {
            await cluster.RunAsync($"snapshot save {cluster.PathOf(kind.Name)}.db{owners[kind]}");
        }

        await Eventually.HoldsAsync(() =>
        {
            JsonNode[] lines =
                [.. File.ReadAllText(audit).Split('\n')[..^1].Select(static one => JsonNode.Parse(one)!)];
            Assert.DoesNotContain(lines, static line => ClusterUser.IsQualified($"{line["user"]}"));

            Assert.All(Kinds, kind => Assert.Equal(
                ["root", "root", owners[kind].Split(' ', ':')[^2]],
                from line in lines
                where $"{line["event"]} {line["keyspace"]} {line["outcome"]}" == $"snapshot {kind.Name} ok"
                select $"{line["user"]}"));
        });

        async Task StaysOutAsync(string output)
        {
            await RefusedAsync(cluster, $"backup --all --to {cluster.PathOf("all")}{AsRoot}", "quorate auth trust");
            foreach (KindSample kind in Kinds)
            {
                string there = $" --keyspace {kind.Name}";
                Assert.Contains($"quorate auth trust{there} ", output, StringComparison.Ordinal);
                Assert.Equal((false, false), await TryAsync(cluster, kind, "a", Root));
                string[] commands =
                [
                    "auth trust" + there, "user add mine:m" + there, $"snapshot save {cluster.PathOf("x.db")}{there}",
                    $"keyspace update {kind.Name} --changes on",
                ];
                foreach (string command in commands) { await RefusedAsync(cluster, command + AsRoot, ""); }
            }
        }
    }

    // Nothing here waits for the copy of the users, so anonymous clients arrive before it does.
    [Fact]
    public async Task New_and_restored_keyspaces_of_a_locked_cluster_are_never_open()
    {
        await using var cluster = new KindCluster(Kinds, "a");
        await cluster.StartAsync(["a"], hasKindPorts: false);
        await cluster.RunAsync([.. AddRoot, "auth lock"]);
        await cluster.StartAsync(["a"]);
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            int machine = DoorTable.Kinds.Catalog.Find(kind.Name)!.Id;
            var create = new KvCommand.KeyspaceCreate(kind.Name, QuotaBytes: 0) { Machine = machine };
            Assert.IsType<KvReply.Keyspace>(
                await MemberCommands.ProposeAsync(cluster.NodeOf("a"), create, TestContext.Current.CancellationToken));
            await StaysClosedAsync(cluster, kind, "a");
        }));

        string[] names = ["default", .. Kinds.Select(static kind => kind.Name)];
        foreach (string name in names)
        {
            await cluster.RunAsync($"snapshot save {cluster.PathOf(name)}.db --keyspace {name}{AsRoot}");
        }

        await using var restored = new KindCluster(Kinds, "r");
        await restored.RestoreAsync(
            names[1..].Select(name => $"{cluster.PathOf(name)}.db"), $"{cluster.PathOf("default")}.db");
        await restored.StartAsync(["r"]);
        await Task.WhenAll(Kinds.Select(kind => StaysClosedAsync(restored, kind, "r")));

        // Without the default keyspace, the dumps bring neither the cluster's users nor its lock.
        await using var open = new KindCluster(Kinds, "o");
        await open.RestoreAsync(names[1..].Select(name => $"{cluster.PathOf(name)}.db"));
        await open.StartAsync(["o"]);
        foreach (KindSample kind in Kinds)
        {
            await EventuallyAsync((true, true), open, kind, "o", user: null);
            using KindConnection client = open.Connect(kind, "o");
            Assert.False(await kind.LoginAsync(client, Root));
        }
    }

    // A change is repeated if an election has delayed it. Repeating it may report that it is done already.
    private static Task ChangeAsync(KindCluster cluster, string command) => Eventually.HoldsAsync(async () =>
    {
        (int code, string output) = await cluster.TryRunAsync(command + AsRoot);
        Assert.True(code == 0 || output.Contains("is not granted", StringComparison.Ordinal), $"{command}: {output}");
    });

    private static async Task RefusedAsync(KindCluster cluster, string command, string reason)
    {
        (int code, string output) = await cluster.TryRunAsync(command);
        string[] ofServer = ["user name is empty", "authentication failed", "can have a change topic"];
        bool isMistyped = code == (int)ExitCode.Usage && !ofServer.Any(output.Contains);
        Assert.True(
            code != (int)ExitCode.Ok && !isMistyped && output.Contains(reason, StringComparison.Ordinal),
            $"{command}: exit code {code}: {output}");
    }

    private static async Task SetPasswordAsync(RpcClient client, string name, string password) =>
        await client.CallAsync(
            Rpcs.UserChangePassword, new() { Name = name, Password = password }, Eventually.Deadline);

    private static async Task StaysClosedAsync(KindCluster cluster, KindSample kind, string member)
    {
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.Equal((false, false), await TryAsync(cluster, kind, member, user: null));
                return await TryAsync(cluster, kind, member, Root) == (true, true);
            },
            $"a login to the {kind.Name} keyspace");
        Assert.Equal((false, false), await TryAsync(cluster, kind, member, user: null));
    }

    private static Task EventuallyAsync(
        (bool Reads, bool Writes) expected, KindCluster cluster, KindSample kind, string member, UserLogin? user) =>
        Eventually.HoldsAsync(async () =>
            Assert.Equal((kind.Name, expected), (kind.Name, await TryAsync(cluster, kind, member, user))));

    private static async Task<(bool Reads, bool Writes)> TryAsync(
        KindCluster cluster, KindSample kind, string member, UserLogin? user)
    {
        using KindConnection client = cluster.Connect(kind, member);
        if (user is not null && !await client.TryAsync(open => kind.LoginAsync(open, user), false)) { return default; }
        await client.TryAsync(kind.PrepareAsync, false);
        bool writes = await Ledger.SendAsync(kind, client, $"{Guid.NewGuid():N}:") is [Answer.Done];
        return (await client.TryAsync(kind.ReadAsync, null) is not null, writes);
    }

    private sealed class Connections(KindCluster cluster, string member) : IDisposable
    {
        private readonly Dictionary<KindSample, KindConnection> _open =
            Kinds.ToDictionary(static kind => kind, kind => cluster.Connect(kind, member));

        public KindConnection this[KindSample kind] => _open[kind];

        public void Dispose()
        {
            foreach (KindConnection connection in _open.Values) { connection.Dispose(); }
        }
    }
}
