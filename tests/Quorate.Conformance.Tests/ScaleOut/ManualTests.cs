using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quorate.Conformance.Tests.Redis;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>An operator follows docs/operations/scaling.md, with the command line and the metrics.</summary>
[Trait("Category", "Long")]
[ExpectsErrors("outage")]
public sealed class ManualTests(ITestOutputHelper output) : IDisposable
{
    private const int Groups = 4; // Of the Redis keyspace, before its split.
    private const int ValueBytes = 100_000;
    private const int FewWrites = 20;
    private const int MostWrites = 50_000;

    private static readonly TimeSpan BetweenWrites = TimeSpan.FromMilliseconds(10);

    private readonly Racks _racks = new();
    private readonly string _value = Convert.ToHexString(RandomNumberGenerator.GetBytes(ValueBytes)); // No copy of it is smaller than those bytes.
    private int _written; // Keys of the Redis keyspace that were acknowledged.

    public void Dispose() => _racks.Dispose();

    // Goal: each command does and says what the page tells, the metrics agree, and nothing that was acknowledged is lost. A Redis client that writes while the cluster grows, a group
    // is split and a member is emptied gets no error. Method: one cluster for all of it, since most of the time goes into making one.
    [Fact]
    public async Task A_cluster_grows_splits_a_group_empties_a_member_and_loses_a_rack()
    {
        await BeginAsync();
        using var stop = new CancellationTokenSource();
        Task writer = Task.Factory.StartNew(() => Write(stop.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            await GrowAsync();
            ulong child = await SplitAsync();
            await DrainLeaderAsync(child);
            int enough = Volatile.Read(ref _written) + FewWrites;
            await Eventually.HoldsAsync(() => Assert.True(Volatile.Read(ref _written) >= enough || writer.IsCompleted, "the client gets no answers"));
        }
        finally
        {
            await stop.CancelAsync();
            await writer;
        }

        (ServerProcess away, ServerProcess dead) = await LoseRackAsync();
        await RecoverAsync(away, dead);
        output.WriteLine($"{_written} keys were written meanwhile");
    }

    private async Task BeginAsync()
    {
        ServerProcess.StartAll(_racks.Servers);
        await _racks.UntilAsync(() => Assert.Equal(["west/rack0", "west/rack1", "west/rack2"], _racks.Servers.Select(server => _racks.Of(server).Zone)));
        await _racks.DoAsync("keyspace update default --copies 3");
        await CreateAsync($"{Racks.Keyspace} --kind redis --groups {Groups} --copies 3");
        await CreateAsync("single --copies 1");
        await _racks.DoAsync("kv put --keyspace single key alone");
        using var client = new KeyValues(_racks.Servers[0]);
        await client.PutAsync("key", _value);
        await _racks.UntilAsync(() => DemandRefusal("member drain n2", "2 members would remain"));
    }

    private async Task GrowAsync()
    {
        long version = 0;
        await _racks.UntilAsync(async () => version = await _racks.MetricAsync(_racks.Planner, "quorate_map_version"));
        _racks.Grow();
        await _racks.UntilAsync(async () =>
        {
            _racks.DemandRest();
            Assert.Equal([1, 1, 1, 2, 2, 2], _racks.Servers.Select(server => _racks.Of(server).Weight));
            Assert.All(_racks.Servers.Skip(3), server => Assert.True(_racks.Of(server).Copies > 1, $"{server.Name} has only what all have"));

            // Three copies of default and of each group but the first, which all six have; and the single one.
            Assert.Equal((3 * Groups) + 6 + 1, _racks.Status.Members.Sum(static member => member.Copies));
            long now = await _racks.MetricAsync(_racks.Planner, "quorate_map_version");
            Assert.True(now > version, $"the map is as of {now}, and was as of {version}");
            foreach (ServerProcess server in _racks.Servers)
            {
                Assert.Equal(now, await _racks.MetricAsync(server, "quorate_map_version"));
                Assert.Equal(_racks.Of(server).Copies, await _racks.MetricAsync(server, "quorate_groups"));
            }

            await DemandMetricsAsync(underReplicated: 0, withoutMajority: 0);
            Assert.All((await _racks.KeyspaceAsync(Racks.Keyspace)).Parts.Skip(1), part => Assert.Equal(3, part.Members.Select(id => _racks.Of(_racks[id]).Zone).Distinct().Count()));
            Assert.Contains(
                $"{Groups + 2} shards: fully replicated, all replicas in place",
                _racks.Run("cluster status").Succeeded(), StringComparison.Ordinal);
        });
    }

    // Gives the new shard.
    private async Task<ulong> SplitAsync()
    {
        ulong parent = (await _racks.KeyspaceAsync(Racks.Keyspace)).Parts[^1].Shard;
        Assert.Matches($@"\n{parent} +big +12288-16383 ", await _racks.DoAsync("shard list"));

        // Refused while its members change. It cannot be split twice at one slot, so an answer that is lost does no harm.
        ulong child = 0;
        string? told = null;
        await _racks.UntilAsync(async () =>
        {
            Tool.Result result = _racks.Run($"shard split {parent} --at 14000");
            if (result.ExitCode == 0) { told = result.Output; }
            GroupInfo last = (await _racks.KeyspaceAsync(Racks.Keyspace)).Parts[^1];
            Assert.True(last is { FirstSlot: 14_000, IsBegun: false }, result.Error);
            child = last.Shard;
        });
        if (told is not null) { Assert.Equal($"shard {parent} split: shard {child} has slots 14000 to 16383\n", told); }
        Assert.Matches($@"\n{parent} +big +12288-13999 ", await _racks.DoAsync("shard list"));
        Assert.Matches($@"\n{child} +big +14000-16383 ", await _racks.DoAsync($"shard show {child}"));
        return child;
    }

    private async Task DrainLeaderAsync(ulong shard)
    {
        ServerProcess drained = _racks.Planner;
        await _racks.UntilAsync(async () =>
        {
            GroupInfo group = (await _racks.KeyspaceAsync(Racks.Keyspace)).Parts.Single(part => part.Shard == shard);
            drained = _racks[group.Leader == 0 ? group.Members[0] : group.Leader]; // Who does not hold a new group hears only in some seconds who leads it.
        });
        Assert.EndsWith(
            $"the member is empty; to remove it, run: quorate member remove {drained.Name}\n",
            await _racks.DoAsync($"member drain {drained.Name} --timeout 100"), StringComparison.Ordinal);
        await _racks.UntilAsync(async () =>
        {
            Assert.Equal(0, await _racks.MetricAsync(drained, "quorate_groups"));
            Assert.Matches($@" {drained.Name} +west/rack\d +empty, may be removed +0 +0 +0 B ", _racks.Run("cluster status").Succeeded());
        });
        await DemandDataAsync(drained);

        // From here on each member answers `cluster status` itself, so also the one that misses others at once.
        long sent = await SentBytesAsync();
        await _racks.DoAsync("keyspace update default --copies all");
        await _racks.UntilAsync(() => DemandOwnersAsync([.. _racks.Servers.Where(server => server != drained)]));

        // Whoever answers, it knows of groups that it does not hold too.
        await _racks.UntilAsync(() => Assert.DoesNotMatch(" none | 0 B ", _racks.Run("shard list").Succeeded()));
        Assert.Equal(
            $"member {drained.Name} is no longer draining\n", await _racks.DoAsync($"member undrain {drained.Name}"));
        await Eventually.HoldsAsync(async () => Assert.InRange(await SentBytesAsync() - sent, 3 * ValueBytes, long.MaxValue));
    }

    // The rack with the keyspace that has a single copy. Its holder is switched off with notice, the other member dies.
    private async Task<(ServerProcess Away, ServerProcess Dead)> LoseRackAsync()
    {
        ServerProcess away = await HolderOfSingleAsync();
        await _racks.DoAsync($"member maintenance {away.Name} --for 30m");
        await Eventually.HoldsAsync(async () =>
        {
            ServerProcess holder = await HolderOfSingleAsync();
            if (holder == away) { return; }
            await _racks.DoAsync($"member maintenance {away.Name} --end");
            await _racks.DoAsync($"member maintenance {(away = holder).Name} --for 30m");
            Assert.Fail("the single copy goes on moving");
        });
        ServerProcess dead = _racks.NeighbourOf(away);
        int[] before = [.. _racks.Servers.Select(static server => server.Log.Length)];
        away.Kill();
        dead.Kill();
        await _racks.UntilAsync(() => DemandRefusal($"member remove {away.Name}", "unhealthy cluster"));

        // What all members hold stays with the dead: default, and the first group.
        await _racks.UntilAsync(() => Assert.True(_racks.Of(dead) is { IsLost: true, Copies: 2, Leads: 0 }, $"not replaced: {_racks.Status}"));
        Assert.False(_racks.Of(away).IsLost);
        Assert.All(_racks.Servers.Zip(before), pair => Assert.DoesNotMatch($"reason=repair .* from={_racks.Of(away).Id:x} ", pair.First.Log[pair.Second..]));
        await _racks.UntilAsync(
            () => Assert.Matches(
                $@" {away.Name} +west/rack\d +unreachable for [^;]+; maintenance, \d+ min left ",
                _racks.Run("cluster status").Output));

        Assert.Equal(
            $"member {away.Name} has left maintenance\n",
            await _racks.DoAsync($"member maintenance {away.Name} --end"));
        await _racks.UntilAsync(async () =>
        {
            Assert.True(_racks.Of(away) is { IsLost: true, Copies: 3 }, $"not replaced: {_racks.Status}");
            await DemandMetricsAsync(underReplicated: 3, withoutMajority: 1);
            Tool.Result status = _racks.Run("cluster status");
            Assert.Equal((int)ExitCode.Unhealthy, status.ExitCode);
            Assert.Contains(
                "1 has lost quorum and is unavailable, 3 are under-replicated", status.Output,
                StringComparison.Ordinal);
            Assert.Matches($@"\nsingle +\d+ +1 +{away.Name} .* no quorum", status.Output);
        });
        await DemandDataAsync(_racks.Planner);
        await _racks.UntilAsync(() => DemandOwnersAsync([_racks.Planner]));
        return (away, dead);
    }

    // One comes back, the other one is given up.
    private async Task RecoverAsync(ServerProcess away, ServerProcess dead)
    {
        away.Start();
        Assert.Contains(
            "the member is empty", await _racks.DoAsync($"member drain {dead.Name} --timeout 100"),
            StringComparison.Ordinal);
        await _racks.UntilAsync(() =>
        {
            if (_racks.Status.Members.Any(member => member.Name == dead.Name)) { _racks.Run($"member remove {dead.Name}").Succeeded(); }
        });
        away.WaitUntilReady();
        await _racks.UntilAsync(async () =>
        {
            _racks.DemandRest();
            Assert.Equal(5, _racks.Status.Members.Count);
            Assert.True(_racks.Of(away).Copies >= Groups + 2, $"its rack has not a copy of everything again: {_racks.Status}");
            await DemandMetricsAsync(underReplicated: 0, withoutMajority: 0);
            _racks.Run("cluster status").Succeeded();
            Assert.Matches(
                @"^(nothing to do: all replicas are in place\n|KEYSPACE .*\n(.* transfer leadership from .*\n)+)$",
                _racks.Run("cluster plan").Succeeded());
        });
        await DemandDataAsync(away);
        Assert.Contains("alone", await _racks.DoAsync("kv get --keyspace single key"), StringComparison.Ordinal);
    }

    // Any answer but OK ends the test.
    private void Write(CancellationToken stop)
    {
        using RedisClient client = _racks.Connect(_racks.Servers[0]);
        for (int i = 0; i < MostWrites && !stop.WaitHandle.WaitOne(BetweenWrites); i++)
        {
            Assert.Equal("OK", client.Do("SET", Key(i), Key(i)));
            Volatile.Write(ref _written, i + 1);
        }
    }

    private Task CreateAsync(string arguments) => Eventually.HoldsAsync(async () =>
    {
        Tool.Result result = _racks.Run($"keyspace create {arguments}");
        if (result.ExitCode != 0) { await _racks.KeyspaceAsync(arguments.Split(' ')[0]); } // An answer may have been lost.
    });

    private async Task<ServerProcess> HolderOfSingleAsync()
    {
        ulong holder = 0;
        await _racks.UntilAsync(async () =>
        {
            _racks.DemandRest();
            holder = Assert.Single((await _racks.KeyspaceAsync("single")).Members);
        });
        return _racks[holder];
    }

    private async Task<long> SentBytesAsync()
    {
        long sent = 0;
        await Eventually.HoldsAsync(async () => sent = (await Task.WhenAll(_racks.Servers.Select(server => _racks.MetricAsync(server, "quorate_move_bytes_total")))).Sum());
        return sent;
    }

    private void DemandRefusal(string line, string reason)
    {
        Tool.Result result = _racks.Run(line);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.Equal((int)ExitCode.Precondition, result.ExitCode);
    }

    private async Task DemandMetricsAsync(int underReplicated, int withoutMajority)
    {
        Assert.Equal(underReplicated, await _racks.MetricAsync(_racks.Planner, "quorate_shards_under_replicated"));
        Assert.Equal(withoutMajority, await _racks.MetricAsync(_racks.Planner, "quorate_shards_without_majority"));
    }

    // Nothing writes what is lost a second time: asking again helps only against an election.
    private async Task DemandDataAsync(ServerProcess server)
    {
        using var store = new KeyValues(server);
        await Eventually.HoldsAsync(async () => Assert.Equal(_value, await store.GetAsync("key")));
        using RedisClient redis = _racks.Connect(server);
        foreach (string[] keys in Enumerable.Range(0, Volatile.Read(ref _written)).Select(Key).Chunk(500))
        {
            await Eventually.HoldsAsync(() => Assert.Equal($"[{string.Join(' ', keys)}]", redis.Do(["MGET", .. keys])));
        }
    }

    // All members give a cluster client the same map, and one redirection brings it to the master of a key.
    private async Task DemandOwnersAsync(ServerProcess[] asked)
    {
        using var first = new RedisClient(_racks.ClusterPortOf(asked[0]));
        string map = first.Do("CLUSTER SLOTS");
        foreach (GroupInfo group in (await _racks.KeyspaceAsync(Racks.Keyspace)).Parts)
        {
            string key = Enumerable.Range(0, MostWrites).Select(static i => $"none/{i}")
                .First(one => SlotOf(one) >= group.FirstSlot && SlotOf(one) <= group.LastSlot);
            string port = first.Do("GET", key) is ['-', ..] moved
                ? moved.Split(':')[^1]
                : $"{_racks.ClusterPortOf(asked[0])}";
            ServerProcess owner = Assert.Single(_racks.Running, server => $"{_racks.ClusterPortOf(server)}" == port);
            foreach (ServerProcess server in asked.Union([owner]))
            {
                using var client = new RedisClient(_racks.ClusterPortOf(server));
                Assert.Equal(map, client.Do("CLUSTER SLOTS"));
                string moves = $"-MOVED {SlotOf(key)} 127.0.0.1:{port}";
                Assert.Equal(server == owner ? "nil" : moves, client.Do("GET", key));
            }
        }
    }

    private static int SlotOf(string key) => KeySlot.Of(Encoding.ASCII.GetBytes(key));

    private static string Key(int number) => "key/" + number.ToString(CultureInfo.InvariantCulture);
}
