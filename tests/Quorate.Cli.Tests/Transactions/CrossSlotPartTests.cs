using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>
/// Redis parts whose commands have keys of several slots. The keys b, c, d and a lie in four shards, in this order.
/// Single quotes stand for double quotes, and backticks for the quotes of Lua.
/// </summary>
[Trait("Category", "Long")]
public sealed class CrossSlotPartTests : IAsyncDisposable
{
    private const string Move = "['LMOVE','a','b','LEFT','RIGHT']";
    private const string Put = ",{'keyspace':'default','then':[['put','k','v']]}";

    private static readonly KindSample Redis = KindSample.All.Single(static kind => kind.Name == "redis");

    // A letter and # stand for a key of that type, or rarely of another. % is a digit, and ~ a space within a word.
    private static readonly string[] Reads =
    [
        "MGET s# s# s#", "EXISTS s# l# t# z#", "SINTERCARD 2 t# t#", "ZUNION 2 z# z# WITHSCORES", "LLEN l#", "GET s#",
        "ZDIFF 2 z# z#", "LCS s# s#", "XREAD COUNT 1 STREAMS x# x# 0 0",
    ];

    private static readonly string[] Writes =
    [
        "MSET s# % s# %", "MSETNX s# % s# %", "INCRBY s# %", "DEL s# l# t#", "UNLINK z# x#", "RPUSH l# % %",
        "LMOVE l# l# LEFT RIGHT", "LMPOP 2 l# l# LEFT", "RENAME l# l#", "RENAMENX z# z#", "COPY t# t# REPLACE",
        "SADD t# % %", "SMOVE t# t# %", "SUNIONSTORE t# t# t#", "ZADD z# % % % %", "ZUNIONSTORE z# 2 z# z#",
        "ZRANGESTORE z# z# 0 1", "SORT l# STORE l#", "BITOP XOR s# s# s#", "PUBLISH news %", "EXPIRE s# 9000",
        "XADD x# 1-* f %", "EVAL return~redis.pcall(`xgroup`,`create`,KEYS[1],`g`,0,`mkstream`)~and~1 2 x# s#",
        "XREADGROUP GROUP g c COUNT 1 STREAMS x# x# > >",
        "EVAL redis.call(`set`,KEYS[1],ARGV[1])return~redis.call(`lpop`,KEYS[2]) 2 s# l# %",
        "EVAL return~redis.call(`get`,ARGV[1]) 2 s{a} s{b} s#",
    ];

    private readonly HttpClient _http = new();
    private KindCluster _cluster = null!;

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _cluster?.DisposeAsync() ?? default;
    }

    [Fact]
    public async Task Random_transactions_have_the_same_answers_with_and_without_shards()
    {
        await StartAsync(shards: 4, "a", "b");
        await _cluster.AddAsync("whole", "--kind redis");
        var random = new Prng(483);
        var outcomes = new HashSet<string>();
        for (int i = 0; i < 250; i++)
        {
            string[] conditions = [.. Enumerable.Range(0, random.Below(8) / 3).Select(_ => Draw(Reads))];
            IEnumerable<string> operations =
                Enumerable.Range(0, 1 + random.Below(4)).Select(_ => Draw(random.Chance(1, 4) ? Reads : Writes));
            for (int at = 0; at < conditions.Length; at++)
            {
                JsonNode now = await PostAsync(Part("whole", conditions[at]));
                JsonNode? expected = random.Chance(1, 4) ? 7 : now["parts"]?[0]!["results"]![0];
                conditions[at] = $"{{'read':{conditions[at]},'equals':{expected?.ToJsonString() ?? "null"}}}";
            }

            JsonNode answer = await CompareAsync(string.Join(',', operations), string.Join(',', conditions));
            outcomes.Add($"{answer["error"]?["code"]}");
        }

        Assert.Equal(["", "condition-failed", "invalid"], outcomes.Order(StringComparer.Ordinal));
        foreach (char name in "abcd")
        {
            foreach (char type in "sltzx")
            {
                string[] reads =
                [
                    "GET #", "LRANGE # 0 -1", "SORT_RO # ALPHA", "ZRANGE # 0 -1 WITHSCORES", "XRANGE # - +",
                    "XPENDING # g", "PERSIST #",
                ];
                foreach (string read in reads) { await CompareAsync(Words(read.Replace("#", $"{type}{{{name}}}"))); }
            }
        }

        string Draw(string[] templates) => Words(string.Join(
            ' ',
            templates[random.Below(templates.Length)].Split(' ').Select(word => word switch
            {
                "%" => $"{random.Below(4)}",
                [var type, '#'] => $"{(random.Chance(1, 40) ? 's' : type)}{{{"abcd"[random.Below(4)]}}}",
                _ => word,
            })));

        async Task<JsonNode> CompareAsync(string operations, string conditions = "")
        {
            JsonNode expected = await PostAsync(Part("whole", operations, conditions));
            JsonNode actual = await PostAsync(Part("redis", operations, conditions), random.Chance(1, 2) ? "a" : "b");
            Assert.True(
                expected.ToJsonString().Replace("whole", "redis") == actual.ToJsonString(),
                $"{conditions} {operations}: {expected.ToJsonString()} but {actual.ToJsonString()}");
            return actual;
        }
    }

    [Fact]
    public async Task A_repeated_id_gets_its_first_outcome_across_a_conversion()
    {
        await StartAsync(shards: 0, "a", "b");
        Assert.Equal("[3]", await RunAsync("['RPUSH','a',1,2,3]"));
        string[] requests =
        [
            Part("redis", Move, "{'read':['LLEN','a'],'equals':3}"),
            Part("redis", Move, "{'read':['EXISTS','a','b'],'equals':2}") + Put,
            Part("redis", Move, "{'read':['LLEN','a'],'equals':0}"),
            Part("redis", "['RENAME','c','d']"),
            Part("redis", "['RENAME','a','c']"),
        ];
        var first = new List<string>();
        foreach ((int id, string request) in requests.Index())
        {
            if (id == 1) { await _cluster.RunAsync("keyspace update redis --shards 4"); }
            first.Add(Summary(await PostAsync(request, "a", $"'id':'{id}',")));
        }

        Assert.Equal(["['1']", "['2']", "condition-failed", "invalid", "['OK']"], first);

        // Each request would now have another outcome.
        foreach ((int id, string request) in requests.Index())
        {
            JsonNode again = await PostAsync(request, "b", $"'id':'{id}',");
            Assert.Equal((first[id], true), (Summary(again), (bool?)again["repeated"]));
        }

        string back = Part("redis", "['LMOVE','b','c','LEFT','RIGHT']");
        Assert.Equal("['1']", Summary(await PostAsync(back, "a", "'idempotencyKey':'k',")));
        Assert.Equal("already-committed", Summary(await PostAsync(back, "b", "'idempotencyKey':'k',")));
        Assert.Equal("[['2'],['3','1']]", await RunAsync("['LRANGE','b',0,-1],['LRANGE','c',0,-1]"));
    }

    [Fact]
    public async Task Competing_clients_move_each_job_once_and_never_see_a_false_condition()
    {
        const int Clients = 20;
        const int Moves = 2;
        const string Sum = "{'read':['EVAL_RO','return redis.call(`llen`,KEYS[1])+redis.call(`llen`,KEYS[2])',"
            + "2,'a','b'],'equals':40}";
        await StartAsync(shards: 4, "a", "b");
        await RunAsync($"['RPUSH','a',{string.Join(',', Enumerable.Range(0, Clients * Moves))}]");
        string[][] taken = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            string[] jobs = new string[Moves];
            for (int i = 0; i < Moves; i++)
            {
                // Half of the clients send each request to both members at once.
                string request = Part("redis", Move, Sum) + (i % 2 == 0 ? "" : Put);
                string[] members = client % 2 == 0 ? ["a", "b"] : ["b"];
                JsonNode[] answers =
                    await Task.WhenAll(members.Select(member => PostAsync(request, member, $"'id':'{client}-{i}',")));
                jobs[i] = Assert.Single(answers.Select(Summary).Distinct());
            }

            return jobs;
        }));

        int[] all = [.. Enumerable.Range(0, Clients * Moves)];
        Assert.Equal(all.Select(static job => $"['{job}']").Order(), taken.SelectMany(static jobs => jobs).Order());
        Assert.Equal($"[['{string.Join("','", all)}']]", await RunAsync("['LRANGE','b',0,-1]"));
        Assert.Equal(
            Clients * Moves / 2,
            (int?)(await PostAsync(Part("default", "['get','k']")))["parts"]![0]!["results"]![0]!["version"]);
    }

    [Fact]
    public async Task A_part_wakes_clients_moves_large_keys_and_respects_rights()
    {
        await StartAsync(shards: 4, "a");
        using KindConnection waiter = _cluster.Connect(Redis, "a");
        using KindConnection subscriber = _cluster.Connect(Redis, "a");
        await AskAsync(waiter, "+OK", "CONFIG", "SET", "notify-keyspace-events", "El");
        await AskAsync(subscriber, ":2", "SUBSCRIBE", "__keyevent@0__:lpop", "news");
        await waiter.SendAsync(RedisSample.Command("BRPOP", "b", "0"));
        Assert.Equal("[1,'job']", await RunAsync($"['RPUSH','a','job'],{Move}"));
        await AskAsync(waiter, "job");
        await AskAsync(subscriber, "a");
        Assert.Equal("[1]", await RunAsync("['EVAL','return redis.call(`publish`,`news`,`moved`)',2,'a','c']"));
        await AskAsync(subscriber, "moved");

        // The list is staged, and the string's reply needs a larger allowance.
        await RunAsync("['EVAL','for i=1,9000 do redis.call(`rpush`,KEYS[1],i) end',1,'a']");
        await RunAsync("['SETRANGE','c',400000,'x']");
        Assert.Equal("['OK',9000,'9000']", await RunAsync("['RENAME','a','b'],['LLEN','b'],['RPOP','b']"));
        Assert.Equal("[8999,0]", await RunAsync("['LLEN','b'],['LLEN','a']"));
        JsonNode large = await PostAsync(Part("redis", "['MGET','c','d']"));
        Assert.Equal(400_001, ((string?)large["parts"]![0]!["results"]![0]![0])!.Length);

        await AskAsync(waiter, "+OK", "ACL", "SETUSER", "app", "on", ">secret", "~b", "~d", "+@all", "-del");
        (string Command, string Outcome)[] cases =
        [
            ("['LMOVE','b','d','LEFT','LEFT']", "['1']"), ("['LMOVE','b','a','LEFT','LEFT']", "permission-denied"),
            ("['EVAL','return redis.call(`del`,KEYS[1])',2,'b','d']", "invalid"),
        ];
        foreach ((string command, string outcome) in cases)
        {
            string part = $"{{'keyspace':'redis','user':'app','password':'secret','then':[{command}]}}";
            Assert.Equal(outcome, Summary(await PostAsync(part)));
        }

        Assert.Equal("[8998]", await RunAsync("['LLEN','b']"));

        static async Task AskAsync(KindConnection connection, string lastLine, params string[] words)
        {
            if (words.Length > 0) { await connection.SendAsync(RedisSample.Command(words)); }
            for (string line = ""; line != lastLine; line = await connection.ReadLineAsync())
            {
                Assert.False(line.StartsWith('-'), line);
            }
        }
    }

    [Fact]
    public void A_member_without_the_keyspace_exchanges_the_locks_with_the_planner()
    {
        var question = new PlanQuestion(0, new("redis", [], [], default), Seed: 0, "", IsLinearizable: false);
        Assert.True(PlanQuestion.Decode((question with { IsReserved = true }).Encode().Span)
            is { IsReserved: true, IsLinearizable: false });
        PlannedPart[] parts =
            [new(new(2), default) { Locks = [], WrittenKeys = [7, 8] }, new(new(3), default) { Locks = [9] }];
        Assert.True(PlanAnswer.Decode(new PlanAnswer([.. parts]).Encode().Span)
            is { Parts: [{ Locks: [], WrittenKeys: [7, 8] }, { Locks: [9], WrittenKeys: [] }] });
    }

    private static string Words(string command) => $"['{command.Replace(" ", "','").Replace('~', ' ')}']";

    private static string Part(string keyspace, string operations, string conditions = "") =>
        $"{{'keyspace':'{keyspace}','if':[{conditions}],'then':[{operations}]}}";

    private static string Summary(JsonNode answer) =>
        (string?)answer["error"]?["code"] ?? answer["parts"]![0]!["results"]!.ToJsonString().Replace('"', '\'');

    // Each shard has one replica, so drafts read the rows of another member too.
    private Task StartAsync(int shards, params string[] members) =>
        (_cluster = new([Redis], members) { Shards = shards }).CreateAsync(replicas: 1);

    private async Task<string> RunAsync(string operations) => Summary(await PostAsync(Part("redis", operations)));

    // It repeats the request only while a shard is unavailable. A conflict must be resolved in the server.
    private async Task<JsonNode> PostAsync(string parts, string member = "a", string fields = "")
    {
        var url = new Uri($"{_cluster.ClientUrl(member)}/v1/transactions");
        string json = $"{{{fields}'parts':[{parts}]}}".Replace('\'', '"').Replace('`', '\'');
        JsonNode? answer = null;
        await Eventually.TrueAsync(
            async () =>
            {
                using var body = new StringContent(json);
                using HttpResponseMessage response = await _http.PostAsync(url, body);
                answer = JsonNode.Parse(await response.Content.ReadAsStringAsync());
                return (string?)answer!["error"]?["code"] != "unavailable";
            },
            "an outcome", () => $"{answer}");
        return answer!;
    }
}
