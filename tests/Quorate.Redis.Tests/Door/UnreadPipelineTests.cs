using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Clients that send a whole pipeline before they read, over pipes that hold as little as a socket.</summary>
public sealed class UnreadPipelineTests
{
    private const int MiB = 1024 * 1024;

    private static readonly string Value = new('v', 10_000);

    private readonly RedisKeyspace _keyspace =
        new(NewNode(), new ShardListeners(), "cache", RedisKind.Machine.Id) { Memory = new(MiB) };

    private readonly Pipe _requests = new();
    private readonly Pipe _replies = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 120_000)]
    [Trait("Category", "Slow")]
    public async Task Every_command_is_answered_in_order()
    {
        var budget = new BacklogBudget(new(), 64 * MiB, TimeSpan.Zero);
        Task served = ServeAsync(budget);
        await SendAsync(2_000);
        await _requests.Writer.CompleteAsync();
        Assert.Equal(RepliesTo(2_000), await ReadAsync());
        await served;
        Assert.Equal(0, budget.Used);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_pipeline_behind_a_blocking_command_is_read_while_that_waits()
    {
        Task served = ServeAsync(new BacklogBudget(new(), 64 * MiB, TimeSpan.Zero));
        await SendAsync("BLPOP list 0\r\n");
        await SendAsync(500);
        await _requests.Writer.CompleteAsync();
        Assert.True(_keyspace.Blocked.TryUnblock(Assert.Single(_keyspace.Sessions.Values).Id, isError: false));
        Assert.Equal("*-1\r\n" + RepliesTo(500), await ReadAsync());
        await served;
    }

    [Theory(Timeout = 120_000)]
    [InlineData("", 3_000)]
    [InlineData("BLPOP list 0\r\n", 2_500)]
    public async Task At_the_limit_the_client_gets_every_reply_and_then_an_error(string first, int rounds)
    {
        var budget = new BacklogBudget(new(), 16 * MiB, TimeSpan.Zero);
        Task served = ServeAsync(budget);
        await SendAsync(first);
        await SendAsync(rounds);
        string replies = await ReadAsync();
        await served;

        int error = replies.IndexOf("-ERR the pipeline is too large", StringComparison.Ordinal);
        Assert.StartsWith(replies[..error], RepliesTo(rounds), StringComparison.Ordinal);
        int increments = replies[..error].Count(static c => c == ':');
        Assert.Equal($":{increments}", await new RespClient(_keyspace).Do("INCRBY count 0"));
        Assert.Equal(0, budget.Used);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_client_that_never_stops_sending_is_disconnected()
    {
        var budget = new BacklogBudget(new(), 2 * MiB, TimeSpan.Zero);
        Task served = ServeAsync(budget);
        await SendAsync(3_000);
        await served; // Although the client has neither read a reply nor closed the connection.
        Assert.Equal(0, budget.Used);
    }

    [Fact(Timeout = 120_000)]
    public async Task Large_commands_take_from_the_memory_budget_and_may_exceed_it()
    {
        string value = new('v', 900_000);
        string echo = $"*2\r\n$4\r\nECHO\r\n${value.Length}\r\n{value}\r\n";
        Task served = ServeAsync(new BacklogBudget(new(), 64 * MiB, TimeSpan.Zero));
        await SendAsync(echo[..100_000]);
        await Eventually.TrueAsync(() => _keyspace.Memory.Taken > 100_000);
        await SendAsync(echo[100_000..] + echo + "INCR count\r\n");
        await _requests.Writer.CompleteAsync();
        string reply = $"${value.Length}\r\n{value}\r\n";
        Assert.Equal(reply + reply + ":1\r\n", await ReadAsync());
        await served;
        Assert.Equal(0, _keyspace.Memory.Taken);
    }

    [Fact]
    public async Task A_large_reply_does_not_count_against_the_limit_of_pushed_messages()
    {
        bool isCut = false;
        using var client = new MemoryClient(_keyspace.Memory, _keyspace.Scheduler, "client", () => isCut = true);
        var output = new RespOutput(_replies.Writer, client);
        output.Write(new byte[RespOutput.MostPushed]);
        output.Push(new PushMessage("message"u8.ToArray()));
        Assert.False(isCut);
        byte[] sent = new byte[RespOutput.MostPushed + 7];
        await _replies.Reader.AsStream().ReadExactlyAsync(sent, Stop);
        Assert.True(sent.AsSpan().EndsWith("message"u8));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("PING", false)]
    [InlineData("PING\r\nBLPOP list 0", false)]
    [InlineData("SETRANGE large 500000 x\r\nGET large", true)]
    public async Task A_killed_client_is_reset_only_if_it_does_not_read(string requests, bool isReset)
    {
        await using var connection = new Connection(_requests, _replies);
        Task served = RedisConnection.ServeAsync(
            connection, _keyspace, isCluster: false, new(MiB, MiB, MiB), new(new()), known: default, Stop);
        await SendAsync(requests + "\r\n");
        await _replies.Reader.ReadAsync(Stop);
        RedisSession session = Assert.Single(_keyspace.Sessions.Values);
        await Eventually.TrueAsync(() => session.Output.Client.IsBlocked == isReset);
        Assert.Equal(":1", await new RespClient(_keyspace).Do($"CLIENT KILL ID {session.Id}"));
        await served;
        Assert.Equal(isReset, connection.IsReset);
    }

    private static FakeNode NewNode() => new(RedisKind.Machine) { Time = FakeMemberClock.WithoutPauses() };

    private static string RepliesTo(int rounds) =>
        string.Concat(Enumerable.Range(1, rounds).Select(static i => $":{i}\r\n${Value.Length}\r\n{Value}\r\n"));

    private async Task ServeAsync(BacklogBudget budget)
    {
        await using var connection = new Connection(_requests, _replies);
        var limits = new RespLimits(MiB, MiB, MiB);
        await RedisConnection.ServeAsync(connection, _keyspace, isCluster: false, limits, budget, known: default, Stop);
        await _requests.Reader.CompleteAsync();
        await _replies.Writer.CompleteAsync();
    }

    private async Task SendAsync(int rounds)
    {
        for (int i = 0; i < rounds; i++) { await SendAsync($"INCR count\r\nECHO {Value}\r\n"); }
    }

    private async Task SendAsync(string requests) =>
        await _requests.Writer.WriteAsync(Encoding.ASCII.GetBytes(requests), Stop);

    private async Task<string> ReadAsync()
    {
        using var reader = new StreamReader(_replies.Reader.AsStream());
        return await reader.ReadToEndAsync(Stop);
    }

    private sealed class Connection : DefaultConnectionContext, IDuplexPipe
    {
        private readonly Pipe _requests;
        private readonly Pipe _replies;

        public Connection(Pipe requests, Pipe replies)
        {
            (_requests, _replies) = (requests, replies);
            Transport = this;
        }

        public PipeReader Input => _requests.Reader;

        public PipeWriter Output => _replies.Writer;

        public bool IsReset { get; private set; }

        // As with a socket that is reset, nothing more can be sent.
        public override void Abort(ConnectionAbortedException abortReason)
        {
            IsReset = true;
            _replies.Reader.Complete();
        }
    }
}
