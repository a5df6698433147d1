using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Long commands take steps, and their results do not depend on that.</summary>
public sealed class LongCommandTests
{
    private const int Members = 3000;

    private static readonly string[] Forms =
    [
        "SADD s# m## m## m## m## a-member-that-is-too-long-for-a-small-set-#", "ZADD z# # m## # m## ## m##",
        "RPUSH l# ## ## ## an-element-that-makes-the-list-grow-#", "XADD x# MAXLEN 1# * f ##", "SET k# v## PX ##",
        "SUNIONSTORE s# s# s#", "ZUNIONSTORE z# 3 z# s# z#", "ZINTERSTORE z# 2 z# s#", "ZRANGESTORE z# z# 0 -1",
        "COPY z# z# REPLACE", "COPY l# l# REPLACE", "SORT s# ALPHA STORE l#", "SORT l# BY k* GET k* GET # ALPHA",
        "ZREMRANGEBYRANK z# 0 #", "LREM l# 0 ##", "LINSERT l# BEFORE ## ##", "LTRIM l# 1 -1", "SPOP s# #",
        "SRANDMEMBER s# -#", "KEYS *", "SELECT 0", "PUBLISH c m#", "DEL s# z#", "EXPIRE z# 1", "INCR n#", "SWAPDB 0 0",
        "EVAL redis.call('incr','n#')for(i)in(x)do(end) 0",
        "EVAL redis.call('publish','c',math.random(99))return{redis.call('spop','s#'),redis.call('dump','l#')} 0",
        "EVAL redis.call('zunionstore','z#',2,'s#','s#')redis.call('select',1)error('mine') 0",
    ];

    [Theory]
    [InlineData(1, FeatureLevel.Splits, false)]
    [InlineData(2, FeatureLevel.AtomicRedis, false)]
    [InlineData(3, FeatureLevel.AtomicRedis, true)]
    [InlineData(4, FeatureLevel.Newest, false)]
    [InlineData(5, FeatureLevel.Newest, true)]
    [Trait("Category", "Slow")]
    public void Steps_change_no_reply_event_or_row(int seed, int level, bool isCache)
    {
        var random = new Random(seed);
        var steps = new CountedSteps(stepWork: 1 + seed);
        StructuresHarness whole = new() { Level = level };
        StructuresHarness stepped = new() { Level = level, Steps = steps };
        void Both(Func<StructuresHarness, string> run) => Assert.Equal(run(whole), run(stepped));
        Both(static redis => Convert.ToHexString(redis.Apply(ChangeJournal.Command(isTold: true))));
        if (isCache) { Both(static redis => redis.Do("CONFIG SET maxmemory 20000 maxmemory-policy allkeys-random")); }

        for (int i = 0; i < 2000; i++)
        {
            string[] lines =
            [
                .. Enumerable.Range(0, random.Next(1, 6)).Select(_ => string.Concat(
                    Forms[random.Next(Forms.Length)].Select(c => c == '#' ? (char)('1' + random.Next(4)) : c))),
            ];
            stepped.Clock = whole.Clock += random.Next(5);
            bool isTransaction = random.Next(3) == 0;
            Both(redis => isTransaction ? redis.Transaction(lines) : Pipeline(redis, lines));
        }

        Assert.Equal(whole.Heard.Lines, stepped.Heard.Lines);
        Assert.Equal(RowsOf(whole), RowsOf(stepped));
        Assert.InRange(steps.Deferred, 200, 1999);
        Assert.True(steps.Pauses > steps.Deferred);
    }

    [Theory]
    [InlineData("ZUNIONSTORE to 2 set scores")]
    [InlineData("SUNIONSTORE to set")]
    [InlineData("SDIFFSTORE to set set")]
    [InlineData("ZRANGESTORE to scores 0 -1")]
    [InlineData("COPY scores to")]
    [InlineData("SORT set ALPHA STORE to")]
    [InlineData("ZREMRANGEBYRANK scores 1 -1")]
    [InlineData("LREM list 0 absent")]
    [InlineData("EVAL return(redis.call('sintercard',1,'set')) 0")]
    [InlineData("EVAL while(math.random(1e5)>1)do(type)(0)end 0")]
    [Trait("Category", "Long")]
    public void A_long_command_pauses_alone_and_in_a_transaction(string command)
    {
        var steps = new CountedSteps(stepWork: 100);
        (StructuresHarness whole, StructuresHarness stepped) = (Filled(steps: null), Filled(steps));

        steps.Pauses = 0;
        Assert.Equal(whole.Do(command), stepped.Do(command));
        Assert.InRange(steps.Pauses, 10, int.MaxValue);

        (whole, stepped) = (Filled(steps: null), Filled(steps));
        steps.Pauses = 0;
        Assert.Equal(whole.Transaction(command, "EXPIRE to 9"), stepped.Transaction(command, "EXPIRE to 9"));
        Assert.InRange(steps.Pauses, 10, int.MaxValue);
        Assert.Equal(RowsOf(whole), RowsOf(stepped));
        Assert.False(steps.NeededMemory);
    }

    [Fact]
    public void Ordinary_commands_and_scripts_are_not_deferred()
    {
        var steps = new CountedSteps(stepWork: 2048);
        StructuresHarness redis = Filled(steps);
        int before = steps.Deferred;
        Assert.Equal(":1", redis.Do("ZREMRANGEBYRANK scores 0 0"));
        Assert.Equal(":1", redis.Do("EVAL", "return redis.call('incr', 'count')", "0"));
        Assert.Equal("*2 :2 :1", redis.Transaction("INCR count", "EXPIRE count 9"));
        Assert.Equal(before, steps.Deferred);
    }

    [Fact]
    public void A_script_that_allocates_much_asks_for_the_turn_of_large_commands()
    {
        var steps = new CountedSteps(stepWork: 2048);
        var redis = new StructuresHarness { Steps = steps };
        Assert.Equal(":20000000", redis.Do("EVAL", "return #string.rep('x', 2e7)", "0"));
        Assert.True(steps.NeededMemory);
    }

    [Fact]
    public void A_large_union_has_the_members_and_ranks_that_older_entries_give()
    {
        (StructuresHarness old, StructuresHarness now) = (Filled(steps: null), Filled(steps: null));
        old.Level = FeatureLevel.AtomicRedis;
        string[] lines =
        [
            "ZUNIONSTORE to 2 set scores WEIGHTS 1 -1", "ZRANGE to 0 -1 WITHSCORES", "ZRANK to member1500",
            "ZRANGE to 2000 2003", "ZCOUNT to -50 -3", "ZREMRANGEBYRANK to 10 2900", "ZREVRANGE to 0 -1", "DEL to",
        ];
        Assert.All(lines, line => Assert.Equal(old.Do(line), now.Do(line)));
        Assert.Equal(old.Store.Count, now.Store.Count);
    }

    private static StructuresHarness Filled(CountedSteps? steps)
    {
        var redis = new StructuresHarness { Steps = steps };
        string[] members = [.. Enumerable.Range(0, Members).Select(static i => $"member{i}")];
        redis.Do(["SADD", "set", .. members]);
        redis.Do(["RPUSH", "list", .. members]);
        redis.Do(["ZADD", "scores", .. members.SelectMany(static (member, i) => (string[])[$"{i % 97}", member])]);
        return redis;
    }

    private static string Pipeline(StructuresHarness redis, string[] lines)
    {
        var batch = new CommandBatch();
        foreach (string line in lines) { batch.Add(StructuresHarness.Words(line.Split(' '))); }
        return StructuresHarness.Text(redis.Apply(batch));
    }

    private static IEnumerable<string> RowsOf(StructuresHarness redis) =>
        redis.Store.Records.Select(static row => $"{Convert.ToHexString(row.Key)}={Convert.ToHexString(row.Value)}");
}
