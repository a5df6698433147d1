using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Safety;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests.Safety;

/// <summary>The limits of growth, on invented facts with disks of 20 GiB and on real servers.</summary>
public sealed class GrowthLimitTests
{
    private static readonly RedisSample Kind = new();

    [Theory]
    [InlineData(1, 0, 4, 100)]
    [InlineData(3, 0, 4, 3)]
    [InlineData(9, 3, 0, 3)]
    public void A_cluster_with_room_has_no_finding(int members, int replicas, long gib, long rate) =>
        Assert.Empty(Limits(members, replicas, new Used("redis", gib, rate)));

    [Theory]
    [InlineData(4, 0, false)]
    [InlineData(4, 3, true)]
    [InlineData(8, 0, true)]
    public void Members_without_added_capacity_raise_an_alert_only_if_it_matters(int members, long gib, bool warns)
    {
        SafetyFinding found = Assert.Single(Limits(members, 0, new("kafka", gib), new("redis", gib)));
        Assert.Equal(warns ? "warning" : "note", SafetyVerdict.WordOf(found.Level));
        Assert.Equal(
            "quorate keyspace update kafka --replicas 3 && quorate keyspace update redis --replicas 3", found.Command);
    }

    [Theory]
    [InlineData("redis", "to shard it", "update redis --shards 6")]
    [InlineData("kafka", "to shard it", "update kafka --shards 6")]
    [InlineData("dynamodb", "to shard it", "update dynamodb --shards 6")]
    [InlineData("etcd", "stay on one shard, so delete some keys", "create etcd-2 --kind etcd")]
    [InlineData("amqp", "stay on one shard, so delete some queues", "create amqp-2 --kind amqp")]
    [InlineData("s3", "stay on one shard, so delete some buckets", "create s3-2 --kind s3")]
    public void A_large_or_busy_shard_gets_the_remedy_of_its_kind(string kind, string advice, string command) =>
        Assert.All([new Used(kind, Gib: 5), new Used(kind, Rate: 4)], used =>
        {
            SafetyFinding found = Assert.Single(Limits(3, 0, used));
            Assert.Equal((SafetyLevel.Warning, $"quorate keyspace {command}"), (found.Level, found.Command));
            Assert.Contains(advice, found.Text, StringComparison.Ordinal);
        });

    [Fact]
    public void The_named_factor_keeps_the_tolerance_of_an_erasure_code()
    {
        Assert.Equal(
            "quorate keyspace update s3 --replicas 5", Assert.Single(Limits(6, 0, new Used("s3", Parity: 2))).Command);
        Assert.Empty(Limits(7, 0, new Used("s3", Parity: 3)));
    }

    [Fact]
    public void Standby_members_that_add_no_capacity_are_named()
    {
        Assert.Matches(
            "each of the 4 standby members .* --replicas 3",
            Assert.Single(Judge(3, 0, standbys: 4, [new("redis")])).Text);
        Assert.Empty(Judge(3, 0, standbys: 3, [new("redis")]));
        Assert.Empty(Judge(1, 0, standbys: 4, [new("redis")]));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_named_transfer_works_at_a_member_that_does_not_lead()
    {
        await using var cluster = new KindCluster([Kind], "a", "b");
        await cluster.CreateAsync();
        await Eventually.HoldsAsync(
            () => cluster.RunAsync("member move-leader b --keyspace redis", "member move-leader a --keyspace redis"));
    }

    [Fact]
    public void Too_few_members_and_too_few_shards_are_named()
    {
        Assert.Matches("add members", Assert.Single(Limits(3, 0, new("etcd", 4), new("s3", 4), new("amqp", 4))).Text);
        Assert.Matches("add little capacity.*--shards 18", Assert.Single(Limits(9, 3, new Used("redis", 2))).Text);
    }

    [Fact]
    public void The_named_transfer_relieves_a_leader_of_two_busy_keyspaces()
    {
        Used[] used = [new("amqp", Rate: 4), new("redis", Rate: 3)];
        Assert.Equal("quorate member move-leader 2 --keyspace amqp", Assert.Single(Limits(3, 0, used)).Command);
        Assert.Empty(Limits(3, 0, used[0] with { Leader = 2 }, used[1]));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_named_command_makes_a_fourth_member_add_capacity()
    {
        await using var cluster = new KindCluster([Kind], "a", "b", "c", "d");
        await cluster.CreateAsync();
        await FollowAsync(cluster, "note: each of the 4 members stores all of default, redis");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_named_command_shards_a_large_keyspace_unless_it_is_a_cache()
    {
        await using var cluster = new KindCluster([Kind], "a")
        {
            Machine = new() { Space = static () => new(64 << 20, 64 << 20) },
        };
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(Kind, "a");
        await new Ledger(Kind).BeginAsync(client);
        var random = new Random(1);
        for (int i = 0; i < 200; i++) { await SendAsync("SET", $"key{i}", random.GetHexString(100_000)); }
        await SendAsync("CONFIG", "SET", "maxmemory", "1gb");
        await Eventually.HoldsAsync(
            async () => Assert.Matches("a cache cannot be split", await cluster.RunAsync("cluster status")));
        await SendAsync("CONFIG", "SET", "maxmemory", "0");
        await FollowAsync(cluster, @"warning: shard 2 \(redis\) has .* must fit on a disk of 64 MiB; to shard");

        async Task SendAsync(params string[] words)
        {
            await client.SendAsync(RedisSample.Command(words));
            Assert.Equal("+OK", await client.ReadLineAsync());
        }
    }

    private static async Task FollowAsync(KindCluster cluster, string expected)
    {
        await Eventually.HoldsAsync(async () => Assert.Matches(expected, await cluster.RunAsync("cluster status")));
        string command = Assert.Single(await LimitsAsync())!["command"]!.GetValue<string>();
        await cluster.RunAsync([.. command.Split(" && ").Select(static one => one["quorate ".Length..])]);
        await Eventually.HoldsAsync(async () => Assert.Empty(await LimitsAsync()));

        async Task<IEnumerable<JsonNode?>> LimitsAsync() =>
            (JsonNode.Parse(await cluster.RunAsync("cluster status -f json"))!["safety"]!["findings"]?.AsArray() ?? [])
            .Where(static one => (string?)one!["check"] == "growth");
    }

    private static IEnumerable<SafetyFinding> Limits(int members, int replicas, params Used[] keyspaces) =>
        Judge(members, replicas, standbys: 0, keyspaces);

    private static IEnumerable<SafetyFinding> Judge(int members, int replicas, int standbys, Used[] keyspaces)
    {
        Catalog kinds = DoorTable.Kinds.Catalog;
        ulong[] ids = [.. Enumerable.Range(1, members + standbys).Select(static id => (ulong)id)];
        ImmutableArray<Placement> on =
        [
            .. from id in ids.Take(replicas == 0 ? members : replicas)
               select new Placement(new(id), new(id), ReplicaRole.Voter),
        ];
        (PlacementTable table, KeyspaceList list) = (PlacementTable.Empty, KeyspaceList.Empty);
        foreach (Used used in keyspaces)
        {
            table = table.With(new(ShardOf(used), on, new(1), on, new(1)) { ReplicationFactor = replicas });
            list = list.With(new(used.Kind, ShardOf(used), kinds.Find(used.Kind)!.Id, [], 0)
            {
                Erasure = used.Parity == 0 ? default : new(4, used.Parity),
            });
        }

        var map = new PlacementReport(table, [.. ids.Select(FactsOf)]) { Keyspaces = list };
        return SafetyModel.Judge(new(map) { Kinds = kinds }).Findings.Where(one => one.Check == SafetyCheck.Growth);

        ShardId ShardOf(Used used) => new((ulong)Array.IndexOf(keyspaces, used) + 2);

        ReplicaLoad Held(Used used, ulong id) =>
            new(ShardOf(used), used.Gib << 30, used.Leader == id) { RecentRate = used.Rate << 20 };

        NodeFacts FactsOf(ulong id) => new(
            new MemberTraits(new(id), "", 1) { Standby = id > (ulong)members ? StandbyRole.Standby : StandbyRole.None })
        {
            IsVoter = id <= (ulong)members,
            Load = new(20L << 30, 8L << 30, 0, [.. keyspaces.Select(used => Held(used, id))]),
        };
    }

    // A keyspace with the name of its kind. The rate is in MiB per second.
    private sealed record Used(string Kind, long Gib = 0, long Rate = 0, ulong Leader = 1, int Parity = 0);
}
