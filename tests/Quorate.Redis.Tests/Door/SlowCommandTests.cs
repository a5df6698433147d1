using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>
/// Commands across slots that run for longer than a lock lasts and than a client waits for one. Each test runs on one
/// thread without a synchronization context, so all that a step of the clock causes happens within that step.
/// </summary>
public sealed class SlowCommandTests
{
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(12);

    private readonly SteppedScheduler _time = new();
    private readonly SpreadNode _node;
    private readonly RedisKeyspace _keyspace;
    private bool _recovers = true;
    private int _slowRuns;

    public SlowCommandTests()
    {
        var listeners = new ShardListeners();
        _node = new(4, listeners);
        _keyspace = new(_node, listeners, "cache", RedisKind.Machine.Id, _time);
    }

    [Theory]
    [InlineData("MULTI|GET a|GET b|EXEC", "INCR a")]
    [InlineData("MULTI|INCR a|INCR b|EXEC", "INCR a")]
    [InlineData("MULTI|INCR a|INCR b|EXEC", "MULTI|INCR a|INCR c|EXEC")]
    [InlineData("MULTI|DBSIZE|GET a|INCR b|EXEC", "INCR a")]
    [InlineData("EVAL return(redis.call('get',KEYS[1])) 2 a b", "MSET a 1 d 1")]
    [InlineData("EVAL return(redis.call('incr',KEYS[1])) 2 a b", "EVAL return(redis.call('incr',KEYS[1])) 1 a")]
    public Task A_slow_command_and_a_writer_both_succeed(string slow, string write) => OnOneThread(async () =>
    {
        Task<string> reply = SlowClient(Slow).DoTogether(slow.Split('|'));
        await PassUntilAsync(RepeatAsync(new(_keyspace), write, until: reply));
        Assert.DoesNotContain('-', await reply);
        Assert.Equal(2, _slowRuns);
    });

    [Fact]
    public Task A_writer_that_waits_for_a_slow_command_does_not_hold_up_other_keys() => OnOneThread(async () =>
    {
        Task<string> slow = SlowClient(Slow).Do("RENAME a b");
        await new RespClient(_keyspace).Do("INCR a");
        await PassUntilAsync(_time.DelayAsync(Slow + TimeSpan.FromSeconds(1)));
        Task<string> write = new RespClient(_keyspace).Do("INCR a");
        for (int i = 0; i < 5; i++)
        {
            await PassUntilAsync(_time.DelayAsync(TimeSpan.FromSeconds(1)));
            await PassUntilAsync(new RespClient(_keyspace).Do("MSET {a}1 1 {b}1 1 {b}2 1"));
            Assert.False(write.IsCompleted);
        }

        await PassUntilAsync(Task.WhenAll(slow, write));
        Assert.Equal(("+OK", ":1"), (await slow, await write));
    });

    // The first command holds its locks from second 12 to 24. The waiter closes the gate at about second 17.
    [Theory]
    [InlineData(16.2, 1.0, "INCR {a}3")]
    [InlineData(16.2, 1.3, "INCR {a}3")]
    [InlineData(20.0, -3.0, "MULTI|INCR a|INCR {a}3|EXEC")]
    public Task Two_slow_commands_do_not_hold_up_other_keys(double seconds, double delay, string waiter) =>
        OnOneThread(async () =>
        {
            Task<string> first = SlowClient(Slow).Do("RENAME a b");
            Task<string> second = SlowClient(TimeSpan.FromSeconds(seconds)).Do("RENAME {a}3 {b}3");
            await new RespClient(_keyspace).Do("MSET a 1 {a}3 1");
            await PassUntilAsync(_time.DelayAsync(TimeSpan.FromSeconds(seconds + delay)));
            Task<string> write = new RespClient(_keyspace).DoTogether(waiter.Split('|'));
            await PassUntilAsync(first);
            await PassUntilAsync(_time.DelayAsync(TimeSpan.FromSeconds(1)));
            await PassUntilAsync(new RespClient(_keyspace).Do("MSET {a}1 1 {b}1 1 {b}2 1"));
            Assert.False(second.IsCompleted || write.IsCompleted);
            await PassUntilAsync(Task.WhenAll(second, write));
            Assert.DoesNotContain('-', await first + await second + await write);
        });

    [Theory]
    [InlineData("INCR a", 0)]
    [InlineData("MSET a 1 b 1", 9)]
    public Task Slow_readers_that_overlap_starve_no_writer(string write, int seconds) => OnOneThread(async () =>
    {
        Task end = _time.DelayAsync(8 * Slow);
        Task[] clients =
        [
            RepeatAsync(new(_keyspace), "INCR b", end),
            .. Enumerable.Range(5, 3).Select(i => RepeatAsync(SlowClient(TimeSpan.FromSeconds(i)), "MGET a b", end)),
        ];
        await PassUntilAsync(_time.DelayAsync(Slow));
        Task<string> reply = SlowClient(TimeSpan.FromSeconds(seconds)).Do(write);
        await PassUntilAsync(reply);
        Assert.DoesNotContain('-', await reply);
        Assert.False(end.IsCompleted);
        await PassUntilAsync(Task.WhenAll(clients));
    });

    [Theory]
    [InlineData(true, 300)]
    [InlineData(false, 7)]
    public Task A_writer_waits_five_minutes_for_a_live_lock_and_seconds_for_a_lost_one(bool isLive, int seconds) =>
        OnOneThread(async () =>
        {
            TimeSpan run = TimeSpan.FromSeconds(seconds + 5);
            _ = SlowClient(run).Do("MGET a b");
            await new RespClient(_keyspace).Do("INCR a");
            await PassUntilAsync(_time.DelayAsync(run + TimeSpan.FromMilliseconds(200)));

            // The renewals are stuck in another shard, and recovery gets no answer from there.
            if (!isLive) { (_node[0].Gate, _recovers) = (new TaskCompletionSource().Task, false); }
            long began = _time.GetTimestamp();
            Task<string> reply = new RespClient(_keyspace).Do("INCR a");
            await PassUntilAsync(reply);
            Assert.StartsWith("-TRYAGAIN", await reply, StringComparison.Ordinal);
            Assert.InRange(_time.GetElapsedTime(began).TotalSeconds, seconds, seconds + 1);
        });

    [Fact]
    public Task A_transaction_that_a_busy_shard_refuses_is_repeated_ever_more_slowly() => OnOneThread(async () =>
    {
        int reads = 0;
        (_node[3].Outcome, _node[0].BeforeRead) = (RequestOutcome.TooBusy, () => reads++);
        Task<string> reply = new RespClient(_keyspace).Do("MSET a 1 b 1");
        for (int step = 0; !reply.IsCompleted && step < 8000; step++)
        {
            _time.Clock.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.True(reply.IsCompleted);
        Assert.StartsWith("-", await reply, StringComparison.Ordinal);
        Assert.InRange(reads + _node[0].Proposals, 10, 100);
    });

    [Fact]
    public Task Slow_attempts_with_an_outdated_map_end_within_seconds() => OnOneThread(async () =>
    {
        _node.TakesGroupsForEachOther = true;
        long began = _time.GetTimestamp();
        Task<string> reply = SlowClient(TimeSpan.FromSeconds(1)).Do("MGET a b c d");
        await PassUntilAsync(reply);
        Assert.Contains(CommandSlot.Elsewhere, await reply, StringComparison.Ordinal);
        Assert.InRange(_time.GetElapsedTime(began).TotalSeconds, 7, 10);
    });

    private Task OnOneThread(Func<Task> test) => Task.Run(async () =>
    {
        await PassUntilAsync(new RespClient(_keyspace).Do("MSET a 0 b 0 c 0 d 0"));
        await test();
    });

    // Each of its attempts takes this long after it has read the key a.
    private RespClient SlowClient(TimeSpan time)
    {
        var node = new PartNode(_node, _keyspace) { Away = { new(5) } };
        node.Delay = request =>
        {
            if (request.Body.Span[0] != (byte)QueryCode.Rows) { return Task.CompletedTask; }
            _slowRuns++;
            return _time.DelayAsync(time);
        };
        return new(new(node, new ShardListeners(), "cache", RedisKind.Machine.Id, _time));
    }

    private async Task RepeatAsync(RespClient client, string lines, Task until)
    {
        while (!until.IsCompleted)
        {
            Assert.DoesNotContain('-', await client.DoTogether(lines.Split('|')));
            await _time.DelayAsync(TimeSpan.FromMilliseconds(300));
        }
    }

    // Passes the time, and releases stale parts as recovery does.
    private async Task PassUntilAsync(Task task)
    {
        for (int step = 0; !task.IsCompleted; step++)
        {
            Assert.True(step < 4000, "The command hangs.");
            _time.Clock.Advance(TimeSpan.FromMilliseconds(100));
            foreach (FakeNode shard in (FakeNode[])[_node[0], _node[1], _node[2], _node[3]])
            {
                shard.Pass(100);
                using IReadView view = (await shard.ReadAsync(FakeNode.Shard, ReadLevel.Local)).View!;
                foreach (PreparedPart part in _recovers ? TransactionRecovery.StaleParts(view) : [])
                {
                    await shard.SendAsync(FakeNode.Shard, new TransactionCommand.Settle([new(part.Attempt, default)]));
                }
            }
        }

        await task;
    }
}
