using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;
using RedisSettings = Quorate.Redis.Machine.Settings;

namespace Quorate.Redis.Tests.Door;

/// <summary>The settings maxclients and timeout. They are set at one member, and clients connect to another.</summary>
public sealed class ClientLimitsTests
{
    private readonly DoorCluster _cluster = new();

    private RedisKeyspace Door => _cluster.Members[1].Door;

    [Fact(Timeout = 120_000)]
    public async Task A_client_above_maxclients_is_refused_until_another_leaves()
    {
        RespClient admin = _cluster.Connect(0);
        Assert.Contains("between 1 and 2147483647", await admin.Do("CONFIG SET maxclients 0"));
        Assert.Equal("+OK", await admin.Do("CONFIG SET maxclients 20000"));
        Assert.Equal(20000, Door.Clients.MaxClients);
        Assert.Equal("+OK", await admin.Do("CONFIG SET maxclients 1"));
        Client first = await ConnectAsync("PING");
        Assert.Equal("+PONG", await first.ReadAsync());
        Client second = await ConnectAsync("PING");
        Assert.Equal("-ERR max number of clients reached", await second.ReadAsync());
        await second.Served;
        Assert.Contains("rejected_connections:1 ", await admin.Do("INFO stats"));
        Assert.EndsWith(" maxclients:1", await admin.Do("INFO clients"));
        await first.Requests.Writer.CompleteAsync();
        await first.Served;
        Assert.Equal("+PONG", await (await ConnectAsync("PING")).ReadAsync());
    }

    [Theory(Timeout = 120_000)]
    [InlineData("PING", true)]
    [InlineData("BLPOP list 0.001", true)]
    [InlineData("PING\r\nBLPOP list 0", false)]
    [InlineData("SUBSCRIBE news", false)]
    [InlineData("MONITOR", false)]
    public async Task Only_an_idle_client_times_out(string requests, bool isClosed)
    {
        Assert.Equal("+OK", await _cluster.Connect(0).Do("CONFIG SET timeout 1000"));
        long before = Door.Time.Milliseconds;
        Client client = await ConnectAsync(requests);
        await client.ReadAsync();
        RedisSession session = Assert.Single(Door.Sessions.Values);
        await Eventually.TrueAsync(() => requests.EndsWith(" 0", StringComparison.Ordinal)
            ? Door.Blocked.HasAny
            : session.IdleSince != long.MaxValue);
        Door.Clients.CloseIdle(before + 1_000_000);
        Assert.False(session.IsClosing);
        Door.Clients.CloseIdle(Door.Time.Milliseconds + 1_000_001);
        Assert.Equal(isClosed, session.IsClosing);
        session.Kill();
        await client.Served;
    }

    [Fact(Timeout = 120_000)]
    public async Task A_client_that_takes_no_replies_times_out()
    {
        RespClient admin = _cluster.Connect(0);
        await admin.Do("SETRANGE large 500000 x");
        Assert.Equal("+OK", await admin.Do("CONFIG SET timeout 1"));
        Client client = await ConnectAsync("GET large");
        await Eventually.TrueAsync(() => Door.Sessions.Values.Any(static one => one.Output.Client.IsBlocked));
        RedisSession session = Assert.Single(Door.Sessions.Values);
        await Eventually.TrueAsync(() =>
        {
            _cluster.Shards.Clock.Pass(TimeSpan.FromMilliseconds(600));
            return session.Output.StalledTime > TimeSpan.FromSeconds(1);
        });
        Door.Clients.CloseIdle(Door.Time.Milliseconds);
        Assert.True(session.IsClosing);
        await client.StopReadingAsync(); // A pipe has no socket to reset.
        await client.Served;
    }

    [Theory]
    [InlineData(FeatureLevel.ScriptCommands, "10000 0")]
    [InlineData(FeatureLevel.Newest, "3 1")]
    public async Task Values_that_an_earlier_level_has_stored_stay_without_effect(int level, string enforced)
    {
        var node = new FakeNode(RedisKind.Machine) { Commands = [] };
        await new RespClient(new(node, new(), "cache", RedisKind.Machine.Id)).Do("CONFIG SET maxclients 3 timeout 1");
        IStateMachine machine = RedisKind.Machine.Create();
        var store = new CheckedStore(machine);
        machine.Open(store);
        machine.Apply(
            new(default(LogIndex).Next, HybridTime.FromUnixMilliseconds(1), node.Commands!.Single()) { Level = level },
            store, new());
        machine.FlushBufferedWrites(store);
        Assert.Equal(enforced, $"{RedisSettings.Read(store, "maxclients")} {RedisSettings.Read(store, "timeout")}");
        Assert.Equal("3", RedisSettings.Read(store, "maxclients", level));
    }

    private async Task<Client> ConnectAsync(string requests)
    {
        var client = new Client(Door);
        await client.Requests.Writer.WriteAsync(System.Text.Encoding.ASCII.GetBytes(requests + "\r\n"));
        return client;
    }

    private sealed class Client : IDuplexPipe
    {
        private readonly Pipe _replies = new();

        public Client(RedisKeyspace keyspace) => Served = RedisConnection.ServeAsync(
            new DefaultConnectionContext("client", this, this), keyspace, isCluster: false, new(1024, 1024, 1024),
            new(new()), known: default, TestContext.Current.CancellationToken);

        public Pipe Requests { get; } = new();

        public Task Served { get; }

        public PipeReader Input => Requests.Reader;

        public PipeWriter Output => _replies.Writer;

        public ValueTask StopReadingAsync() => _replies.Reader.CompleteAsync();

        // Returns the first line of the replies.
        public async Task<string?> ReadAsync()
        {
            using var reader = new StreamReader(_replies.Reader.AsStream(leaveOpen: true));
            return await reader.ReadLineAsync(TestContext.Current.CancellationToken);
        }
    }
}
