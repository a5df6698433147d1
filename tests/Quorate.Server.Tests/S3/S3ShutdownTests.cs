using System.Net;
using System.Net.Sockets;
using Quorate.Doors.Host;
using Quorate.Fixtures;
using Quorate.Rpc.Routing;
using Quorate.Server.Tests.Doors;
using Xunit;

namespace Quorate.Server.Tests.S3;

public sealed class S3ShutdownTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public async Task A_forwarded_upload_finishes_while_either_member_stops(bool stopsHolder)
    {
        var kind = new S3Sample();
        await using var cluster = new KindCluster([kind], "a", "b", "c");
        await cluster.CreateAsync(replicas: 1);
        string holder = await cluster.OnlyHolderAsync(kind);
        string entry = holder == "a" ? "b" : "a";
        using KindConnection client = cluster.Connect(kind, entry);
        await client.SucceedAsync("PUT /box");
        byte[] request = RawS3.Request("PUT /box/k", "text"u8.ToArray(), null, ("expect", "100-continue"));
        await client.SendAsync(request[..^4]);
        Assert.Equal(100, (await client.ReceiveAsync()).Status);

        string stopping = stopsHolder ? holder : entry;
        var address = new Uri(cluster.UrlOf(kind, stopping));
        Task stopped = cluster.StopAsync(stopping);
        await Eventually.TrueAsync(() => !Accepts(address.Port));
        await client.SendAsync(request[^4..]);
        Assert.Equal(200, (await client.ReceiveAsync()).Status);
        await stopped;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_transfer_outlasts_the_time_of_other_requests(bool hasTransfers)
    {
        var served = new TaskCompletionSource();
        var door = new TestDoor([new DoorPort("s3", new IPEndPoint(IPAddress.Loopback, 0))], async (connection, _) =>
        {
            served.SetResult();
            await connection.Transport.Input.ReadAsync();
        })
        {
            HasTransfers = hasTransfers,
        };
        var options = new DoorHostOptions { DrainTimeout = TimeSpan.Zero, TransferTimeout = TimeSpan.FromSeconds(0.3) };
        await using DoorHost host = await DoorHost.StartAsync(
            hasTransfers ? options : options with { TransferTimeout = TimeSpan.FromHours(1) }, _ => [door],
            new LogLines(), TestContext.Current.CancellationToken);
        using var client = new TcpClient();
        await client.ConnectAsync(host.Addresses[0], TestContext.Current.CancellationToken);
        await served.Task.WaitAsync(Eventually.Deadline);
        long begun = TimeProvider.System.GetTimestamp();
        await host.StopAsync().WaitAsync(Eventually.Deadline);
        Assert.True(!hasTransfers || TimeProvider.System.GetElapsedTime(begun) >= options.TransferTimeout);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_forwarded_connection_ends_after_its_response(bool sendsAgain)
    {
        var time = new FakeTime();
        using var stops = new CancellationTokenSource();
        await using var transfer = new RoutedTransfer(time, stops.Token);
        transfer.ClientSends();
        await stops.CancelAsync();
        time.Advance(RoutedTransfer.Silence * 2);
        transfer.ServerSends("HTTP/1.1 200 OK\r\n\r\n"u8);
        time.Advance(RoutedTransfer.Silence * 2); // The client reads slowly.
        transfer.ServerHasSent();
        time.Advance(RoutedTransfer.Silence / 2);
        Assert.False(transfer.Ended.IsCancellationRequested);
        if (sendsAgain) { transfer.ClientSends(); }
        else { time.Advance(RoutedTransfer.Silence); }

        Assert.True(transfer.Ended.IsCancellationRequested);
    }

    private static bool Accepts(int port)
    {
        using var probe = new TcpClient();
        try
        {
            probe.Connect(IPAddress.Loopback, port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
