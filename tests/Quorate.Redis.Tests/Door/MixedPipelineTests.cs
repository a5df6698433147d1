using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Pipelines of writes, reads of collections, and blocking pops.</summary>
public sealed class MixedPipelineTests
{
    private static readonly string Members = string.Join(' ', Enumerable.Range(0, 1100).Select(static i => $"m{i}"));

    private readonly FakeNode _node = new(RedisKind.Machine) { Commands = [] };
    private readonly RedisKeyspace _door;
    private readonly RespClient _client;

    public MixedPipelineTests() => _client = new(_door = new(_node, new(), "cache", RedisKind.Machine.Id));

    [Theory]
    [InlineData("HINCRBY cart apples 1", "HGETALL cart")]
    [InlineData("ZINCRBY board 1 ann", "ZRANGE board 0 9")]
    [InlineData("INCR number", "GET number")]
    [InlineData("INCR number", "RANDOMKEY")]
    [InlineData("INCR number", "PUBSUB NUMSUB news")]
    [InlineData("LPUSH jobs job", "BRPOP jobs 0")]
    [InlineData("XADD events * a b", "XREADGROUP GROUP all one STREAMS events >")]
    [InlineData("XADD events * a b", "XREADGROUP GROUP all one BLOCK 0 STREAMS events >")]
    public async Task Fifty_pairs_share_one_log_command(string write, string read)
    {
        await _client.Do("XGROUP CREATE events all 0 MKSTREAM");
        int before = _node.Proposals;
        Assert.DoesNotContain("-ERR", await _client.DoTogether(Repeat(50, write, read)));
        Assert.Equal(1, _node.Proposals - before);
    }

    [Fact]
    public async Task The_members_of_an_earlier_release_get_no_such_command()
    {
        var node = new SpreadNode(1) { Level = FeatureLevel.FifthRelease };
        var client = new RespClient(new(node, new(), "cache", RedisKind.Machine.Id));
        await client.DoTogether(Repeat(2, "LPUSH a job", "LRANGE a 0 0", "LPUSH a job", "BRPOP a 0"));
        Assert.Equal(6, node[0].Proposals);
    }

    [Theory]
    [InlineData("SINTERCARD 1 set", ":1100")] // Many rows.
    [InlineData("GETRANGE text 0 -1", "$200000")] // A large reply.
    [InlineData("LCS short short LEN", ":300")] // Much work.
    [InlineData("HGETALL set", "-WRONGTYPE")]
    public async Task A_read_beyond_the_budget_is_answered_by_a_view(string read, string reply)
    {
        await _client.DoTogether(
            $"SADD set {Members}", $"SET text {new string('x', 200_000)}", $"SET short {new string('x', 300)}");
        int before = _node.Proposals;
        string replies = await _client.DoTogether("INCR count", read, "INCR count");
        Assert.StartsWith($":1 {reply}", replies);
        Assert.EndsWith(" :2", replies);
        Assert.Equal(2, _node.Proposals - before);
    }

    [Fact]
    public async Task Large_reads_do_not_put_the_rest_of_the_pipeline_into_the_log_again_and_again()
    {
        await _client.Do($"SET short {new string('x', 300)}");
        _node.Commands!.Clear();
        await _client.DoTogether(Repeat(100, $"SET key {new string('x', 1000)}", "LCS short short LEN"));
        Assert.InRange(_node.Commands.Sum(static command => command.Length), 100_000, 800_000);
    }

    [Fact]
    public async Task No_command_overtakes_a_pop_that_waits()
    {
        var other = new RespClient(_door);
        Task<string> replies = _client.DoTogether("INCR count", "BRPOP jobs 0", "INCR count");
        await Eventually.TrueAsync(() => _client.Session.Blocking.IsWaiting);
        Assert.Equal("$1 1", await other.Do("GET count"));
        Assert.True(_door.Blocked.TryUnblock(_client.Session.Id, isError: false));
        Assert.Equal(":1 *-1 :2", await replies);
    }

    [Theory]
    [InlineData("LRANGE jobs 0 -1", "*0")]
    [InlineData("BRPOP jobs 0.001", "*-1")]
    [InlineData("LLEN jobs", ":0")]
    [InlineData("LPOP jobs", "$-1")]
    [InlineData("DEL jobs", ":0")]
    public async Task A_blocked_client_gets_a_pushed_element_before_the_next_command_runs(string next, string reply)
    {
        var listeners = new ShardListeners();
        var door = new RedisKeyspace(new SpreadNode(1, listeners), listeners, "cache", RedisKind.Machine.Id);
        var worker = new RespClient(door);
        Task<string> popped = worker.Do("BRPOP jobs 0");
        await Eventually.TrueAsync(() => worker.Session.Blocking.IsWaiting);
        Assert.Equal($":1 {reply}", await new RespClient(door).DoTogether("LPUSH jobs job", next));
        Assert.Equal("*2 $4 jobs $3 job", await popped);
    }

    [Fact]
    public async Task Pushes_for_a_blocked_client_share_one_log_command()
    {
        var worker = new RespClient(_door);
        Task<string> popped = worker.Do("BRPOP jobs 0");
        await Eventually.TrueAsync(() => worker.Session.Blocking.IsWaiting);
        int before = _node.Proposals;
        await _client.DoTogether(Repeat(50, "SADD queues jobs", "LPUSH jobs job"));
        Assert.Equal(1, _node.Proposals - before);
        Assert.True(_door.Blocked.TryUnblock(worker.Session.Id, isError: false));
        await popped;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_pipeline_gets_the_replies_of_its_commands_one_by_one(int shards)
    {
        string[] choices =
        [
            "INCR {0}n", "GET {0}n", "RPUSH {0}q x", "LRANGE {0}q 0 -1", "BLPOP {0}q 0.001", "SINTERCARD 1 {0}set",
            "HGETALL {0}n", "MULTI;INCR {0}n;LRANGE {0}q 0 -1;BLPOP {0}q 0;EXEC", "BLMOVE {0}q {{a}}q LEFT LEFT 0.001",
            "PUBSUB NUMSUB news",
        ];
        (RespClient pipelined, RespClient single) = (await StartAsync(), await StartAsync());
        var random = new Prng(7);
        for (int round = 0; round < 30; round++)
        {
            string[] lines = [.. Enumerable.Range(0, 12).SelectMany(_ => Draw(round % 2 == 0).Split(';'))];
            var expected = new List<string>();
            foreach (string line in lines) { expected.Add(await single.Do(line)); }
            Assert.Equal(string.Join(' ', expected), await pipelined.DoTogether(lines));
        }

        string Draw(bool isOneSlot) => string.Format(
            null, choices[random.Below(choices.Length)], isOneSlot || random.Chance(5, 6) ? "{a}" : "{b}");

        async Task<RespClient> StartAsync()
        {
            var client = new RespClient(new(new SpreadNode(shards), new(), "cache", RedisKind.Machine.Id));
            await client.DoTogether($"SADD {{a}}set {Members}", $"SADD {{b}}set {Members}");
            client.Session.HasMoreInput = true;
            return client;
        }
    }

    private static string[] Repeat(int times, params string[] lines) =>
        [.. Enumerable.Repeat(lines, times).SelectMany(static all => all)];
}
