using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>Keys of both kinds of keyspaces, as the page of keys gets them.</summary>
public sealed class KeyRoutesTests
{
    // Goal: page by page each key comes once, whatever its bytes are, in order and of one moment.
    [Fact]
    public async Task All_keys_come_in_pages_whatever_their_bytes_are()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        byte[][] strange = [[0], [0xFF], [0xFF, 0xFF, 0], "<img src=x onerror=alert(1)>"u8.ToArray(), "\"><script>"u8.ToArray(), Encoding.UTF8.GetBytes("x\u202ey")];
        byte[][] keys = [.. strange, .. Enumerable.Range(0, 250).Select(static i => Encoding.UTF8.GetBytes($"many/{i:000}"))];
        foreach (byte[] key in keys) { await door.Call(Rpcs.Put, new PutRequest { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(key) }); }

        var got = new List<string>();
        JsonObject question = [];
        do
        {
            (int status, JsonNode page) = await door.Ask("keys/list", cookie, question);
            Assert.Equal(200, status);
            Assert.InRange(page["rows"]!.AsArray().Count, 1, 100);
            got.AddRange(page["rows"]!.AsArray().Select(static row => (string)row!["key64"]!));
            if (got.Count == 100) { await door.Call(Rpcs.Put, EtcdDoor.NewPut("zzz", "new")); }
            question = page["next"] is { } next ? new JsonObject { ["after"] = (string)next!, ["revision"] = (long)page["revision"]! } : [];
        }
        while (question.Count > 0);
        Assert.Equal(keys.Order(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b))).Select(Convert.ToBase64String), got);
        Assert.Single(await List(door, cookie, [0xFF, 0xFF]));
        JsonNode whole = (await door.Ask("keys/list", cookie, new JsonObject { ["key64"] = Convert.ToBase64String("many/00"u8), ["values"] = true, ["most"] = 6 })).Body;
        Assert.Equal(Enumerable.Repeat("many/0", 10), Values(whole["rows"]!));
        Assert.Equal(100, (await List(door, cookie, "many/"u8.ToArray())).Count);
    }

    [Fact]
    public async Task Of_a_large_value_as_much_is_sent_as_was_asked_for()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        await door.Call(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8("big"), Value = ByteString.CopyFrom(new byte[1024 * 1024]) });
        foreach ((int? asked, int sent) in new (int?, int)[] { (null, 4096), (65_536, 65_536), (1024 * 1024, 1024 * 1024) })
        {
            JsonObject question = new() { ["key64"] = Convert.ToBase64String("big"u8) };
            if (asked is not null) { question["most"] = asked; }
            JsonNode told = (await door.Ask("keys/show", cookie, question)).Body;
            Assert.Equal((1024 * 1024, sent), ((int)told["bytes"]!, Convert.FromBase64String((string)told["value64"]!).Length));
        }
    }

    [Fact]
    public async Task A_key_has_its_earlier_versions_until_they_are_compacted()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        await door.Call(Rpcs.Put, EtcdDoor.NewPut("k", "of an earlier life"));
        await door.Call(Rpcs.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("k") });
        long revision = 0;
        foreach (string value in new[] { "one", "two", "three" }) { revision = (await door.Call(Rpcs.Put, EtcdDoor.NewPut("k", value))).Header.Revision; }
        JsonObject Question() => new() { ["key64"] = Convert.ToBase64String("k"u8) };
        Assert.Equal(["three", "two", "one"], Values((await door.Ask("keys/versions", cookie, Question())).Body["versions"]!));
        Assert.Equal(200, (await door.Ask("maintenance/compact", cookie, new JsonObject { ["keyspace"] = "default" })).Status);
        JsonNode rest = (await door.Ask("keys/versions", cookie, Question())).Body;
        Assert.Equal(["three"], Values(rest["versions"]!));
        Assert.True((bool)rest["compacted"]!);
    }

    // Goal: nobody overwrites what he has not seen.
    [Fact]
    public async Task A_key_is_changed_only_as_it_was_seen()
    {
        await using DashboardDoor door = await DashboardDoor.Open();
        string cookie = await door.OpenLink();
        long lease = (await door.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 100 })).ID;
        PutRequest first = EtcdDoor.NewPut("k", "1");
        first.Lease = lease;
        long seen = (await door.Call(Rpcs.Put, first)).Header.Revision;
        JsonObject Change(long revision, string value) => new() { ["key64"] = Convert.ToBase64String("k"u8), ["value64"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(value)), ["revision"] = revision };

        Assert.Equal(409, (await door.Ask("keys/put", cookie, Change(0, "new"))).Status);
        Assert.Equal(200, (await door.Ask("keys/put", cookie, Change(seen, "2"))).Status);
        Assert.Equal(409, (await door.Ask("keys/put", cookie, Change(seen, "3"))).Status);
        Assert.Equal(409, (await door.Ask("keys/delete", cookie, Change(seen, ""))).Status);
        KeyValue now = Assert.Single((await door.Call(Rpcs.Range, EtcdDoor.NewRange("k"))).Kvs);
        Assert.Equal(("2", lease), (now.Value.ToStringUtf8(), now.Lease));
        Assert.Equal(200, (await door.Ask("keys/delete", cookie, Change(now.ModRevision, ""))).Status);
        Assert.Equal(404, (await door.Ask("keys/show", cookie, new JsonObject { ["key64"] = Convert.ToBase64String("k"u8) })).Status);
    }

    // Goal: of each of Redis' types the elements, a page at a time; and what is no text is not overwritten by one.
    [Fact]
    public async Task Redis_keys_show_their_elements()
    {
        await using DashboardDoor door = await DashboardDoor.Open(RedisKind.Machine);
        string cookie = await door.OpenLink();
        await Run(door, "SET text hello EX 100", "RPUSH list a b", "HSET hash f v", "SADD set m", "ZADD zset 1.5 m", "XADD stream 1-1 f v", "SET [a*] 1", "SET [ab] 1");
        await Run(door, [.. Enumerable.Range(0, 250).Select(static i => $"RPUSH long {i}")]);
        Assert.Equal(9, (await List(door, cookie, [], "cache")).Count);
        Assert.Single(await List(door, cookie, "[a*"u8.ToArray(), "cache"));

        JsonNode text = await Show(door, cookie, "text");
        Assert.Equal(("string", "hello"), ((string)text["type"]!, Encoding.UTF8.GetString(Convert.FromBase64String((string)text["value64"]!))));
        Assert.InRange((long)text["ttl"]!, 0, 100_000);
        foreach ((string key, string at, string value) in new[] { ("list", "0", "a"), ("hash", "", "v"), ("set", "", "m"), ("zset", "1.5", "m") })
        {
            JsonNode element = (await Show(door, cookie, key))["elements"]![0]!;
            Assert.Equal((at, value), ((string?)element["at"] ?? "", Encoding.UTF8.GetString(Convert.FromBase64String((string)element["value64"]!))));
        }

        Assert.Equal("1-1", (string)(await Show(door, cookie, "stream"))["elements"]![0]!["at"]!);
        Assert.Equal([100, 100, 50], await PagesOf(door, cookie, "long"));
        Assert.Equal(409, (await door.Ask("keys/put", cookie, Redis("list"))).Status);
        Assert.Equal((200, 200), ((await door.Ask("keys/put", cookie, Redis("text"))).Status, (await door.Ask("keys/delete", cookie, Redis("list"))).Status));
        Assert.NotNull((await Show(door, cookie, "text"))["ttl"]);
        Assert.Equal(404, (await door.Ask("keys/show", cookie, Redis("list"))).Status);

        // The empty key is a key in Redis, but a request must name it.
        await Run(door, "SET  e");
        Assert.Equal("ZQ==", (string)(await Show(door, cookie, ""))["value64"]!);
        Assert.Equal(400, (await door.Ask("keys/delete", cookie, new JsonObject { ["keyspace"] = "cache" })).Status);
    }

    [Theory]
    [InlineData("", ":")]
    [InlineData("*", "::")]
    [InlineData("a:", "[")]
    public async Task The_pages_of_a_tree_count_each_key_once(string prefix, string delimiter)
    {
        await using DashboardDoor door = await DashboardDoor.Open(RedisKind.Machine);
        string cookie = await door.OpenLink();
        var random = new Random(7);
        string[] keys =
        [
            .. Enumerable.Range(0, 3000)
                .Select(_ => new string(random.GetItems("ab*[::é\0".AsSpan(), random.Next(1, 7)))).Distinct(),
        ];
        await Run(door, [.. keys.Select(static key => $"SET {key} 1")]);
        List<string> counted = [];
        JsonObject question = Redis(prefix);
        question["delimiter64"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(delimiter));
        for (string? after = "0"; after is not null;)
        {
            question["after"] = after;
            JsonNode page = (await door.Ask("keys/list", cookie, question)).Body;
            Assert.InRange(page["rows"]!.AsArray().Count, 0, 200);
            counted.AddRange(page["rows"]!.AsArray().Select(NameOf));
            counted.AddRange(page["folders"]!.AsArray()
                .SelectMany(static folder => Enumerable.Repeat($"{NameOf(folder)}...", (int)folder!["count"]!)));
            after = (string?)page["next"];
        }

        IEnumerable<string> expected = keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).Select(key =>
            key.IndexOf(delimiter, prefix.Length, StringComparison.Ordinal) is >= 0 and int at
                ? $"{key[..(at + delimiter.Length)]}..."
                : key);
        Assert.Equal(expected.Order(StringComparer.Ordinal), counted.Order(StringComparer.Ordinal));

        static string NameOf(JsonNode? row) =>
            Encoding.UTF8.GetString(Convert.FromBase64String((string)row!["key64"]!));
    }

    [Fact]
    public async Task A_redis_keyspace_with_a_password_asks_for_it()
    {
        await using DashboardDoor door = await DashboardDoor.Open(RedisKind.Machine);
        string cookie = await door.OpenLink();
        await Run(door, "SET a 1", "ACL SETUSER reader on nopass ~b* +@all", "ACL SETUSER default resetpass #" + AccessUser.HashOf("secret"u8));
        (int status, JsonNode asked) = await door.Ask("keys/list", cookie, Redis(""));
        Assert.Equal((403, "keyspace"), (status, (string)asked["login"]!));
        string Login(string text) => "X-Quorate-Login: " + Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
        Assert.Equal(403, (await door.Ask("keys/list", cookie, Redis(""), Login("default:wrong"))).Status);
        Assert.Equal(200, (await door.Ask("keys/show", cookie, Redis("a"), Login("default:secret"))).Status);
        Assert.Equal(404, (await door.Ask("keys/show", cookie, Redis("a"), Login("reader:"))).Status);
        Assert.Equal(403, (await door.Ask("keys/delete", cookie, Redis("a"), Login("reader:"))).Status);
        Assert.Equal(200, (await door.Ask("keys/show", cookie, Redis("a"), Login("default:secret"))).Status);
    }

    private static JsonObject Redis(string key) => new() { ["keyspace"] = "cache", ["key64"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(key)) };

    private static async Task<JsonNode> Show(DashboardDoor door, string cookie, string key)
    {
        (int status, JsonNode told) = await door.Ask("keys/show", cookie, Redis(key));
        Assert.Equal(200, status);
        return told;
    }

    private static async Task<List<int>> PagesOf(DashboardDoor door, string cookie, string key)
    {
        var pages = new List<int>();
        for (JsonObject question = Redis(key); question.Count > 0;)
        {
            JsonNode page = (await door.Ask("keys/show", cookie, question)).Body;
            pages.Add(page["elements"]!.AsArray().Count);
            question = page["next"] is { } next ? Redis(key) : [];
            if (question.Count > 0) { question["after"] = (string)page["next"]!; }
        }

        return pages;
    }

    private static async Task<JsonArray> List(DashboardDoor door, string cookie, byte[] prefix, string keyspace = "default")
    {
        (int status, JsonNode page) = await door.Ask("keys/list", cookie, new JsonObject { ["keyspace"] = keyspace, ["key64"] = Convert.ToBase64String(prefix) });
        Assert.Equal(200, status);
        return page["rows"]!.AsArray();
    }

    private static IEnumerable<string> Values(JsonNode versions) => versions.AsArray().Select(static version => Encoding.UTF8.GetString(Convert.FromBase64String((string)version!["value64"]!)));

    // As the Redis door does it.
    private static async Task Run(DashboardDoor door, params string[] commands)
    {
        var batch = new CommandBatch();
        foreach (string command in commands)
        {
            var words = new Arguments();
            words.Set([.. command.Split(' ').Select(Encoding.UTF8.GetBytes)]);
            batch.Add(words);
        }

        var bytes = new ByteWriter();
        batch.Write(bytes, database: 0, protocol: 2, isTransaction: false);
        string reply = Encoding.UTF8.GetString((await door.Node.ProposeAsync(FakeNode.Shard, bytes.ToArray())).Reply.Span[1..]);
        Assert.DoesNotContain(reply.Split("\r\n"), static line => line.StartsWith('-'));
    }
}
