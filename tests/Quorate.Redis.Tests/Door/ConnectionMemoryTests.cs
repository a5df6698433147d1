using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Common;
using Quorate.Doors.Sockets;
using Quorate.Fixtures;
using Quorate.Node.Health;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

/// <summary>Counts the live bytes of connections over real sockets, as a member with thousands has them.</summary>
[Collection(nameof(AloneCollection))]
public sealed class ConnectionMemoryTests
{
    private const int MiB = 1024 * 1024;
    private const int Connections = 200;

    // The figures include the client's socket. A reader of its own would add 3 kB to each, and a pooled block 4 kB.
    [Theory]
    [InlineData("", 13_500)]
    [InlineData("BLPOP a 0", 15_000)]
    [InlineData("BLMOVE a b LEFT LEFT 0", 15_000)]
    public async Task An_idle_or_blocked_connection_holds_little(string blocking, int maxBytes)
    {
        Assert.SkipUnless(Platform.HasEpoll, "this transport needs epoll");
        using var stops = new CancellationTokenSource(Eventually.Deadline);
        using var threads = new SocketThreads(Supervisor.None);
        await using IConnectionListener listener = await new SocketTransport(_ => threads, MemoryPool<byte>.Shared)
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0), stops.Token);
        var listeners = new ShardListeners();
        var keyspace = new RedisKeyspace(new SpreadNode(4, listeners), listeners, "cache", RedisKind.Machine.Id);
        var budget = new BacklogBudget(new(), MiB, Eventually.Deadline);
        await new RespClient(keyspace).DoTogether("SET {a}1 1", "SET {b}1 1");
        List<(TcpClient Client, ConnectionContext Server, Task Served)> open = [];
        try
        {
            long before = await ConnectAsync(); // These empty the pools, and create what connections share.
            long bytes = (await ConnectAsync() - before) / Connections;
            TestContext.Current.TestOutputHelper!.WriteLine($"A connection holds {bytes} bytes.");
            Assert.True(bytes <= maxBytes, $"A connection holds {bytes} bytes.");
        }
        finally
        {
            await stops.CancelAsync();
            foreach ((TcpClient client, ConnectionContext server, Task served) in open)
            {
                client.Dispose();
                await served;
                await server.DisposeAsync();
            }
        }

        async Task<long> ConnectAsync()
        {
            for (int i = 0; i < Connections; i++)
            {
                var client = new TcpClient(AddressFamily.InterNetwork);
                await client.ConnectAsync((IPEndPoint)listener.EndPoint, stops.Token);
                ConnectionContext server = (await listener.AcceptAsync(stops.Token))!;
                server.Features.Set(ConnectionAllowance.For(open: 10_000, heapBytes: 256 * MiB));
                open.Add((client, server, RedisConnection.ServeAsync(
                    server, keyspace, isCluster: false, new(MiB, MiB, MiB), budget, known: default, stops.Token)));
                NetworkStream stream = client.GetStream();
                foreach (string line in (string[])["GET a\r\n", "LPOP a\r\n"])
                {
                    await stream.WriteAsync(Encoding.ASCII.GetBytes(line), stops.Token);
                    byte[] reply = new byte[5];
                    await stream.ReadExactlyAsync(reply, stops.Token);
                    Assert.Equal("$-1\r\n", Encoding.ASCII.GetString(reply));
                }

                await stream.WriteAsync(Encoding.ASCII.GetBytes($"{blocking}\r\n"), stops.Token);
            }

            await Eventually.TrueAsync(() => blocking.Length == 0 || keyspace.Sessions.Values.Count(
                static session => session.Blocking.IsWaiting) == open.Count);
            GC.Collect();
            GC.WaitForPendingFinalizers();
            GC.Collect();
            return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
        }
    }

    [Theory]
    [InlineData(2000, 48, 0)]
    [InlineData(7168, 40, 32)]
    [InlineData(10_000, 24, 48)]
    public void Thousands_of_connections_take_from_replies_and_the_cache(int connections, int mebibytes, int ofCache)
    {
        long yielded = 0;
        var memory = new RequestMemory(96 * MiB) { YieldCache = bytes => yielded = bytes };
        memory.CountConnections(connections);
        Assert.Equal((mebibytes, (long)ofCache), (TakeAll(), yielded / MiB));
        memory.CountConnections(-connections);
        Assert.Equal((48 - mebibytes, 0L), (TakeAll(), yielded));

        int TakeAll() => Enumerable.Range(0, 96).Count(
            _ => new MemoryClient(memory, DoorScheduler.Pool, "client", static () => { }).Replies.TryGrow(MiB));
    }
}
