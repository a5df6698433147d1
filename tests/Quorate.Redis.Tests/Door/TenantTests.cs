using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>What a user of the cluster learns of other users' keys, and whether it can delay their writes.</summary>
public sealed class TenantTests
{
    private const string Endless = "while(1)do\tend";

    private readonly ShardListeners _listeners = new();
    private RedisKeyspace _door = null!;
    private RespClient _owner = null!;
    private FakeNode[] _shards = [];
    private ulong _copies;

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task A_prefix_grant_lists_and_counts_only_its_keys(int shards)
    {
        RespClient tenant = await StartAsync(shards, "readwrite t:");
        await _owner.Do("MSET t:1 v " + string.Join(' ', Enumerable.Range(0, 2500).Select(static i => $"x{i} v")));
        Assert.Equal("*1 $3 t:1 :1 $3 t:1", await tenant.DoTogether("KEYS *", "DBSIZE", "RANDOMKEY"));
        Assert.Equal("*1 $3 t:1", await tenant.Do("EVAL return(redis.call('keys','*')) 0"));
        Assert.EndsWith("*2 *1 $3 t:1 :1", await tenant.DoTogether("MULTI", "KEYS *", "DBSIZE", "EXEC"));

        string[] own = [.. Enumerable.Range(1, 9).Select(static i => $"t:{i}")];
        await tenant.Do($"MSET {string.Join(" v ", own)} v");
        (var found, string cursor, int pages) = (new List<string>(), "0", 0);
        do
        {
            string[] page = (await tenant.Do($"SCAN {cursor} COUNT 1")).Split(' ');
            found.AddRange(page[4..].Where(static word => word[0] != '$'));
            (cursor, pages) = (page[2], pages + 1);
        }
        while (cursor != "0");

        Assert.Equal(own, found.Order(StringComparer.Ordinal));
        Assert.InRange(pages, 9, 16);

        // The replicas of an earlier release refuse it.
        Arguments keys = RespClient.Words("KEYS *");
        Assert.NotNull(tenant.Session.User!.Judge(CommandTable.Resolve(keys)!, keys, FeatureLevel.FifthRelease - 1));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public async Task The_scripts_of_a_reader_stay_out_of_the_log(int shards, bool isCluster)
    {
        const string Get = "return(redis.call('hget','a','f'))";
        RespClient reader = await StartAsync(shards, "read ", isCluster);
        await _owner.Session.TakeAsync(
            RedisWord.Join("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)"));
        await _owner.DoTogether("HSET a f v", $"SCRIPT LOAD {Endless}");
        Assert.Equal("$1 v", await reader.Do($"EVAL_RO {Get} 1 a"));
        int before = _shards.Sum(static shard => shard.Proposals);
        string hash = RedisPart.HashOfScript(RespClient.Words(Get)[0]);
        Assert.Equal("$1 v $1 v", await reader.DoTogether($"EVALSHA_RO {hash} 1 a", $"EVAL {Get} 0"));
        Assert.EndsWith("*1 $1 v", await reader.DoTogether("TYPE a", "MULTI", $"EVAL {Get} 0", "EXEC"));
        Assert.Equal(":7", await reader.Do("FCALL f 0"));
        if (shards == 1) { Assert.Contains("the limit is 30000000", await reader.Do($"EVAL_RO {Endless} 0")); }
        Assert.Equal(before, _shards.Sum(static shard => shard.Proposals));

        Assert.StartsWith("-ERR", await reader.Do("EVAL redis.call('del','a') 0"));
        Assert.Equal("*1 $1 a", await reader.Do("EVAL return(redis.call('keys','*')) 0"));
        Assert.EndsWith("*1 $1 v", await reader.DoTogether("WATCH a", "MULTI", $"EVAL {Get} 0", "EXEC"));
        await _owner.Do("PEXPIRE a 10");
        Array.ForEach(_shards, static shard => shard.Clock += 1000);
        Assert.Equal("$-1", await reader.Do($"EVAL_RO {Get} 1 a"));
    }

    [Fact]
    public async Task The_transaction_API_gives_the_script_of_a_reader_few_instructions()
    {
        RespClient reader = await StartAsync(1, "read ");
        var part = new RedisPart(0) { Steps = { new PartStep.Command(0, RespClient.Words($"EVAL_RO {Endless} 0")) } };
        part.SetUser(reader.Session.User!, isLookedUp: true, isNew: false);
        TransactionOutcome outcome = await _door.Driver.RunAsync(
            new(() => new(new Doors.Transactions.TransactionPlan([new(FakeNode.Shard, part.Encode())]))));
        Assert.Contains("the limit is 500000)", System.Text.Encoding.UTF8.GetString(outcome.Results[0].Bytes.Span));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Keyspace_events_need_the_right_to_read_their_key(int shards)
    {
        RespClient tenant = await StartAsync(shards, "read __key;read mine");
        await tenant.Do("PSUBSCRIBE __key*");
        await _owner.DoTogether("CONFIG SET notify-keyspace-events KEA", "SET mine 1", "SET secret 1");
        string events = await tenant.Do("PING");
        Assert.Matches("__:mine.*__:set .4 mine", events);
        Assert.DoesNotContain("secret", events);
        await GrantAsync("read __key");
        await _owner.Do("SET mine 2");
        Assert.DoesNotContain("mine", await tenant.Do("PING"));
    }

    [Fact]
    public async Task A_prefix_grant_allows_no_command_that_shows_the_data_of_others()
    {
        RespClient tenant = await StartAsync(2, "readwrite t");
        string[] commands =
        [
            "MONITOR", "SLOWLOG GET", "CLIENT LIST", "ACL LOG", "SYNC", "CLIENT TRACKING on BCAST", "PUBSUB CHANNELS",
            "PSUBSCRIBE *", "SUBSCRIBE __keyevent@0__:set", "SORT t BY x*", "SORT_RO t GET x*", "BLPOP t x 0",
            "CLUSTER GETKEYSINSLOT 0 1", "EVAL redis.call('sort','t','get','x*') 1 t",
        ];
        foreach (string command in commands) { Assert.Matches("^-.*permissions", await tenant.Do(command)); }
    }

    [Theory]
    [InlineData("SUBSCRIBE c", "read t")]
    [InlineData("SUBSCRIBE c", null)]
    [InlineData("MONITOR", "readwrite ")]
    [InlineData("MONITOR", null)]
    [InlineData("CLIENT TRACKING on BCAST", "read t")]
    [InlineData("CLIENT TRACKING on BCAST", null)]
    public async Task A_feed_ends_with_the_entry_that_revokes_its_right(string feed, string? remaining)
    {
        RespClient tenant = await StartAsync(1, "admin ");
        Assert.DoesNotContain("NOPERM", await tenant.DoTogether("HELLO 3", feed));
        _shards[0].LinearizableOutcome = Replication.RequestOutcome.NoLeader; // The door cannot read the users.
        await GrantAsync(remaining);
        Assert.StartsWith("+OK", await _owner.DoTogether("SET secret 1", "PUBLISH c secret"));
        await Eventually.TrueAsync(() => tenant.IsCut);
        tenant.Session.Output.Push(new("end"u8.ToArray()));
        Assert.Equal("end", await tenant.DoTogether());
    }

    [Theory]
    [InlineData(1, "BLPOP a 0")]
    [InlineData(2, "BLPOP a 0")]
    [InlineData(2, "BLMOVE a b LEFT LEFT 0")]
    public async Task A_blocked_client_pops_nothing_after_a_revocation(int shards, string pop)
    {
        RespClient tenant = await StartAsync(shards, "readwrite ");
        Task<string> popped = tenant.Do(pop);
        await Eventually.TrueAsync(() => tenant.Session.Blocking.IsWaiting);
        await GrantAsync("readwrite b");
        await _owner.Do("RPUSH a secret");
        Assert.StartsWith("-NOPERM", await popped);
    }

    [Fact]
    public async Task An_ACL_limits_broadcasts_and_its_change_ends_a_monitor()
    {
        await StartAsync(1, "read ");
        await _owner.Do("ACL SETUSER bob on >p +@all ~t*");
        (var tracker, var monitor) = (new RespClient(_door), new RespClient(_door));
        await tracker.DoTogether("HELLO 3 AUTH bob p", "CLIENT TRACKING on BCAST");
        await monitor.DoTogether("AUTH bob p", "MONITOR");
        await _owner.Do("MSET secret 1 t 1");
        Assert.Equal(">2 $10 invalidate *1 $1 t", await tracker.DoTogether());
        await _owner.Do("ACL SETUSER bob -monitor");
        await Eventually.TrueAsync(() => monitor.IsCut);
    }

    private async Task<RespClient> StartAsync(int shards, string grants, bool isCluster = false)
    {
        SpreadNode? sharded = shards > 1 ? new(shards, _listeners) : null;
        _shards = sharded is null
            ? [new(RedisKind.WithListeners(_ => _listeners.Of(FakeNode.Shard)))]
            : [.. Enumerable.Range(0, shards).Select(i => sharded[i])];
        _door = new((INodeClient?)sharded ?? _shards[0], _listeners, "cache", RedisKind.Machine.Id);
        _owner = new(_door);
        await _owner.Do("DEL a");
        await GrantAsync(grants);
        var tenant = new RespClient(_door, isCluster);
        using IReadView view = _door.ShardClient.OpenNow(_door.Find()!.Value)!;
        AccessUser user = new StructureReader(view, clock: 0, unixTime: 0, seed: 0).FindUser("\0app")!;
        Assert.True(await tenant.Session.Access.TryReturnAsync(user.Name, user.Made));
        return tenant;
    }

    // A grant is a right and a prefix. Null deletes the user.
    private async Task GrantAsync(string? grants)
    {
        IEnumerable<KeyspaceGrant> all = (grants?.Split(';') ?? []).Select(static grant => grant.Split(' '))
            .Select(static words => new KeyspaceGrant("cache", KeyspaceRights.Parse(words[0]), words[1]));
        (var plain, var signed, ulong last) = (new ByteWriter(), new ByteWriter(), _copies++);
        new KvCommand.UsersCopy(
            new(_copies, _copies, IsLocked: false), last, Parts: ulong.MaxValue,
            grants is null ? [] : [new("app", "p"u8.ToArray(), default, ["app"])], [new("app", [.. all])])
            .Encode(plain);
        KvCommand.EncodeFrom(signed, KvCaller.Member, plain.Written);
        await _shards[0].ProposeAsync(FakeNode.Shard, signed.WrittenMemory, TestContext.Current.CancellationToken);
    }
}
