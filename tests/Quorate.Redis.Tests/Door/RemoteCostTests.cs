using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Counts what commands across slots cost at a member that lacks the shard of the large key a.</summary>
public sealed class RemoteCostTests
{
    private const int Elements = 20_000;
    private const int Touched = 40;

    private readonly SpreadNode _all;
    private readonly PartNode _node;
    private readonly RespClient _near;
    private readonly RespClient _far;

    public RemoteCostTests()
    {
        var listeners = new ShardListeners();
        _all = new(4, listeners);

        // The date decides the order of the rows.
        _all[0].Started = _all[3].Started = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);
        var keyspace = new RedisKeyspace(_all, listeners, "cache", RedisKind.Machine.Id);
        _node = new(_all, keyspace) { Away = { new(5) } };
        _near = new(keyspace);
        _far = new(new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id, new Seeded()));
    }

    private int[] Answers =>
    [
        .. _node.Answered.Where(static one => one.Request.Body.Span[0] == (byte)QueryCode.Rows)
            .Select(static one => one.Answer.Reply.Length),
    ];

    // # stands for the number of an element.
    [Theory]
    [InlineData("HSET a", "f# #", "HINCRBY a f# 1", 2, 8)]
    [InlineData("HSET a", "f# #", "HRANDFIELD a", 30, 250)]
    [InlineData("SADD a", "m#", "SREM a m#", 2, 8)]
    [InlineData("SADD a", "m#", "SPOP a", 30, 500)]
    [InlineData("RPUSH a", "e#", "LSET a # x", 1, 8)]
    [InlineData("RPUSH a", "e#", "LRANGE a # #", 2, 32)]
    [InlineData("RPUSH a", "e#", "RPOP a 5", 2, 32)]
    [InlineData("ZADD a", "# m#", "ZINCRBY a 250 m#", 20, 600)]
    [InlineData("ZADD a", "# m#", "ZRANK a m#", 20, 900)]
    [InlineData("", "XADD a #-1 f v", "XRANGE a # + COUNT 1", 2, 32)]
    [InlineData("", "XADD a #-1 f v", "XDEL a #-1", 2, 8)]
    [InlineData("BF.MADD a", "m#", "BF.EXISTS a m#", 5, 200)]
    [InlineData("BITFIELD a", "SET u8 1#00 1", "GETBIT a 1#00", 3, 250)]
    [Trait("Category", "Slow")]
    public async Task Many_commands_share_their_questions(
        string fill, string element, string command, int questions, int kibibytes)
    {
        await FillAsync(fill, element);
        string call = string.Join(',', command.Split(' ').Select(static word => $"'{word}'"))
            .Replace("#", "'..i..'", StringComparison.Ordinal);
        string[][] forms =
        [
            ["MULTI", .. Numbered(command, Touched), "INCR b", "EXEC"],
            [$"EVAL for\ti=7,{Elements},{Elements / Touched}\tdo\tassert(redis.call({call}))end 2 a b"],
        ];
        foreach (string[] lines in forms)
        {
            _node.Answered.Clear();
            Assert.DoesNotMatch("(^| )-", await _far.DoTogether(lines));
            AssertCost(questions, kibibytes);
        }
    }

    [Theory]
    [InlineData("HSET a", "f# #", "HMGET a", "f#", 2, 8)]
    [InlineData("ZADD a", "# m#", "ZREM a", "m#", 4, 48)]
    public async Task The_elements_of_one_command_share_their_questions(
        string fill, string element, string command, string word, int questions, int kibibytes)
    {
        await FillAsync(fill, element);
        string line = $"{command} {string.Join(' ', Numbered(word, Touched))}";
        Assert.DoesNotContain('-', await _far.DoTogether("MULTI", line, "INCR b", "EXEC"));
        AssertCost(questions, kibibytes);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_script_whose_reads_depend_on_each_other_runs_a_few_times()
    {
        await FillAsync("HSET a", "# #");
        int before = _all[0].Lookups;
        const string Script = "local n=2 for i=1,3000 do redis.call('get','b') n=redis.call('hget','a',n)+5 "
            + "assert(n>6) end return n";
        Assert.Equal(":15002", await _far.Do($"EVAL {Script.Replace(' ', '\t')} 2 a b"));
        Assert.InRange(_all[0].Lookups - before, 3000, 3500);
        AssertCost(120, 1500);
    }

    [Fact]
    public async Task An_intersection_fetches_large_pages()
    {
        await FillAsync("SADD a", "m#");
        await FillAsync("SADD b", "m#");
        await _near.Do("SADD a more");
        Assert.Equal($":{Elements}", await _far.Do("SINTERCARD 2 b a"));
        AssertCost(8, 2000);
    }

    [Fact]
    public async Task Large_strings_and_documents_are_fetched_changed_and_renamed()
    {
        string text = string.Join(',', Enumerable.Range(0, Elements));
        await _near.Do($"SET a {text}");
        Assert.EndsWith($":1 ${text.Length} {text} :1", await TogetherAsync("EXPIRE a 100", "GET a"));
        await TogetherAsync($"SET a x{text}", "RENAME a c");
        Assert.Equal($"${text.Length + 1} x{text}", await _near.Do("GET c"));

        await _near.Do($"JSON.SET a $ [{text}]");
        _node.Answered.Clear();
        Assert.Contains(" [10001] ", await TogetherAsync("JSON.NUMINCRBY a $[10000] 1"));
        AssertCost(questions: 4, kibibytes: 2 * text.Length / 1024);
        await TogetherAsync("JSON.NUMINCRBY a $[10000] -1", "RENAME a c");
        Assert.Equal($"${text.Length + 2} [{text}]", await _near.Do("JSON.GET c"));

        async Task<string> TogetherAsync(params string[] lines) =>
            await _far.DoTogether(["MULTI", .. lines, "INCR b", "EXEC"]);
    }

    private static IEnumerable<string> Numbered(string text, int count) => Enumerable.Range(0, count)
        .Select(i => text.Replace("#", $"{i * (Elements / count)}", StringComparison.Ordinal));

    private void AssertCost(int questions, int kibibytes)
    {
        Assert.InRange(Answers.Length, 1, questions);
        Assert.InRange(Answers.Sum(), 1, kibibytes * 1024);
    }

    private async Task FillAsync(string command, string element)
    {
        foreach (string[] some in Numbered(element, Elements).Chunk(2000))
        {
            await _near.DoTogether(command.Length == 0 ? some : [$"{command} {string.Join(' ', some)}"]);
        }
    }

    private sealed class Seeded : DoorScheduler
    {
        public override ulong NextRandom() => 1;
    }
}
