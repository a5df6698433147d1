using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>The route keys/edit. Bodies are written with plain text in the members that end in 64.</summary>
public sealed class RedisEditTests : IAsyncLifetime
{
    private const string EndOfKey = "PEXPIRETIME k";

    private DashboardDoor _door = null!;
    private RespClient _redis = null!;
    private string _cookie = "";

    public async ValueTask InitializeAsync()
    {
        _door = await DashboardDoor.Open(RedisKind.Machine);
        _cookie = await _door.OpenLink();
        _redis = new RespClient(new RedisKeyspace(_door.Node, new ShardListeners(), "cache", RedisKind.Machine.Id));
    }

    public ValueTask DisposeAsync() => _door.DisposeAsync();

    // Each edit names the first element as keys/show has returned it, as the page does.
    [Theory]
    [InlineData("SET k a", "update", "value64=\u00ff\0", "GET k", "$2 \u00ff\0")]
    [InlineData("JSON.SET k $ [1]", "update", "value64=[2]", "JSON.GET k", "$3 [2]")]
    [InlineData("HSET k f a", "update", "value64=b", "HGETALL k", "*2 $1 f $1 b")]
    [InlineData("HSET k f a", "add", "field64=\u00ff,value64=b", "HGET k \u00ff", "$1 b")]
    [InlineData("HSET k f a g b", "remove", "", "HKEYS k", "*1 $1 g")]
    [InlineData("RPUSH k a a", "update", "value64=b", "LRANGE k 0 -1", "*2 $1 b $1 a")]
    [InlineData("RPUSH k a", "add", "value64=b", "LRANGE k 0 -1", "*2 $1 a $1 b")]
    [InlineData("RPUSH k a b a", "remove", "at=2", "LRANGE k 0 -1", "*2 $1 a $1 b")]
    [InlineData("SADD k a", "update", "value64=b", "SMEMBERS k", "*1 $1 b")]
    [InlineData("SADD k a", "update", "value64=a", "SMEMBERS k", "*1 $1 a")]
    [InlineData("SADD k a", "add", "value64=b", "SCARD k", ":2")]
    [InlineData("SADD k a b", "remove", "member64=b", "SMEMBERS k", "*1 $1 a")]
    [InlineData("ZADD k 1 a", "update", "value64=b,score=2.5", "ZRANGE k 0 -1 WITHSCORES", "*2 $1 b $3 2.5")]
    [InlineData("ZADD k 1 a", "update", "value64=a,score=-inf", "ZSCORE k a", "$4 -inf")]
    [InlineData("ZADD k 1 a", "add", "value64=b,score=0", "ZRANGE k 0 -1", "*2 $1 b $1 a")]
    [InlineData("ZADD k 1 a 2 b", "remove", "", "ZRANGE k 0 -1", "*1 $1 b")]
    [InlineData("XADD k 1-1 f a", "add", "at=2-0,field64=g,value64=b", "XRANGE k 2 +", "*1 *2 $3 2-0 *2 $1 g $1 b")]
    [InlineData("XADD k 1-1 f a", "remove", "", "XLEN k", ":0")]
    public async Task An_edit_changes_one_element_and_keeps_the_TTL(
        string setup, string action, string members, string check, string expected)
    {
        await _redis.DoTogether(setup, "EXPIRE k 100");
        Assert.Equal(200, await EditAsync(action, members, await ShownAsync()));
        Assert.Equal($"{expected} {EndAfter(100_000)}", await _redis.DoTogether(check, EndOfKey));
    }

    [Theory]
    [InlineData("SET k a", "SET k c", "update", "value64=b", 409)]
    [InlineData("JSON.SET k $ [1]", "JSON.SET k $[0] 3", "update", "value64=[2]", 409)]
    [InlineData("JSON.SET k $ [1]", "PING", "update", "value64=[2", 400)]
    [InlineData("SET k a", "DEL k", "update", "value64=b", 409)]
    [InlineData("HSET k f a", "HSET k f c", "update", "value64=b", 409)]
    [InlineData("HSET k f a", "DEL k", "add", "field64=g", 409)]
    [InlineData("HSET k f a", "HSET k g c", "add", "field64=g", 409)]
    [InlineData("HSET k f a", "SET k c", "remove", "", 409)]
    [InlineData("RPUSH k a", "LPUSH k c", "update", "value64=b", 409)]
    [InlineData("RPUSH k a", "LPUSH k c", "remove", "", 409)]
    [InlineData("RPUSH k a", "DEL k", "add", "value64=b", 409)]
    [InlineData("SADD k a", "SADD k b", "update", "value64=b", 409)]
    [InlineData("ZADD k 1 a", "ZADD k 2 a", "update", "value64=a,score=3", 409)]
    [InlineData("ZADD k 1 a", "ZADD k 0 b", "add", "value64=b,score=3", 409)]
    [InlineData("ZADD k 1 a", "PING", "update", "value64=b,score=many", 400)]
    [InlineData("XADD k 5-1 f a", "DEL k", "add", "at=6-0,field64=f", 409)]
    [InlineData("XADD k 5-1 f a", "PING", "add", "at=4-0,field64=f", 400)]
    [InlineData("XADD k 5-1 f a", "PING", "update", "", 400)]
    [InlineData("SET k a", "PING", "create", "value64=b", 409)]
    [InlineData("SET k a", "PING", "expire", "ttl=0", 400)]
    public async Task A_stale_or_invalid_edit_changes_nothing(
        string setup, string meanwhile, string action, string members, int status)
    {
        await _redis.Do(setup);
        JsonObject shown = await ShownAsync();
        await _redis.Do(meanwhile);
        string before = await _redis.Do("DUMP k");
        Assert.Equal(status, await EditAsync(action, members, shown));
        Assert.Equal(before, await _redis.Do("DUMP k"));
    }

    [Theory]
    [InlineData("string")]
    [InlineData("hash")]
    [InlineData("list")]
    [InlineData("set")]
    [InlineData("zset")]
    [InlineData("stream")]
    public async Task A_key_is_created_in_its_database_and_its_TTL_is_set_and_removed(string type)
    {
        await _redis.Do("SELECT 3");
        Assert.Equal(200, await EditAsync("create", $"database=3,type={type},field64=f,value64=v,score=1,ttl=5000"));
        Assert.Equal($"+{type} {EndAfter(5000)}", await _redis.DoTogether("TYPE k", EndOfKey));
        Assert.Equal(
            (200, EndAfter(9000)), (await EditAsync("expire", "database=3,ttl=9000"), await _redis.Do(EndOfKey)));
        Assert.Equal((200, ":-1"), (await EditAsync("persist", "database=3"), await _redis.Do(EndOfKey)));
    }

    [Fact]
    public async Task A_hash_field_keeps_its_own_TTL()
    {
        await _redis.DoTogether("HSET k f a", "HEXPIRE k 50 FIELDS 1 f");
        Assert.Equal(200, await EditAsync("update", "value64=b", await ShownAsync()));
        Assert.Equal(
            $"$1 b *1 {EndAfter(50_000)}", await _redis.DoTogether("HGET k f", "HPEXPIRETIME k FIELDS 1 f"));
    }

    [Fact]
    public async Task A_long_value_is_editable_only_once_it_was_shown_whole()
    {
        string value = new('x', 5000);
        await _redis.Do($"SET k {value}");
        Assert.Equal(400, await EditAsync("update", "value64=b", await ShownAsync()));
        Assert.Equal(200, await EditAsync("update", "value64=b", await ShownAsync("most=5000")));

        await _redis.DoTogether("DEL k", $"RPUSH k {value} {value}");
        JsonNode page = (await _door.Ask("keys/show", _cookie, Body("element=1,most=5000"))).Body;
        Assert.Equal(
            [4096, 5000],
            page["elements"]!.AsArray()
                .Select(static one => Convert.FromBase64String((string)one!["value64"]!).Length));
    }

    // The small elements lower the average, so the first attempt asks for too many.
    [Theory]
    [InlineData("RPUSH k {0}")]
    [InlineData("SADD k {0}")]
    [InlineData("ZADD k 1 {0}")]
    [InlineData("HSET k {1} {0}")]
    [InlineData("XADD k {1}-1 f {0}")]
    public async Task Large_elements_come_in_pages_of_at_most_2_MiB(string add)
    {
        for (int i = 1; i <= 12; i++)
        {
            string value = new((char)('a' + i), i <= 6 ? 1 : 800_000);
            await _redis.Do(string.Format(CultureInfo.InvariantCulture, add, value, i));
        }

        var digests = new List<string>();
        string? next = null;
        do
        {
            JsonNode page = (await _door.Ask("keys/show", _cookie, Body(next is null ? "" : $"after={next}"))).Body;
            JsonNode[] values = [.. page["elements"]!.AsArray().Select(static one => one!["fields"]?[0] ?? one)];
            Assert.InRange(values.Sum(static one => (int)one["bytes"]!), 0, 2 * 1024 * 1024);
            digests.AddRange(values.Select(static one => (string)one["digest"]!));
            next = (string?)page["next"];
        }
        while (next is not null && digests.Count <= 12);
        Assert.Equal((12, 12), (digests.Count, digests.Distinct().Count()));
    }

    [Theory]
    [InlineData("RPUSH k {0} b", "1")]
    [InlineData("HSET k f {0}", null)]
    public async Task An_element_above_2_MiB_is_reported_and_not_read(string add, string? next)
    {
        await _redis.Do(string.Format(CultureInfo.InvariantCulture, add, new string('x', 2_200_000)));
        (int status, JsonNode page) = await _door.Ask("keys/show", _cookie, Body(""));
        Assert.Equal((200, next), (status, (string?)page["next"]));
        Assert.Empty(page["elements"]!.AsArray());
        Assert.Contains("larger than 2 MiB", (string)page["notice"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_field_is_editable_only_once_its_name_was_shown_whole()
    {
        await _redis.Do($"HSET k {new string('f', 5000)} a");
        JsonNode field = (await _door.Ask("keys/show", _cookie, Body(""))).Body["elements"]![0]!;
        Assert.Equal(4096, Convert.FromBase64String((string)field["fieldStart64"]!).Length);
        Assert.Equal(400, await EditAsync("update", "value64=b", await ShownAsync()));
        Assert.Equal(409, await EditAsync("remove", "", await ShownAsync()));
        Assert.Equal(200, await EditAsync("update", "value64=b", await ShownAsync("element=0,most=5000")));
        Assert.Equal("*1 $1 b", await _redis.Do("HVALS k"));
    }

    [Theory]
    [InlineData("", 100)]
    [InlineData("element=0", 150)]
    public async Task A_stream_entry_shows_100_fields_unless_it_is_selected(string members, int shown)
    {
        await _redis.Do("XADD k 1-1" + string.Concat(Enumerable.Repeat(" f v", 150)));
        JsonNode entry = (await _door.Ask("keys/show", _cookie, Body(members))).Body["elements"]![0]!;
        Assert.Equal((shown, 150), (entry["fields"]!.AsArray().Count, (int)entry["fieldCount"]!));
    }

    // Another client writes between the dashboard's check and its transaction.
    [Theory]
    [InlineData("HSET k g c", 200, "$1 b")]
    [InlineData("HSET k f c", 409, "$1 c")]
    public async Task A_write_just_before_the_commit_is_not_lost(string race, int status, string field)
    {
        await _redis.Do("HSET k f a");
        JsonObject shown = await ShownAsync();
        _door.Node.BeforeProposal = _ =>
        {
            _door.Node.BeforeProposal = null;
            var batch = new CommandBatch();
            batch.Add(RespClient.Words(race));
            var command = new ByteWriter();
            batch.Write(command, database: 0, protocol: 2, isTransaction: false);
            Assert.True(_door.Node.ProposeAsync(FakeNode.Shard, command.ToArray()).AsTask().IsCompletedSuccessfully);
        };
        Assert.Equal((status, field), (await EditAsync("update", "value64=b", shown), await _redis.Do("HGET k f")));
    }

    [Theory]
    [InlineData("~k +@all", 200)]
    [InlineData("~other +@all", 403)]
    [InlineData("%R~k +@all", 403)]
    [InlineData("~k +@all -srem", 403)]
    [InlineData("~k +@all off", 403)]
    public async Task The_ACL_applies_to_every_command_of_an_edit(string rules, int status)
    {
        await _redis.DoTogether("SADD k a", $"ACL SETUSER ann on >pw {rules}");
        string login = "X-Quorate-Login: " + Convert.ToBase64String("ann:pw"u8);
        Assert.Equal(status, await EditAsync("update", "value64=b", await ShownAsync(), login));
        Assert.Equal(status == 200 ? "*1 $1 b" : "*1 $1 a", await _redis.Do("SMEMBERS k"));
    }

    [Fact]
    public async Task An_unknown_outcome_is_reported_as_such()
    {
        await _redis.Do("SET k a");
        _door.Node.LosesOutcomes = true;
        (int status, JsonNode answer) = await _door.Ask("keys/edit", _cookie, Body("action=expire,ttl=1000"));
        Assert.Equal(503, status);
        Assert.Contains("may or may not have been applied", (string)answer["error"]!, StringComparison.Ordinal);
    }

    // The fake node's clock stands still.
    private string EndAfter(long milliseconds) => $":{_door.Node.AgreedTime.ToUnixTimeMilliseconds() + milliseconds}";

    private static JsonObject Body(string members, JsonObject? body = null)
    {
        body ??= [];
        foreach (string member in $"keyspace=cache,key64=k,{members}".Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            (string name, string text) = (member.Split('=')[0], member.Split('=')[1]);
            if (name is "ttl" or "database" or "most" or "element") { body[name] = JsonNode.Parse(text); }
            else { body[name] = name.EndsWith('4') ? Convert.ToBase64String(Encoding.Latin1.GetBytes(text)) : text; }
        }

        return body;
    }

    private async Task<JsonObject> ShownAsync(string members = "")
    {
        JsonNode key = (await _door.Ask("keys/show", _cookie, Body(members))).Body;
        JsonNode element = key["elements"]?[0] ?? key;
        var shown = new JsonObject { ["type"] = (string)key["type"]! };
        shown["member64"] = (string?)element["value64"] ?? "";
        foreach (string name in (string[])["at", "field64", "digest"])
        {
            if (element[name] is { } value) { shown[name] = (string)value!; }
        }

        return shown;
    }

    private async Task<int> EditAsync(string action, string members, JsonObject? shown = null, params string[] headers)
    {
        JsonObject body = Body($"action={action},{members}", shown);
        body["fields"] = new JsonArray(new JsonObject
        {
            ["field64"] = (string?)body["field64"] ?? "",
            ["value64"] = (string?)body["value64"] ?? "",
        });
        return (await _door.Ask("keys/edit", _cookie, body, headers)).Status;
    }
}
