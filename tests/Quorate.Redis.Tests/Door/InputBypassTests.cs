using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Sockets;
using Quorate.Fixtures;
using Quorate.Node.Health;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Redis connections over real sockets, whose requests bypass the input pipe while it is empty.</summary>
public sealed class InputBypassTests
{
    private const int MiB = 1024 * 1024;

    [Fact]
    public Task Requests_of_a_waiting_connection_do_not_enter_the_pipe() => RunAsync(static async (client, bypass) =>
    {
        for (int i = 1; i <= 10; i++)
        {
            await Eventually.TrueAsync(() => bypass.IsWaiting);
            await ExchangeAsync(client, "INCR count\r\n", $":{i}\r\n");
        }

        Assert.Equal(10, bypass.Deliveries);
    });

    // While the session sleeps in BLPOP, its requests go through the pipe and the backlog.
    [Fact]
    public Task A_long_pipeline_keeps_its_order() => RunAsync(static async (client, _) =>
    {
        var requests = new StringBuilder();
        var replies = new StringBuilder();
        for (int i = 1; i <= 200; i++)
        {
            string value = new((char)('a' + (i % 26)), i * 500);
            string bulk = $"${value.Length}\r\n{value}\r\n";
            requests.Append("*2\r\n$4\r\nECHO\r\n").Append(bulk);
            replies.Append(bulk);
            if (i % 50 != 0) { continue; }
            requests.Append("BLPOP list 0.01\r\n");
            replies.Append("*-1\r\n");
        }

        await ExchangeAsync(client, requests.ToString(), replies.ToString());

        // The last BLPOP has left a read of the pipe open. The session returns to the bypass after the next request.
        await ExchangeAsync(client, "PING\r\n", "+PONG\r\n");
    });

    [Fact]
    public Task A_waiting_connection_ends_when_the_server_stops() =>
        RunAsync(static (_, _) => Task.CompletedTask, stopsServer: true);

    [Fact]
    public async Task The_commands_that_arrived_before_a_reset_all_run()
    {
        Assert.SkipUnless(Platform.HasEpoll, "this transport needs epoll");
        using var threads = new SocketThreads(Supervisor.None);
        await using IConnectionListener listener = await new SocketTransport(_ => threads, MemoryPool<byte>.Shared)
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.EndPoint!);
        ConnectionContext server = (await listener.AcceptAsync().AsTask().WaitAsync(Eventually.Deadline))!;
        var gate = new TaskCompletionSource();
        var node = new FakeNode(RedisKind.Machine) { Gate = gate.Task };
        var keyspace = new RedisKeyspace(node, new ShardListeners(), "cache", RedisKind.Machine.Id);
        var budget = new BacklogBudget(new(), 64 * MiB, Eventually.Deadline);
        Task served = RedisConnection.ServeAsync(
            server, keyspace, isCluster: false, new(MiB, MiB, MiB), budget, known: default, CancellationToken.None);
        socket.NoDelay = true;
        await socket.SendAsync("INCR count\r\n"u8.ToArray());
        await Eventually.TrueAsync(() => node.Waiting == 1);
        await socket.SendAsync("INCR count\r\nINCR count\r\n"u8.ToArray());
        socket.Close(timeout: 0);
        await Eventually.TrueAsync(() => server.ConnectionClosed.IsCancellationRequested);

        gate.SetResult();
        await served.WaitAsync(Eventually.Deadline);
        await server.DisposeAsync().AsTask().WaitAsync(Eventually.Deadline);
        Assert.Equal("$1 3", await new RespClient(keyspace).Do("GET count"));
    }

    private static async Task ExchangeAsync(NetworkStream client, string requests, string replies)
    {
        Task sending = client.WriteAsync(Encoding.ASCII.GetBytes(requests)).AsTask();
        byte[] received = new byte[replies.Length];
        await client.ReadExactlyAsync(received).AsTask().WaitAsync(Eventually.Deadline);
        await sending;
        Assert.Equal(replies, Encoding.ASCII.GetString(received));
    }

    // After the test, the waiting connection must notice that the client closes, or that the server stops.
    private static async Task RunAsync(Func<NetworkStream, InputBypass, Task> test, bool stopsServer = false)
    {
        Assert.SkipUnless(Platform.HasEpoll, "this transport needs epoll");
        using var threads = new SocketThreads(Supervisor.None);
        await using IConnectionListener listener = await new SocketTransport(_ => threads, MemoryPool<byte>.Shared)
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.EndPoint);
        await using var client = new NetworkStream(socket);
        ConnectionContext server = (await listener.AcceptAsync().AsTask().WaitAsync(Eventually.Deadline))!;
        InputBypass bypass = server.Features.Get<InputBypass>()!;
        var keyspace = new RedisKeyspace(
            new FakeNode(RedisKind.Machine), new ShardListeners(), "cache", RedisKind.Machine.Id);
        var budget = new BacklogBudget(new(), 64 * MiB, Eventually.Deadline);
        using var stops = new CancellationTokenSource();
        Task served = RedisConnection.ServeAsync(
            server, keyspace, isCluster: false, new(MiB, MiB, MiB), budget, known: default, stops.Token);

        await test(client, bypass);

        await Eventually.TrueAsync(() => bypass.IsWaiting);
        if (stopsServer) { await stops.CancelAsync(); }
        else { socket.Shutdown(SocketShutdown.Send); }
        await served.WaitAsync(Eventually.Deadline);
        await server.DisposeAsync().AsTask().WaitAsync(Eventually.Deadline);
    }
}
