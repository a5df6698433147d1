using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>
/// The routines of the manual, for every shape of every kind. Each test has all of them in one cluster. Member d is
/// alone in its region, so the zone rules give it a replica of every shard and a site of every available keyspace.
/// </summary>
[Trait("Category", "Long")]
public sealed class KindShapeTests
{
    private static readonly string[] East = ["a", "b", "c"];
    private static readonly string[] South = ["w", "x", "y", "z"];

    [Fact]
    public async Task Every_shape_serves_while_a_member_has_a_wrong_clock_and_is_paused_replaced_and_drained()
    {
        await using var cluster = new ShapeCluster("a", "b", "c", "d");
        await cluster.CreateAsync();
        await LeadWithWrongClockAsync(cluster, TimeSpan.FromDays(1));
        await LeadWithWrongClockAsync(cluster, TimeSpan.FromDays(-1));
        cluster.Clock.Seconds = 0;
        await PauseAsync(cluster);
        await cluster.ConvergeAsync(); // With W = 1, a lost disk takes its unsent writes with it.
        await cluster.LoseAsync("d");
        await ReportsOneLostMemberAsync(cluster);
        await ReplaceAsync(cluster);

        await cluster.JoinAsync("e");
        await Eventually.HoldsAsync(() => cluster.RunAsync("member drain d --timeout 100"));
        await RemoveAsync(cluster);
        await cluster.SettleAsync();
        await cluster.ServesAsync("e");
    }

    [Fact]
    [ExpectsErrors("chunks-lost")]
    public async Task Every_shape_is_recovered_and_is_restored_on_one_member_where_its_quota_holds()
    {
        await using var cluster = new ShapeCluster("a", "b", "c", "d");
        await cluster.CreateAsync();
        await cluster.ConvergeAsync();
        string[] shapes = await DescribeAsync(cluster, "a");
        string backups = cluster.PathOf("backups");
        await cluster.RunAsync($"backup --all --to {backups}");

        await using var small = new ShapeCluster("r")
        {
            Ledgers = cluster.Ledgers.ToDictionary(static one => one.Key, static one => one.Value.Copy()),
        };
        await Task.WhenAll(RestoreAsync(), RecoverAsync(cluster, backups));

        async Task RestoreAsync()
        {
            await small.StartAsync();
            string output = await small.RunAsync($"restore {backups} --replicas 1");
            Assert.Contains("Warning: the cluster lacks the members or regions", output, StringComparison.Ordinal);
            Assert.Equal(shapes, await DescribeAsync(small, "r"));
            await small.ServesAsync("r");
            await small.SettleAsync(isCrowded: true);
            await small.ForEachAsync("r", (shape, ledger, client) => KeepsQuotaAsync(small, shape, ledger, client));
        }
    }

    [Fact]
    public async Task Every_shape_keeps_its_writes_and_serves_after_standby_members_have_taken_over()
    {
        await using var cluster = new ShapeCluster("a", "b", "c", "d");
        await cluster.CreateAsync();
        await Task.WhenAll(South.Select(cluster.JoinAsStandbyAsync));
        await AwaitStandbyAsync(cluster);
        await cluster.ServesAsync("x");
        await cluster.ConvergeAsync();
        await Eventually.HoldsAsync(async () =>
        {
            var map = (await cluster.NodeOf("a").PlacementsAsync())!;
            Assert.Empty(map.StandbySteps);
            Assert.All(
                map.Keyspaces.Shards,
                one => Assert.Equal(map.Standby.ReplicationFactorOf(one), map.Standby.AssignedMembersOf(one).Count));
            Assert.DoesNotContain(South, member => map.Keyspaces.Shards.All(cluster.NodeOf(member).CanServe));
            await cluster.RunAsync("cluster status");
        });
        await cluster.LoseAsync("a", "b", "c", "d");
        await TakeOverAsync(cluster);
        await cluster.ServesAsync("z");

        // The new full members have several replicas of each site at first, and must then divide the sites among them.
        await cluster.SettleAsync(isCrowded: true);
        await cluster.ServesAsync("x");
    }

    // The first shard of each keyspace is on all members, and keeps its quorum.
    [Fact]
    public async Task A_keyspace_that_lacks_a_shard_or_too_many_sites_is_unhealthy_and_its_member_is_not()
    {
        string[] members = ["a", "b", "c"];
        await using var cluster = new KindCluster([], members);
        await cluster.CreateAsync();
        await cluster.RunAsync(
            "keyspace create strict --kind dynamodb --sites 3 --write 3",
            "keyspace create sharded --kind redis --shards 2 --replicas 1");
        await cluster.PlaceAsync((cluster.NodeOf("a").Keyspaces.Find("sharded")!.Groups[1].Shard, "c"));
        await Eventually.HoldsAsync(() => cluster.RunAsync("health --keyspace strict", "health --keyspace sharded"));
        await cluster.StopAsync("c");
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.RunAsync("health");
            await FailsAsync("health --keyspace strict", "only 2 of the 3 sites");
            await FailsAsync("health --keyspace sharded", "has no reachable quorum");
            await FailsAsync("cluster status", "2 have lost quorum");
        });

        async Task FailsAsync(string command, string reason)
        {
            (int code, string output) = await cluster.TryRunAsync(command);
            Assert.Contains(reason, output, StringComparison.Ordinal);
            Assert.Equal(10, code);
        }
    }

    // The machine of each shard and site must still get the right time.
    private static async Task LeadWithWrongClockAsync(ShapeCluster cluster, TimeSpan offset)
    {
        TimeSpan slack = TimeSpan.FromMinutes(10); // Far more than a step takes, and far less than the offset.
        NodeRuntime node = cluster.NodeOf("d");
        NodeRuntime[] others = [.. East.Select(cluster.NodeOf)];
        cluster.Clock.Seconds = (int)offset.TotalSeconds;
        await Eventually.TrueAsync(() => (node.ClockOffset - offset).Duration() < slack, "the offset of d's clock");
        await cluster.ForEachAsync("d", async (shape, ledger, client) =>
        {
            Keyspace keyspace = node.Keyspaces.Find(shape.Name)!;
            ShardId[] shards =
                [.. keyspace.Shards.Concat(keyspace.Sites.Select(static site => site.Shard)).Where(node.CanServe)];
            await Task.WhenAll(shards.Select(shard => node.LeadAsync(shard, others)));
            await ledger.WriteAsync(client);
            await ledger.CheckAsync(client);
            long stamp = await node.CallAsync(core => shards.Max(one => core.Find(one)?.LastStamp.UnixMilliseconds))
                ?? throw new InvalidOperationException($"d has no replica of {shape.Name}");
            Assert.InRange(DateTimeOffset.FromUnixTimeMilliseconds(stamp) - DateTimeOffset.UtcNow, -slack, slack);
        });
    }

    // Some of the other members lack a replica, and forward their writes.
    private static async Task PauseAsync(ShapeCluster cluster)
    {
        NodeRuntime paused = cluster.NodeOf("d");
        await MemberFaults.WhileStalledAsync([paused], async () =>
        {
            foreach (string member in East)
            {
                await cluster.ForEachAsync(member, static (_, ledger, client) => ledger.WriteAsync(client));
            }

            await Eventually.TrueAsync(
                () => !East.Any(member => cluster.NodeOf(member).IsConnectedTo(paused.Node)), "the end of d's links");
        });
        await cluster.ServesAsync("d");
    }

    // The warning must fire, and the critical alert must not.
    private static async Task ReportsOneLostMemberAsync(ShapeCluster cluster)
    {
        await Eventually.HoldsAsync(async () => Assert.Contains(
            await cluster.GetAsync("/metrics"),
            static page => Gauge(page, "quorate_shards_under_replicated") >= ShapeCluster.Shapes.Length
                && Gauge(page, "quorate_shards_without_majority") == 0));
        await Eventually.HoldsAsync(async () =>
        {
            (int code, string output) = await cluster.TryRunAsync("cluster status");
            Assert.Equal(10, code);
            Assert.Contains("the other sites serve without it", output, StringComparison.Ordinal);
            Assert.DoesNotMatch("recover|quorum", output);
        });
        await cluster.ForEachAsync(
            "a", (shape, _, _) => Eventually.HoldsAsync(() => cluster.RunAsync($"health --keyspace {shape.Name}")));
    }

    private static async Task ReplaceAsync(ShapeCluster cluster)
    {
        Task<string> replacing = cluster.RunAsync("member replace d --timeout 120");
        await Eventually.TrueAsync(
            async () => replacing.IsCompleted || (await MembersAsync(cluster)).Any(static one => one.IsLearner));
        await (replacing.IsCompleted ? replacing : cluster.StartAsync("d"));
        await replacing;
        await cluster.SettleAsync();
        await cluster.ServesAsync("d");
    }

    // An election may leave the outcome unknown.
    private static Task RemoveAsync(ShapeCluster cluster) => Eventually.HoldsAsync(async () =>
    {
        if ((await MembersAsync(cluster)).Any(static one => one.Name == "d"))
        {
            await cluster.RunAsync("member remove d");
        }
    });

    // Each keyspace either returns with all its writes, or the plan announces its loss and the backup replaces it.
    private static async Task RecoverAsync(ShapeCluster cluster, string backups)
    {
        await cluster.LoseAsync("c", "d");
        string text = "";
        await Eventually.HoldsAsync(async () =>
        {
            (text, JsonNode plan) = await PlanAsync(cluster);
            Assert.Equal(["a", "b"], plan["survivors"]!.AsArray().Select(static one => $"{one!["name"]}"));
            Assert.NotEmpty(plan["lostSites"]!.AsArray());
        });
        KindShape[] lost = [.. ShapeCluster.Shapes.Where(shape => text.Split('\n').Any(line =>
            line.StartsWith($"{shape.Name} ", StringComparison.Ordinal)
            && line.Contains("all its data", StringComparison.Ordinal)))];
        Assert.DoesNotContain(lost, static shape => shape.SurvivesTwoLosses);

        await Eventually.HoldsAsync(async () =>
        {
            if ((string?)(await PlanAsync(cluster)).Plan["code"] is not { } code) { return; }
            string output = (await cluster.TryRunAsync($"recover --confirm {code}")).Output;
            Assert.Contains("The recovery is complete", output, StringComparison.Ordinal);
        });
        foreach (KindShape shape in lost)
        {
            await cluster.RunAsync($"keyspace delete {shape.Name} --yes --timeout 120");
            await cluster.RunAsync($"restore {backups} --keyspace {shape.Name} --replicas 1");
        }

        await cluster.ServesAsync("b");
        await Eventually.HoldsAsync(
            async () => Assert.DoesNotMatch("recover|quorum", (await cluster.TryRunAsync("cluster status")).Output));
        await cluster.RunAsync($"backup --all --to {backups}-after");
        await cluster.JoinAsync("c");
        await cluster.JoinAsync("e");
        await cluster.SettleAsync();
        await cluster.ServesAsync("e");
    }

    // Both lags are infinite until a member has all that was written before it started.
    private static Task AwaitStandbyAsync(ShapeCluster cluster) => Eventually.HoldsAsync(async () =>
    {
        foreach (string member in South) { Assert.Matches("standby-state .*consistent", cluster.LogOf(member)); }
        foreach (string page in await cluster.GetAsync("/metrics", South))
        {
            Assert.Matches("\nquorate_standby_lag_seconds [0-9]", page);
            Assert.Contains("\nquorate_s3_standby_lag_seconds 0\n", page, StringComparison.Ordinal);
        }
    });

    // The command refuses until the survivors have noticed the silence, and if the plan has changed.
    private static async Task TakeOverAsync(ShapeCluster cluster)
    {
        (int code, string output) = (0, "");
        await Eventually.HoldsAsync(async () =>
        {
            (string text, JsonNode plan) = await PlanAsync(cluster);
            Assert.Equal(South, plan["survivors"]!.AsArray().Select(static one => $"{one!["name"]}"));
            Assert.True((bool)plan["takeover"]!, text);
            Assert.True((bool)plan["keepsTransactions"]!, text);
            Assert.Empty(plan["lostSites"]!.AsArray());
            Assert.DoesNotMatch("all its data|An object that lacks a chunk", text);
            (code, output) = await cluster.TryRunAsync($"recover --yes {plan["code"]}");
            Assert.DoesNotContain("Nothing was changed", output, StringComparison.Ordinal);
        });
        Assert.True(code == 0, output);
        Assert.Contains("all shards serve again", output, StringComparison.Ordinal);
    }

    private static async Task KeepsQuotaAsync(
        ShapeCluster cluster, KindShape shape, Ledger ledger, KindConnection client)
    {
        await cluster.RunAsync($"keyspace update {shape.Name} --quota-bytes 1 --timeout 120");
        await Eventually.HoldsAsync(async () =>
        {
            Assert.NotEqual([Answer.Done], await ledger.AppendAsync(client, 10));
            Assert.Equal(10, (await cluster.TryRunAsync($"health --keyspace {shape.Name}")).Code);
            Assert.Matches(
                $"quorate_health_check_failing{{check=\"(quota|alarm)\",keyspace=\"{shape.Name}\"}} 1",
                Assert.Single(await cluster.GetAsync($"/keyspaces/{shape.Name}/metrics")));
        });
        await cluster.RunAsync($"keyspace update {shape.Name} --quota-bytes 1GB --timeout 120");
        using RpcClient admin = cluster.Admin(shape);
        await Eventually.HoldsAsync(async () =>
        {
            foreach (AlarmMember alarm in (await admin.CallAsync(Rpcs.Alarm, new(), Eventually.Deadline)).Alarms)
            {
                var disarm = new AlarmRequest { MemberID = alarm.MemberID, Alarm = alarm.Alarm };
                disarm.Action = AlarmRequest.Types.AlarmAction.Deactivate;
                await admin.CallAsync(Rpcs.Alarm, disarm, Eventually.Deadline);
            }

            Assert.Equal([Answer.Done], await ledger.AppendAsync(client, 10));
        });
        await ledger.CheckAsync(client);
    }

    private static async Task<(string Text, JsonNode Plan)> PlanAsync(ShapeCluster cluster)
    {
        string text = await cluster.RunAsync("recover --dry-run --format json");
        return (text, JsonNode.Parse(text.Trim().Split('\n')[^1])!);
    }

    // All that makes up the shapes, except for the replication factors.
    private static async Task<string[]> DescribeAsync(ShapeCluster cluster, string member)
    {
        var lines = new ConcurrentBag<string>();
        await cluster.ForEachAsync(member, async (shape, ledger, client) =>
        {
            await ledger.CheckAsync(client);
            KeyspaceInfo one = (await cluster.FindAsync(shape))!;
            lines.Add(
                $"{one.Name} {one.Kind} {one.Groups} {one.ErasureData}+{one.ErasureParity} W={one.Write} R={one.Read} "
                + string.Concat(one.Sites.Select(static site => $"[{site.Region}]"))
                + await shape.Kind.SettingsAsync(client));
        });
        return [.. lines.Order(StringComparer.Ordinal)];
    }

    private static async Task<Member[]> MembersAsync(ShapeCluster cluster)
    {
        using RpcClient client = cluster.Admin();
        return [.. (await client.CallAsync(Rpcs.MemberList, new MemberListRequest(), Eventually.Deadline)).Members];
    }

    // A page lacks the gauges of placement if the node is busy.
    private static int? Gauge(string page, string name) =>
        page.Split('\n').FirstOrDefault(line => line.StartsWith($"{name} ", StringComparison.Ordinal)) is { } sample
            ? int.Parse(sample[name.Length..], CultureInfo.InvariantCulture)
            : null;
}
