using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The machine as a participant and as a coordinator of transactions across shards.</summary>
public sealed class PartTests
{
    private readonly StructuresHarness _redis = new();
    private readonly PartDriver _driver;

    public PartTests() => _driver = new(_redis);

    // Goal: a trial leaves no trace, and Settle repeats its results although time, settings and other keys have moved.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Long")]
    public void Settle_gives_the_results_of_the_trial_for_random_commands(ulong seed)
    {
        var random = new Prng(seed);
        CommandSpec[] specs = [.. CommandTable.WithSubcommands.Where(RedisPart.Takes)];
        CommandSpec[] others = [.. specs.Where(static spec => spec.Name != "select")];
        _redis.Apply(RedisKind.Machine.Journal!.Command(isRecording: true));
        _redis.Do("PING");
        int committed = 0;
        for (int i = 0; i < 700; i++)
        {
            _redis.Heard.Lines.Clear();
            string before = DataRows();
            TransactionReply vote = _driver.Prepare(_driver.Part(
                Enumerable.Range(0, 1 + random.Below(4)).Select(_ => Any(specs)).ToList()));
            Assert.Equal(before, DataRows());
            Assert.Empty(_redis.Heard.Lines);
            if (vote.Status != TransactionStatus.Done) { continue; }
            for (int left = random.Below(4); left > 0; left--)
            {
                int passed = random.Below(20);
                _redis.Clock += passed;
                _redis.Do(Any(others));
                _redis.Tick();
            }

            if (random.Chance(1, 50)) { _redis.Restart(); }
            _driver.Commit(vote);
            Assert.Equal((i, 0), (i, _redis.Machine.Transactions.Counts.Mismatches));
            _redis.Do($"PEXPIRE k{random.Below(12)} {1 + random.Below(60)}");
            committed++;
        }

        Assert.InRange(committed, 550, 700);

        string[] Any(CommandSpec[] from) => AnyCommandTests.RandomWords(from[random.Below(from.Length)], random);
    }

    [Theory]
    [InlineData("GET a", false)]
    [InlineData("DEL a", false)]
    [InlineData("SET a 1", true)]
    public void Only_a_part_that_adds_data_needs_quota(string line, bool needsQuota)
    {
        var decide = new TransactionCommand.Decide(new(1, 1), 1, _driver.Part("GET b", line).Encode());
        Assert.Equal(needsQuota, _redis.Machine.Transactions.NeedsQuota(decide.Encode().Span));
    }

    [Fact]
    public void Results_count_toward_the_reply_limit_of_an_entry()
    {
        _redis.Do($"SET a {new string('x', 1000)}");
        _driver.Prepare("GET a");
        Assert.InRange(_redis.Machine.ReplyBytes, 1000, 2000);
    }

    [Fact]
    public void A_commit_is_reported_and_recorded_once_and_an_abort_never()
    {
        _redis.Apply(RedisKind.Machine.Journal!.Command(isRecording: true));
        _driver.Prepare("SET a 0");
        _driver.Abort();
        TransactionReply vote = _driver.Prepare("SET a 1", "LPUSH a x", "PUBLISH news hello", "GET a");
        Assert.Equal($"+OK -{Errors.WrongType} :0 $1 1", PartDriver.Replies(vote));
        Assert.Empty(_redis.Heard.Lines);
        _driver.Commit(vote);
        _driver.Commit(vote);
        Assert.Equal(["set 0:a", "published news hello"], _redis.Heard.Lines);
        Assert.Single(RedisKind.Machine.Journal.Read(_redis.Store, 0, 0));
        Assert.Equal("$1 1", _redis.Do("GET a"));
    }

    [Fact]
    public void Settle_ignores_limits_users_and_subscribers_that_came_after_the_trial()
    {
        _redis.Do("ACL SETUSER app on nopass ~* &* +@all -del");
        _redis.Login("app");
        RedisPart part = _driver.Part(
        [
            ["EVAL", "return redis.call('set', KEYS[1], string.rep('x', 2000000))", "1", "big"],
            ["EVAL", "redis.pcall('del', KEYS[1]); return redis.call('incrby', KEYS[2], "
                + "1 + redis.call('publish', 'a', ''))", "2", "big", "n"],
        ]);
        part.SetUser(_redis.User, isLookedUp: true, isNew: false);
        TransactionReply vote = _driver.Prepare(part);
        _redis.Login("default");
        Assert.Equal(":1", _redis.Do("ACL DELUSER app"));
        Assert.Equal("+OK", _redis.Do($"CONFIG SET {Settings.CommandMemoryLimit} 1048576 maxmemory 2000"));
        _redis.Apply(SubscriberTableTests.Command(sequence: 1, replaces: true, "a", 5));
        _driver.Commit(vote);
        Assert.Equal((":2000000", "$1 1"), (_redis.Do("STRLEN big"), _redis.Do("GET n")));
        Assert.Equal(0, _redis.Machine.Transactions.Counts.Mismatches);
        Assert.Equal(TransactionStatus.Denied, _driver.Prepare(part).Status);
        Assert.Equal(TransactionStatus.NoSpace, _driver.Prepare("SET c 1").Status);
        Assert.Equal(TransactionStatus.Done, _driver.Prepare("DEL big").Status);
    }

    [Fact]
    public void A_part_is_refused_for_rights_slots_and_commands_that_locks_do_not_cover()
    {
        _redis.Do("ACL SETUSER app on nopass ~a* +@all");
        _redis.Login("app");
        foreach (bool isLookedUp in new[] { true, false })
        {
            RedisPart part = _driver.Part("SET a 1", "SET b 1");
            part.SetUser(_redis.User, isLookedUp, isNew: false);
            Assert.Equal(TransactionStatus.Denied, _driver.Decide(part).Status);
        }

        Assert.Equal(TransactionStatus.Moved, _driver.Prepare(new RedisPart(lastSlot: 5)).Status);
        string[] unlocked =
        [
            "FLUSHALL", "DBSIZE", "GET", "SORT a BY w*", "EVAL return(redis.call('get','b')) 1 a",
            "EVAL return(redis.call('dbsize')) 1 a",
        ];
        foreach (string line in unlocked)
        {
            Assert.Equal(
                (line, TransactionStatus.Invalid), (line, _driver.Decide(_driver.Part("SET a 1", line)).Status));
        }

        Assert.Equal("$-1", _redis.Do("GET a"));
    }

    [Fact]
    public void False_conditions_are_listed_and_nothing_runs()
    {
        _redis.Do("SET a 1");
        RedisPart part = _driver.Part("SET b 1");
        part.Steps.Add(
            new PartStep.Expected(0, StructuresHarness.Words(["TYPE", "a"]), "$6\r\nstring\r\n"u8.ToArray()));
        part.Steps.Add(new PartStep.Expected(0, StructuresHarness.Words(["GET", "a"]), "$1\r\n1\r\n"u8.ToArray()));
        part.Steps.Add(new PartStep.Watched(0, "a"u8.ToArray(), _redis.ChangeOf("a").Value));
        Assert.Equal("+OK", PartDriver.Replies(_driver.Decide(part)));
        _redis.Do("MSET a 2 b 2");
        TransactionReply refusal = _driver.Decide(part);
        Assert.Equal(TransactionStatus.ConditionFailed, refusal.Status);
        Assert.Equal([1, 2], FailedConditions.Read(refusal.Results[0].Bytes.Span));
        Assert.Equal("$1 2", _redis.Do("GET b"));
    }

    // During an upgrade from feature level 17, a command across slots runs on exported keys.
    [Fact]
    public void A_part_is_refused_if_a_key_has_changed_since_its_export()
    {
        _redis.Do("SET a 1");
        (int, byte[])[] keys = [(0, "a"u8.ToArray())];
        List<ExportedKey> exported = [];
        long budget = 1000;
        using (IReadView view = _redis.OpenView())
        {
            ReadOnlyMemory<byte> question = KeyExport.Ask(lastSlot: 0, budget, keys);
            ReadOnlyMemory<byte> answer = KeyExport.Answer(question.Span, view, _redis.Clock, _redis.UnixTime);
            Assert.Equal(ExportStatus.Done, KeyExport.Read(answer.Span, keys, exported, ref budget));
        }

        RedisPart part = _driver.Part("INCR b");
        part.Steps.Add(Assert.Single(exported).Condition);
        Assert.Equal(":1", PartDriver.Replies(_driver.Decide(part)));
        _redis.Do("SET a 2");
        Assert.Equal(TransactionStatus.ConditionFailed, _driver.Decide(part).Status);
        Assert.Equal("$1 1", _redis.Do("GET b"));
    }

    [Fact]
    public void A_damaged_part_is_refused_or_runs()
    {
        var random = new Prng(1);
        RedisPart part = _driver.Part("SET a 1", "HSET b f v");
        part.SetUser(AccessUser.Read("app", 1, 1, "on ~* +set +hset"), isLookedUp: false, isNew: false);
        part.Steps.Add(new PartStep.Expected(0, StructuresHarness.Words(["GET", "a"]), "$-1\r\n"u8.ToArray()));
        part.Steps.Add(new PartStep.Watched(0, "a"u8.ToArray(), 1));
        for (int i = 0; i < 2000; i++)
        {
            byte[] bytes = part.Encode().ToArray();
            bytes[random.Below(bytes.Length)] = (byte)random.Below(256);
            TransactionReply vote = _driver.Prepare(bytes.AsMemory(0, bytes.Length - random.Below(40)));
            Assert.InRange(vote.Status, TransactionStatus.Done, TransactionStatus.Moved);
            _driver.Commit(vote);
        }

        Assert.Equal(0, _redis.Machine.Transactions.Counts.Mismatches);
    }

    [Fact]
    public void A_client_id_outlives_a_flush_a_split_and_a_backup()
    {
        var whole = new StructuresHarness(new SlotRange(0, SlotRange.Count - 1));
        var driver = new PartDriver(whole, SlotRange.Count - 1);
        string[] keys = [.. Enumerable.Range(0, 20).Select(static i => $"k{i}")];
        foreach (string key in keys) { Assert.False(Increment(driver, key).IsRepeated); }
        Assert.StartsWith("*2 $1 0 *20 ", whole.Do("SCAN 0 COUNT 100"), StringComparison.Ordinal);
        whole.Do("FLUSHALL");
        SplitTests.Prepare(whole);
        whole.Tick();
        StructuresHarness upper = SplitTests.Split(whole);
        SlotRange slots = StructureReader.SlotsOf(upper.Store)!.Value;
        StructuresHarness restored = SplitTests.Restored(upper, new DumpGroup(1, 2, slots));
        Assert.All(restored.Store.Records, static row => Assert.True(DumpedRows.IsWellFormed(row.Key, row.Value)));
        foreach (StructuresHarness shard in new[] { whole, upper, restored })
        {
            shard.Do("FLUSHALL");
            slots = StructureReader.SlotsOf(shard.Store)!.Value;
            driver = shard == whole ? driver.With(slots.Last) : new(shard, slots.Last);
            string[] own = [.. keys.Where(key => slots.Contains(SlotOf(key)))];
            Assert.NotEmpty(own);
            Assert.All(own, key => Assert.Equal(":1", PartDriver.Replies(Increment(driver, key))));
            Assert.Equal("*0", shard.Do("KEYS *"));
        }

        static TransactionReply Increment(PartDriver driver, string key) =>
            driver.Decide(driver.Part($"INCR {key}"), id: key, SlotOf(key));
    }

    private static int SlotOf(string key) => KeySlot.Of(Encoding.ASCII.GetBytes(key));

    private string DataRows() => string.Join('\n', _redis.Store.Records
        .Where(static row => row.Key[0] is 0x02 or 0x03)
        .Select(static row => $"{Convert.ToHexString(row.Key)} {Convert.ToHexString(row.Value)}"));
}
