using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Replies, messages and transactions against the memory budget.</summary>
public sealed class RedisMemoryTests
{
    private const int MiB = 1024 * 1024;

    private static readonly string Value = new('v', MiB);

    private readonly RequestMemory _memory = new(16 * MiB);
    private readonly FakeNode _node = new(RedisKind.Machine) { Time = FakeMemberClock.WithoutPauses() };
    private readonly RedisKeyspace _keyspace;
    private readonly RespClient _client;

    public RedisMemoryTests()
    {
        _keyspace = new(_node, new ShardListeners(), "cache", RedisKind.Machine.Id) { Memory = _memory };
        _client = new(_keyspace);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_large_read_waits_for_memory_while_small_ones_are_served()
    {
        await _client.DoTogether($"SET large {Value}", "SET small v");
        using var other = new MemoryClient(_memory, _keyspace.Scheduler, "other", static () => { });
        Assert.True(_memory.TryTake(16 * MiB));
        await other.Replies.GrowAsync(MiB, TestContext.Current.CancellationToken); // It has the overdraft.

        Task<string> read = new RespClient(_keyspace).DoTogether("GET small", "GET large", "GET small");
        await Eventually.TrueAsync(() => _memory.Replies.HasQueue);
        Assert.Equal("$1 v", await _client.Do("GET small"));
        Assert.False(read.IsCompleted);
        other.Replies.Shrink(0);
        Assert.Equal($"$1 v ${MiB} {Value} $1 v", await read);
        Assert.Equal(0, _memory.Overdrawn);
        Assert.Contains("keyspace_hits:4 ", await _client.Do("INFO stats"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Subscriptions_have_a_limit_and_return_their_memory()
    {
        string first = new('a', 3 * MiB), second = new('b', 3 * MiB);
        Assert.EndsWith(":1", await _client.Do($"SUBSCRIBE {first}"), StringComparison.Ordinal);
        Assert.StartsWith(
            "-ERR the subscriptions of this member exceed the limit of 16777216 bytes",
            await _client.Do($"SUBSCRIBE {second}"), StringComparison.Ordinal);
        Assert.EndsWith(":2", await _client.Do("SUBSCRIBE small small"), StringComparison.Ordinal);
        await _client.Do($"UNSUBSCRIBE {first}");
        Assert.EndsWith(":2", await _client.Do($"SUBSCRIBE {second}"), StringComparison.Ordinal);
        await _client.Do("UNSUBSCRIBE");
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public async Task A_reply_above_the_limit_is_refused_with_the_limit()
    {
        await _client.Do($"SET large {Value}");
        Assert.StartsWith(
            "-ERR the reply is too large: the limit is 33554432 bytes (--request-memory-bytes",
            await _client.Do($"MGET {string.Join(' ', Enumerable.Repeat("large", 33))}"), StringComparison.Ordinal);
        Assert.Equal(0, _memory.Taken);
    }

    [Fact]
    public async Task Replies_that_cannot_wait_exceed_the_budget_only_so_far()
    {
        _node.Level = FeatureLevel.FifthRelease - 1;
        await _client.Do($"SET large {Value}");
        string[] transaction = ["MULTI", .. Enumerable.Repeat("GET large", 5), "EXEC"];
        using var other = new MemoryClient(_memory, _keyspace.Scheduler, "other", static () => { });
        Assert.True(_memory.TryTake(16 * MiB));
        Assert.True(other.Replies.TryOverdraw(7 * MiB));
        Assert.EndsWith(Value, await _client.DoTogether(transaction), StringComparison.Ordinal);

        Assert.True(other.Replies.TryOverdraw(8 * MiB));
        foreach (string line in transaction) { await _client.Session.TakeAsync(RespClient.Words(line)); }
        Assert.True(_client.IsCut);
    }

    [Fact]
    public async Task A_message_counts_once_and_the_slowest_subscribers_are_disconnected()
    {
        int disconnected = 0;
        var reader = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        RespOutput[] outputs = [.. Enumerable.Range(0, 12).Select(_ => Open(new Pipe())), Open(reader)];
        Publish(3);
        Assert.InRange(_memory.Taken, 3 * MiB, 4 * MiB);
        Assert.Equal(0, disconnected);

        Publish(3);
        Assert.Equal((12, 0), (disconnected, _memory.Taken));
        Assert.Equal(6 * MiB, (await reader.Reader.ReadAsync(TestContext.Current.CancellationToken)).Buffer.Length);

        RespOutput Open(Pipe pipe) => new(pipe.Writer, new(_memory, _keyspace.Scheduler, "", () => disconnected++));

        void Publish(int count)
        {
            foreach (PushMessage message in Enumerable.Range(0, count).Select(_ => new PushMessage(new byte[MiB])))
            {
                foreach (RespOutput output in outputs) { output.Push(message); }
            }
        }
    }

    [Theory]
    [InlineData(FeatureLevel.LargeCommands, 24)]
    [InlineData(FeatureLevel.LargeCommands - 1, 15)]
    public async Task A_transaction_may_be_as_large_as_all_members_can_propose(int level, int mebibytes)
    {
        _node.Level = level;
        string[] sets = [.. Enumerable.Range(1, mebibytes - 1).Select(static i => $"SET {i} {Value}")];
        Assert.DoesNotContain("-", await _client.DoTogether(["MULTI", .. sets, "EXEC"]), StringComparison.Ordinal);
        Assert.Equal($":{sets.Length}", await _client.Do("DBSIZE"));

        await _client.DoTogether(["MULTI", .. sets]);
        Assert.Equal(
            $"-ERR the transaction is too large: the limit is {mebibytes * MiB} bytes; split it",
            await _client.Do(sets[0]));
    }

    [Fact]
    public async Task A_monitor_sees_the_beginning_of_a_large_command()
    {
        var monitor = new RespClient(_keyspace);
        await monitor.Do("MONITOR");
        await _client.Do($"SET large {Value} EX 100");
        Assert.EndsWith(
            "vvv... (786442 more bytes)\" \"... (2 more arguments)\"", await monitor.DoTogether(),
            StringComparison.Ordinal);
    }
}
