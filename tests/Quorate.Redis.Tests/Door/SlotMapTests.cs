using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Three members serve six shards to cluster clients.</summary>
public sealed class SlotMapTests
{
    private const int Keys = 60;

    private readonly DoorCluster _cluster = new(shards: 6);

    [Fact]
    public async Task Moving_leaders_replicas_and_automatic_splits_do_not_change_the_map()
    {
        SetShards(merged: 2);
        await PublishAsync(0, 1, 2);
        string before = await SlotsAsync();
        Assert.Equal("012", Masters(before));

        for (int shard = 0; shard < 6; shard++) { _cluster.Shards[shard].OtherLeader = new(3); }
        _cluster.Members[1].LacksSecondShard = true;
        SetShards(merged: 1);
        Tick(SlotMapKeeper.FailoverTicks + 1);
        Assert.Equal(before, await SlotsAsync());
    }

    [Fact]
    public async Task A_short_restart_changes_nothing_and_no_listing_is_refused()
    {
        string before = await BeginAsync();
        _cluster.Members[2].IsDead = true;
        Tick(SlotMapKeeper.FailoverTicks - 1);
        _cluster.Members[2].IsDead = false;
        Tick(SlotMapKeeper.FailoverTicks);
        Assert.Equal(before, await SlotsAsync());
        Assert.Equal(Keys, await CountAsync(Masters(before), "KEYS *"));
    }

    [Theory]
    [InlineData("DBSIZE")]
    [InlineData("KEYS *")]
    [InlineData("SCAN 0 COUNT 100")]
    public async Task After_any_failovers_every_earlier_map_gives_all_keys_or_an_error(string listing)
    {
        List<string> maps = [Masters(await BeginAsync())];
        var random = new Random(1);
        for (int step = 0; step < 16; step++)
        {
            char number = step < 2 ? '2' : "012"[random.Next(3)];
            DoorCluster.Member member = _cluster.Members[number - '0'];
            foreach (bool isAway in (bool[])[true, false])
            {
                if (step % 2 == 0) { member.IsDead = isAway; }
                else { _cluster.SetMode(member, isAway ? MemberMode.Maintenance : MemberMode.Full); }
                Tick(SlotMapKeeper.FailoverTicks);
                maps.Add(Masters(await SlotsAsync()));
                Assert.Equal(2, maps[^1].Length);
                if (isAway || step % 2 == 1) { Assert.Equal(!isAway, maps[^1].Contains(number)); }
                Assert.Equal(Keys, await CountAsync(maps[^1], listing));
            }

            foreach (string map in maps)
            {
                int? count = await CountAsync(map, listing);
                Assert.True(listing[0] == 'S' ? count >= Keys : count is null or Keys, $"{count} keys in step {step}");
            }
        }
    }

    [Fact]
    public async Task An_operator_gives_a_returned_member_slots_again()
    {
        await BeginAsync();
        _cluster.Members[2].IsDead = true;
        Tick(SlotMapKeeper.FailoverTicks);
        _cluster.Members[2].IsDead = false;
        Tick(1);
        RespClient replica = _cluster.Connect(2, isCluster: true);
        Assert.Equal($"+OK :{Keys}", await replica.DoTogether("READONLY", "DBSIZE"));

        RespClient old = _cluster.Connect(0, isCluster: true);
        Assert.Equal("+OK", await replica.Do("CLUSTER RESET"));
        Assert.Equal("012", Masters(await SlotsAsync()));
        Assert.Equal(Keys, await CountAsync("012", "DBSIZE"));
        Assert.StartsWith("-CLUSTERDOWN ", await old.Do("DBSIZE"), StringComparison.Ordinal);
        Assert.StartsWith(":", await old.Do("DBSIZE"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_connection_that_has_sent_a_key_of_another_master_scans_all_keys(bool isPipelined)
    {
        await BeginAsync();
        RespClient client = _cluster.Connect(1, isCluster: true);
        string[] own = await ListAsync("KEYS *");
        string other = Enumerable.Range(0, Keys).Select(static i => $"k{i}").Except(own).First();
        string[] routed = [.. own.Select(static key => $"GET {key}")];
        await client.DoTogether([.. routed, "PUBLISH b 1", "EVAL return(1) 0", "CONFIG GET timeout"]);
        Assert.Equal(own, await ListAsync("SCAN 0 COUNT 100"));

        string replies = await client.DoTogether([.. isPipelined ? routed : [], $"INCR {other}"]);
        Assert.EndsWith(":2", replies, StringComparison.Ordinal);
        Assert.Equal(Keys, (await ListAsync("SCAN 0 COUNT 100")).Length);
        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("KEYS *"), StringComparison.Ordinal);

        await client.Do("CLUSTER SLOTS");
        Assert.Equal(own, await ListAsync("SCAN 0 COUNT 100"));

        async Task<string[]> ListAsync(string listing) =>
            [.. Regex.Matches(await client.Do(listing), @"k\d+").Select(static key => key.Value).Order()];
    }

    // This is how ioredis behaves once it has forgotten a master whose connection was closed.
    [Theory]
    [InlineData("GET k")]
    [InlineData("MULTI;GET k;EXEC")]
    [InlineData("BRPOP k 0.001")]
    public async Task A_client_that_misroutes_cannot_count_until_its_host_has_fetched_the_map(string lines)
    {
        await BeginAsync();
        string own = await _cluster.Connect(1, isCluster: true).Do("KEYS *");
        string key = Enumerable.Range(10, 50).Select(static i => $"k{i}").First(one => !own.Contains(one));
        _cluster.Shards.Clock.Pass(TimeSpan.FromMinutes(1));
        RespClient client = _cluster.Connect(1, isCluster: true);
        Assert.DoesNotContain("MOVED", await client.DoTogether(lines.Replace(" k", $" {key}").Split(';')));

        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("DBSIZE"), StringComparison.Ordinal);
        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("KEYS *"), StringComparison.Ordinal);
        Assert.StartsWith("-MOVED ", await client.Do($"GET {key}"), StringComparison.Ordinal);
        Assert.Equal("$1 1", await client.Do($"GET {key}")); // A plain client goes on.
        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("KEYS *"), StringComparison.Ordinal);

        _cluster.Shards.Clock.Pass(TimeSpan.FromMinutes(1));
        await _cluster.Connect(2, isCluster: true).Do("CLUSTER SLOTS");
        Assert.Equal(own, await client.Do("KEYS *"));
    }

    [Fact]
    public async Task A_former_master_lists_all_keys_for_a_client_that_knows_it_as_a_replica()
    {
        await BeginAsync();
        _cluster.SetMode(_cluster.Members[2], MemberMode.Maintenance);
        Tick(1);
        Assert.EndsWith($":{Keys}", await _cluster.Connect(2, isCluster: true).DoTogether("CLUSTER NODES", "DBSIZE"));

        _cluster.Shards.Clock.Pass(TimeSpan.FromMinutes(1));
        RespClient client = _cluster.Connect(2, isCluster: true);
        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("DBSIZE"), StringComparison.Ordinal);
        Assert.StartsWith("-CLUSTERDOWN ", await client.Do("DBSIZE"), StringComparison.Ordinal);
        _cluster.Shards.Clock.Pass(TimeSpan.FromMinutes(1));
        await _cluster.Connect(0, isCluster: true).Do("CLUSTER SLOTS");
        Assert.Equal($":{Keys}", await client.Do("DBSIZE"));
    }

    [Fact]
    public async Task A_new_member_gets_slots()
    {
        await PublishAsync(0, 1);
        Assert.Equal("01", Masters(await SlotsAsync()));
        await PublishAsync(2);
        Tick(1);
        Assert.Equal("012", Masters(await SlotsAsync()));
    }

    [Fact]
    public async Task The_slots_are_divided_again_once_an_operator_has_added_all_shards()
    {
        SetShards(merged: 5);
        await PublishAsync(0, 1, 2);
        string before = await SlotsAsync();
        SetShards(merged: 3, wanted: 6);
        Tick(1);
        Assert.Equal(before, await SlotsAsync());
        SetShards(merged: 1);
        Assert.Equal("012", Masters(await SlotsAsync()));
    }

    [Fact]
    public async Task During_an_upgrade_no_map_is_stored()
    {
        _cluster.Level = FeatureLevel.FifthRelease;
        await PublishAsync(0, 1, 2);
        Assert.Equal("0", Masters(await SlotsAsync()));
        Assert.Null(_cluster.Members[0].Door.SlotMap.ReadNow());
    }

    // Returns the numbers of the masters. A master directly follows the last slot of its range.
    private static string Masters(string slots) => string.Concat(
        Regex.Matches(slots, @":\d+ \*4 \$5 host(\d)").Select(static one => one.Groups[1].Value[0]).Distinct().Order());

    // Shows the first shards as one, which they were before their splits.
    private void SetShards(int merged, int wanted = 0)
    {
        KeyspaceGroup[] all =
            [.. Enumerable.Range(0, 6).Select(i => new KeyspaceGroup(new((ulong)i + 2), SlotRange.Part(i, 6)))];
        KeyspaceGroup first = all[0] with { Slots = new(0, all[merged - 1].Slots.Last) };
        KeyspaceList list = _cluster.Shards.Keyspaces;
        _cluster.Shards.Keyspaces =
            new(list.Next,
                [list.Find("cache")! with { Groups = [first, .. all[merged..]], TargetShardCount = wanted }]);
    }

    private async Task PublishAsync(params int[] members)
    {
        for (int shard = 0; shard < 6; shard++) { _cluster.Shards[shard].OtherLeader = new(1); }
        foreach (int number in members)
        {
            DoorCluster.Member member = _cluster.Members[number];
            var place = new ByteWriter();
            ServingNodes.Write(place, member.Node, $"host{number}", 7000);
            await member.ProposeAsync(new(2), place.ToArray(), TestContext.Current.CancellationToken);
            member.Door.AddressPublisher = static _ => Task.FromResult(true);
        }
    }

    private async Task<string> BeginAsync()
    {
        await PublishAsync(0, 1, 2);
        await _cluster.Connect(0, isCluster: true)
            .DoTogether([.. Enumerable.Range(0, Keys).Select(i => $"SET k{i} 1")]);
        string slots = await SlotsAsync();
        Tick(1);
        return slots;
    }

    private void Tick(int seconds)
    {
        DoorCluster.Member[] alive = [.. _cluster.Members.Where(static member => !member.IsDead)];
        if (_cluster.Members[0].IsDead) { _cluster.Shards[0].OtherLeader = alive[0].Node; }
        for (; seconds > 0; seconds--) { Array.ForEach(alive, static member => member.Door.SlotMap.Tick()); }
    }

    // Returns the map, which all members must give.
    private async Task<string> SlotsAsync()
    {
        var maps = new HashSet<string>(StringComparer.Ordinal);
        foreach (DoorCluster.Member member in _cluster.Members.Where(static member => !member.IsDead))
        {
            maps.Add(await new RespClient(member.Door, isCluster: true).Do("CLUSTER SLOTS"));
        }

        return Assert.Single(maps);
    }

    // Returns how many keys new connections to some masters list, or null if one is refused.
    private async Task<int?> CountAsync(string masters, string listing)
    {
        int count = 0;
        foreach (char master in masters)
        {
            string reply = await _cluster.Connect(master - '0', isCluster: true).Do(listing);
            if (reply.StartsWith("-CLUSTERDOWN ", StringComparison.Ordinal)) { return null; }
            count += reply[0] == ':' ? int.Parse(reply[1..], provider: null) : reply.Count(static c => c == 'k');
        }

        return count;
    }
}
