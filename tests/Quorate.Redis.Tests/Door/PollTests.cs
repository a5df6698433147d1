using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>What polls and waiting clients cost, at three members that share one machine and one thread.</summary>
public sealed class PollTests
{
    private const string ReadGroup = "XREADGROUP GROUP g worker# COUNT 1 BLOCK 0 STREAMS q >";

    private readonly FakeNode _node;
    private readonly OneThread _scheduler;
    private readonly RedisKeyspace[] _members;
    private readonly RespClient _client;
    private int _reads;

    public PollTests()
    {
        _node = new(RedisKind.WithListeners(_ => new Listener(this))) { BeforeRead = () => _reads++ };
        _scheduler = new(_node);
        _members = [.. Enumerable.Range(0, 3).Select(_ => Open(_node))];
        _client = new(_members[0]);
    }

    public static TheoryData<string, string> EmptyPolls => new()
    {
        { "LPOP q", "$-1" }, { "RPOP q 2", "*-1" }, { "LMOVE q full LEFT RIGHT", "$-1" }, { "RPOPLPUSH q full", "$-1" },
        { "LMPOP 2 q {q}2 LEFT", "*-1" }, { "ZPOPMIN q", "*0" }, { "ZPOPMAX q 2", "*0" }, { "ZMPOP 1 q MIN", "*-1" },
        { "SPOP q", "$-1" }, { "GETDEL q", "$-1" }, { "BLPOP q {q}2 1", "*-1" }, { "BRPOP q 1", "*-1" },
        { "BLMOVE q {q}2 LEFT LEFT 1", "*-1" }, { "BRPOPLPUSH q {q}2 1", "*-1" }, { "BLMPOP 1 1 q LEFT", "*-1" },
        { "BZPOPMIN q 1", "*-1" }, { "BZPOPMAX q 1", "*-1" }, { "BZMPOP 1 1 q MAX", "*-1" },
        { "XREADGROUP GROUP g c STREAMS s >", "*-1" }, { "XREADGROUP GROUP g c BLOCK 1000 STREAMS s >", "*-1" },
        { "XREADGROUP GROUP g c STREAMS s 0", "*1 *2 $1 s *0" }, { "XAUTOCLAIM s g c 60000 0", "*3 $3 0-0 *0 *0" },
    };

    [Theory]
    [MemberData(nameof(EmptyPolls))]
    public async Task A_poll_that_finds_nothing_writes_nothing(string poll, string reply)
    {
        await DoAsync("RPUSH full x");
        await AssertWritesNothingAsync(_client, () => _node.Proposals, poll, reply);
    }

    [Theory]
    [MemberData(nameof(EmptyPolls))]
    public async Task Nor_does_it_in_a_sharded_keyspace(string poll, string reply)
    {
        var all = new SpreadNode(4);
        RedisKeyspace holder = Open(all);
        RedisKeyspace away = Open(new PartNode(all, holder) { Away = { new(3), new(4), new(5) } });
        foreach (RedisKeyspace member in (RedisKeyspace[])[holder, away])
        {
            var client = new RespClient(member);
            await client.Do("FLUSHALL");
            _scheduler.Run();
            await client.DoTogether("MSET a 1 b 2 c 3 d 4", "RPUSH full x");
            _scheduler.Run(); // It ends the turn of those writes.
            await AssertWritesNothingAsync(client, Proposals, poll, reply);
            int before = Proposals();
            Assert.Equal("$-1 $-1 $-1 $1 4", await client.DoTogether("LPOP {a}1", "LPOP {b}1", "SPOP {c}1", "GET d"));
            Assert.Equal(before, Proposals());
        }

        int Proposals() => Enumerable.Range(0, 4).Sum(group => all[group].Proposals);
    }

    [Fact]
    public async Task A_poll_that_finds_something_waits_for_no_read_and_an_empty_one_is_linearizable()
    {
        await DoAsync("READONLY");
        await DoAsync("RPUSH q a b");
        _node.LinearizableOutcome = RequestOutcome.NoLeader;
        Assert.Equal("$1 a", await DoAsync("LPOP q"));
        Assert.Equal("*2 $1 q $1 b", await DoAsync("BLPOP q 0"));
        _node.LinearizableOutcome = RequestOutcome.Done;
        await DoAsync("GET other");
        _node.LinearizableOutcome = RequestOutcome.NoLeader;
        Assert.StartsWith("-NOREPLICAS", await DoAsync("LPOP q"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_poll_gets_an_element_that_its_member_had_not_applied_yet()
    {
        await DoAsync("SET other 1");
        var pusher = new RespClient(_members[1]);
        await pusher.Do("GET other");
        _node.BeforeRead = () =>
        {
            if (_node.LastLevel != ReadLevel.Linearizable) { return; }
            _node.BeforeRead = null;
            Assert.True(pusher.Do("RPUSH q job").IsCompletedSuccessfully);
        };
        Assert.Equal("$-1 $3 job $-1", await _client.DoTogether("LPOP none", "LPOP q", "LPOP q"));
    }

    [Theory]
    [InlineData("BLPOP q 0", "RPUSH q job")]
    [InlineData("BRPOP other q 0", "LPUSH q job")]
    [InlineData("BLMOVE q taken LEFT LEFT 0", "RPUSH q job")]
    [InlineData("BRPOPLPUSH q taken 0", "RPUSH q job")]
    [InlineData("BLMPOP 0 1 q LEFT", "RPUSH q job")]
    [InlineData("BZPOPMIN q 0", "ZADD q 1 job")]
    [InlineData("BZPOPMAX q 0", "ZADD q 1 job")]
    [InlineData("BZMPOP 0 1 q MIN", "ZADD q 1 job")]
    [InlineData(ReadGroup, "XADD q MAXLEN 1 * job 1")]
    public async Task An_element_costs_each_member_one_write_and_goes_to_its_first_client(string wait, string push)
    {
        foreach (int members in (int[])[1, 3])
        {
            await DoAsync("FLUSHALL");
            if (wait == ReadGroup) { await DoAsync("XGROUP CREATE q g 0 MKSTREAM"); }
            List<Task<string>> waiting = [.. Enumerable.Range(0, 30).Select(i => Wait(i % members, wait, i))];
            _scheduler.Run(); // The members read their settings.
            for (int job = 1; job <= waiting.Count; job++)
            {
                (int proposals, int reads) = (_node.Proposals, _reads);
                await DoAsync(push);
                Assert.InRange(_node.Proposals - proposals, 2, 1 + members);
                Assert.InRange(_reads - reads, 0, 2 * members);
                Assert.Equal(job, waiting.Count(static reply => reply.IsCompleted));
                for (int i = members; i < waiting.Count; i++)
                {
                    Assert.True(waiting[i - members].IsCompleted || !waiting[i].IsCompleted);
                }
            }

            Assert.All(await Task.WhenAll(waiting), static reply => Assert.Matches("job", reply));
        }
    }

    [Fact]
    public async Task An_entry_reaches_each_group_once_and_every_plain_reader()
    {
        await DoAsync("XGROUP CREATE q g 0 MKSTREAM");
        await DoAsync("XGROUP CREATE q h 0");
        string[] waits = [ReadGroup, "XREADGROUP BLOCK 0 GROUP h worker# STREAMS q >", "XREAD BLOCK 0 STREAMS q $"];
        List<Task<string>> waiting = [.. Enumerable.Range(0, 9).Select(i => Wait(0, waits[i % 3], i))];
        int before = _node.Proposals;
        await DoAsync("XADD q * job 1");
        Assert.Equal([0, 1, 2, 5, 8], Enumerable.Range(0, 9).Where(i => waiting[i].IsCompleted));
        Assert.Equal(before + 3, _node.Proposals);

        await DoAsync("DEL q");
        Assert.All(
            await Task.WhenAll(waiting[3], waiting[4], waiting[6], waiting[7]),
            static reply => Assert.StartsWith("-NOGROUP", reply, StringComparison.Ordinal));
        Assert.Equal(before + 4, _node.Proposals);
    }

    [Fact]
    public async Task One_event_that_offers_many_entries_serves_as_many_consumers()
    {
        for (int i = 1; i <= 3; i++) { await DoAsync($"XADD q {i}-1 job 1"); }
        await DoAsync("XGROUP CREATE q g $");
        List<Task<string>> waiting = [.. Enumerable.Range(0, 4).Select(i => Wait(0, ReadGroup, i))];
        await DoAsync("XGROUP SETID q g 0");
        Assert.Equal([true, true, true, false], waiting.Select(static reply => reply.IsCompleted));
        Assert.Matches("3-1", await waiting[2]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_consumer_that_leaves_or_fails_after_it_was_called_calls_the_next(bool leaves)
    {
        await DoAsync("XGROUP CREATE q g 0 MKSTREAM");
        using var gone = new CancellationTokenSource();
        Task<string> first = new RespClient(_members[0], gone: gone.Token).Do(ReadGroup);
        Task<string> second = Wait(0, ReadGroup, 2);
        await _client.Do("XADD q * job 1"); // The first is called, and has not tried yet.
        if (leaves)
        {
            await gone.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        }
        else
        {
            // The leader is lost during its attempt, and another one is elected before the next.
            _node.Outcome = RequestOutcome.NoLeader;
            _node.BeforeRead = () => _node.Outcome = RequestOutcome.Done;
        }

        _scheduler.Run();
        Assert.True(second.IsCompleted);
        Assert.Matches("job", await second);
    }

    [Fact]
    public async Task A_client_that_moves_elements_to_a_list_takes_no_call_from_those_that_pop_there()
    {
        Task<string> mover = Wait(0, "BLMOVE source q LEFT LEFT 0", 0);
        Task<string> popper = Wait(0, "BLPOP q 0", 1);
        await DoAsync("RPUSH q job");
        Assert.Equal((false, true), (mover.IsCompleted, popper.IsCompleted));
    }

    [Fact]
    public async Task A_client_that_was_killed_takes_no_element_while_its_connection_closes()
    {
        var killed = new RespClient(_members[0]);
        await killed.Do("PING");
        ValueTask first = killed.Session.TakeAsync(RespClient.Words("BLPOP q 0"));
        Task<string> second = Wait(0, "BLPOP q 0", 1);
        killed.Session.Cut();
        await DoAsync("RPUSH q job");
        await first;
        Assert.True(second.IsCompleted);
        Assert.Matches("job", await second);
    }

    [Theory]
    [InlineData("BLPOP other q 0", "RPUSH q job")]
    [InlineData("XREAD BLOCK 0 STREAMS other q 0 0", "XADD q * job 1")]
    public async Task A_client_gets_its_element_once_another_key_of_the_wrong_type_is_deleted(string wait, string push)
    {
        Task<string> waiting = Wait(0, wait, 0);
        await DoAsync("SET other 1");
        await DoAsync(push);
        await DoAsync("DEL other");
        Assert.True(waiting.IsCompleted);
        Assert.Matches("job", await waiting);
    }

    [Theory]
    [InlineData("NOACK ", 30_000)]
    [InlineData("", 1_000)]
    public async Task The_idle_time_of_a_consumer_is_exact_at_its_member_and_near_at_others(string option, int maxLag)
    {
        await DoAsync("XADD q * job 1");
        await DoAsync("XGROUP CREATE q g 0");
        string poll = $"XREADGROUP GROUP g c {option}STREAMS q >";
        await DoAsync(poll);
        var elsewhere = new RespClient(_members[1]);
        int before = _node.Proposals;
        for (int i = 1; i <= 8; i++)
        {
            _node.Clock += maxLag / 4;
            await DoAsync(poll);
            Assert.Matches("idle :0 ", await DoAsync("XINFO CONSUMERS q g"));
            Assert.Matches($"idle :{i % 4 * maxLag / 4} ", await elsewhere.Do("XINFO CONSUMERS q g"));
        }

        Assert.Equal(before + 2, _node.Proposals);
        _node.Clock += 90_000;
        Assert.Matches("idle :90000 ", await DoAsync("XINFO CONSUMERS q g"));
        await DoAsync("XGROUP DELCONSUMER q g c");
        await DoAsync(poll);
        Assert.Matches("^\\*1 ", await DoAsync("XINFO CONSUMERS q g"));
    }

    [Fact]
    public void A_poll_is_forgotten_after_two_generations()
    {
        var time = new FakeTime();
        var polls = new ConsumerPolls(time);
        var gone = new ConsumerId(1, 1, 1);
        polls.Note(gone, 7);
        foreach ((int minutes, long? last) in new (int, long?)[] { (11, 7), (10, 7), (1, null) })
        {
            time.Advance(TimeSpan.FromMinutes(minutes));
            polls.Note(gone with { Name = 2 }, 8);
            Assert.Equal(last, polls.LastOf(gone));
        }
    }

    private RedisKeyspace Open(INodeClient node) =>
        new(node, new ShardListeners(), "cache", RedisKind.Machine.Id, _scheduler);

    private async Task AssertWritesNothingAsync(RespClient client, Func<int> proposals, string poll, string reply)
    {
        await client.DoTogether("XGROUP CREATE s g $ MKSTREAM", "XGROUP CREATECONSUMER s g c");
        int before = proposals();
        Task<string> answer = client.Do(poll);
        _scheduler.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((reply, before), (await answer, proposals()));
    }

    private Task<string> Wait(int member, string line, int number) => new RespClient(_members[member]).Do(
        line.Replace("#", $"{number}", StringComparison.Ordinal));

    private Task<string> DoAsync(string line)
    {
        _scheduler.Run();
        Task<string> reply = _client.Do(line);
        _scheduler.Run();
        return reply;
    }

    private sealed class OneThread(FakeNode node) : DoorScheduler
    {
        private readonly Queue<Action> _work = [];

        public FakeTime Time { get; } = new();

        public override bool HasThreads => false;

        public override long TimestampFrequency => Time.TimestampFrequency;

        public override long GetTimestamp() => Time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => node.AgreedTime;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            Time.CreateTimer(callback, state, dueTime, period);

        public override void Begin(Action work) => _work.Enqueue(work);

        public void Run()
        {
            while (_work.TryDequeue(out Action? next)) { next(); }
        }
    }

    private sealed class Listener(PollTests test) : IChangeListener
    {
        public bool IsListening => true;

        public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
        {
            foreach (RedisKeyspace member in test._members) { member.Changed(database, key, kind, name); }
        }

        public void Flushed(int database)
        {
        }

        public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
        {
        }

        public void Renewed()
        {
        }

        public void Configured()
        {
        }
    }
}
