using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Connections as their commands see them.</summary>
public sealed class SessionTests
{
    private readonly RedisKeyspace _keyspace = new(NewNode(), new ShardListeners(), "cache", RedisKind.Machine.Id);

    [Fact]
    public async Task A_disk_error_does_not_make_the_database_look_empty()
    {
        FakeNode node = NewNode();
        var client = new RespClient(new(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
        await client.Do("SET a 1");
        Assert.Contains("db0:keys=1", await client.Do("INFO keyspace"), StringComparison.Ordinal);
        node.ReadFailure = new DiskException(DiskFault.Failed, "read", "file", "EIO");
        await Assert.ThrowsAsync<DiskException>(() => client.Do("INFO keyspace"));
    }

    // Goal: the words and the consequences of Redis 7.0.15, seen there.
    [Fact]
    public async Task What_is_wrong_with_a_transaction_is_said_in_words_that_clients_know()
    {
        var client = new RespClient(_keyspace);
        (string Line, string Reply)[] steps =
        [
            ("EXEC", "-ERR EXEC without MULTI"),
            ("DISCARD", "-ERR DISCARD without MULTI"),
            ("MULTI", "+OK"),
            ("MULTI", "-ERR MULTI calls can not be nested"),
            ("WATCH a", "-ERR WATCH inside MULTI is not allowed"),
            ("SET a 1", "+QUEUED"),
            ("EXEC", "*1 +OK"),
            ("MULTI", "+OK"),
            ("SET a", "-ERR wrong number of arguments for 'set' command"),
            ("SET a 2", "+QUEUED"),
            ("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
            ("GET a", "$1 1"),
            ("MULTI", "+OK"),
            ("LPUSH a x", "+QUEUED"),
            ("INCR a", "+QUEUED"),
            ("EXEC", "*2 -WRONGTYPE Operation against a key holding the wrong kind of value :2"),
        ];
        foreach ((string line, string reply) in steps) { Assert.Equal((line, reply), (line, await client.Do(line))); }
    }

    // An error would tell the client that the write had no effect.
    [Fact]
    public async Task A_write_that_the_connection_has_sent_is_answered_although_its_keyspace_is_gone()
    {
        FakeNode node = NewNode();
        var client = new RespClient(new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
        await client.Session.TakeAsync(RespClient.Words("INCR count"));
        Assert.True(client.Session.TryBeginBatch());
        client.Session.Runner.Accept(await client.Session.Runner.ProposeFirstAsync());
        node.IsDeleted = true;
        Assert.Equal(":1", await client.DoTogether());
        Assert.Equal(1, node.Proposals);
    }

    [Fact]
    public async Task Streams_are_read_from_views()
    {
        var client = new RespClient(_keyspace);
        Assert.Equal("$3 1-1", await client.Do("XADD s 1-1 a b"));
        Assert.Equal("*1 *2 $1 s *1 *2 $3 1-1 *2 $1 a $1 b", await client.Do("XREAD STREAMS s 0"));
        Assert.Equal("*-1", await client.Do("XREAD BLOCK 1 STREAMS s $"));
    }

    public static TheoryData<string> Commands => [.. CommandTable.WithSubcommands.Where(static spec => spec.Subcommands.Count == 0).Select(static spec => spec.Name)];

    // Goal: whatever a command is, and however little sense its arguments make, a new connection gets an answer to it and goes on.
    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Each_command_is_answered(string name)
    {
        var client = new RespClient(_keyspace);
        CommandSpec spec = CommandTable.WithSubcommands.Single(one => one.Name == name);
        string[] words = [.. name.Split('|'), .. Enumerable.Repeat("0.01", Math.Abs(spec.Arity))];
        Assert.NotEqual("", await client.Do(string.Join(' ', words[..Math.Abs(spec.Arity)])).WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(name == "quit", client.Session.IsClosing || client.IsCut);
    }

    // Goal: after READONLY the node is asked for what this connection has seen and no more; for everything after a write of its own, and after READWRITE.
    [Fact]
    public async Task Readonly_makes_a_session_of_the_connection()
    {
        FakeNode node = NewNode();
        var client = new RespClient(new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id));
        (string Line, ReadKind Level)[] steps =
        [
            ("GET a", ReadKind.Linearizable), ("READONLY", ReadKind.Linearizable), ("GET a", ReadKind.Session),
            ("SET a 1", ReadKind.Session), ("GET a", ReadKind.Linearizable), ("GET a", ReadKind.Session),
            ("XREAD BLOCK 1 STREAMS s 0", ReadKind.Linearizable), ("GET a", ReadKind.Session),
            ("HTTL h FIELDS 1 f", ReadKind.Linearizable), ("GET a", ReadKind.Session),
            ("READWRITE", ReadKind.Session), ("GET a", ReadKind.Linearizable),
        ];
        int reads = 0;
        node.BeforeRead = () => Interlocked.Increment(ref reads);
        await client.Do("GET a");
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2); // The door's own look at the settings comes at some time after the first command.
        foreach ((string line, ReadKind level) in steps)
        {
            await client.Do(line);
            Assert.Equal((line, level), (line, node.LastLevel.Kind));
        }
    }

    [Fact]
    public async Task What_a_client_that_has_left_was_waiting_for_is_the_next_ones()
    {
        using var end = new CancellationTokenSource();
        var gone = new RespClient(_keyspace, gone: end.Token);
        var next = new RespClient(_keyspace);
        Task<string> first = gone.Do("BLPOP queue 0");
        Task<string> second = next.Do("BLPOP queue 0");
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.Equal(":1", await new RespClient(_keyspace).Do("RPUSH queue job"));
        _keyspace.Changed(0, "queue"u8, EventKind.List, "rpush"u8);
        Assert.Equal("*2 $5 queue $3 job", await second);
        Assert.False(_keyspace.Blocked.HasAny);
    }

    [Fact]
    public async Task Commands_that_fail_are_counted_apart_from_those_that_are_refused()
    {
        var client = new RespClient(_keyspace);
        Assert.Equal("+OK :1 -ERR value is not an integer or out of range :2", await client.DoTogether("SET a x", "INCR b", "INCR a", "INCR b"));
        Assert.Equal("-WRONGTYPE Operation against a key holding the wrong kind of value $1 x", await client.DoTogether("LLEN a", "GET a"));
        Assert.StartsWith("-ERR wrong number", await client.Do("INCR"), StringComparison.Ordinal);
        string info = await client.Do("INFO commandstats");
        Assert.Matches("cmdstat_incr:calls=3,[^ ]*,rejected_calls=1,failed_calls=1 ", info);
        Assert.Matches("cmdstat_llen:calls=1,[^ ]*,rejected_calls=0,failed_calls=1 ", info);
        Assert.Matches("cmdstat_get:calls=1,[^ ]*,rejected_calls=0,failed_calls=0 ", info);
        Assert.Contains("errorstat_WRONGTYPE:count=1", await client.Do("INFO errorstats"), StringComparison.Ordinal);
    }

    private static FakeNode NewNode() => new(RedisKind.Machine) { Time = FakeMemberClock.WithoutPauses() };
}
