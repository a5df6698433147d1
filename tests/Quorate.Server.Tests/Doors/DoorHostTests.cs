using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Quorate.Doors.Host;
using Quorate.Doors.Sockets;
using Quorate.Fixtures;
using Quorate.Node.Tls;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>What every door gets from its host, with a protocol of lines: whoever says his name is told where he came in.</summary>
public sealed class DoorHostTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly LogLines _log = new();

    public void Dispose() => _authority.Dispose();

    // Goal: a protocol that is not HTTP gets its bytes in the clear and decrypted, with the port, the user that the certificate names, and the socket's own threads.
    [Fact]
    public async Task A_connection_comes_with_its_port_and_its_user()
    {
        _authority.Issue("server", hosts: ["127.0.0.1"]);
        _authority.Issue("alice");
        var door = new TestDoor([Port("redis", "cache"), Port("rediss", "cache", isTls: true)], AnswerLinesAsync);
        await using DoorHost host = await Start(door, new CertificateReloader(_authority.Options("server") with { UsesCommonNameAsUser = true }, "client", _log));

        using TcpClient plain = await Connect(host.Addresses[0]);
        Assert.Equal("hello, redis cache - True\n", await Ask(plain.GetStream(), "hello\n"));
        using TcpClient encrypted = await Connect(host.Addresses[1]);
        await using var stream = new SslStream(encrypted.GetStream());
        SslClientAuthenticationOptions client = _authority.Client("alice");
        client.TargetHost = "127.0.0.1";
        await stream.AuthenticateAsClientAsync(client);
        Assert.Equal("hello, rediss cache alice True\n", await Ask(stream, "hello\n"));
        Assert.Equal((1, 1), (door.Ports[0].Connections, door.Ports[1].Connections));
    }

    [Fact]
    public async Task The_ports_of_default_have_their_own_socket_threads()
    {
        Assert.SkipUnless(Platform.HasEpoll, "other systems have no socket threads");
        var door = new TestDoor([Port("http"), Port("redis", "cache"), Port("http", "default")], NameThreadsAsync);
        await using DoorHost host = await Start(door);
        string[] expected = ["quorate-door\n", "quorate-door-2\n", "quorate-door\n"];
        foreach ((IPEndPoint address, string thread) in host.Addresses.Zip(expected))
        {
            // A line that arrives before the door waits for it is read by the thread pool.
            using TcpClient client = await Connect(address);
            string name = "";
            await Eventually.TrueAsync(async () =>
                (name = await Ask(client.GetStream(), "\n")).StartsWith("quorate-door", StringComparison.Ordinal));
            Assert.Equal(thread, name);
        }

        static async Task NameThreadsAsync(ConnectionContext connection, DoorPort port)
        {
            connection.Features.Get<IInlineSocket>()!.ReadsInline = true;
            PipeReader input = connection.Transport.Input;
            while (await input.ReadAsync().ConfigureAwait(false) is { IsCompleted: false } read)
            {
                input.AdvanceTo(read.Buffer.End);
                byte[] name = Encoding.ASCII.GetBytes($"{Thread.CurrentThread.Name}\n");
                await connection.Transport.Output.WriteAsync(name).ConfigureAwait(false);
            }
        }
    }

    // Goal: who speaks no TLS to a port with TLS is not answered in HTTP by a protocol that has nothing to do with it.
    [Fact]
    public async Task Plaintext_on_a_tls_port_is_closed_without_an_answer()
    {
        _authority.Issue("server", hosts: ["127.0.0.1"]);
        await using DoorHost host = await Start(
            new TestDoor([Port("rediss", isTls: true)], AnswerLinesAsync), new CertificateReloader(_authority.Options("server"), "client", _log));
        using TcpClient client = await Connect(host.Addresses[0]);
        Assert.Equal("", await Ask(client.GetStream(), "PING\n"));
        Assert.Contains(
            _log.All, static line => line.Contains("this port requires TLS (rediss://)", StringComparison.Ordinal));
    }

    // Goal: a connection too many hears the door's own words, others go on, and one that ends makes room. The other port has its own room.
    [Fact]
    public async Task A_full_port_says_so()
    {
        var door = new TestDoor([Port("redis"), Port("redis+cluster")], AnswerLinesAsync) { FullAnswer = "-ERR full\n"u8.ToArray() };
        await using DoorHost host = await Start(door, options: new DoorHostOptions { MaxConnections = 1 });
        using (TcpClient first = await Connect(host.Addresses[0]))
        {
            await Ask(first.GetStream(), "a\n");
            using TcpClient second = await Connect(host.Addresses[0]);
            Assert.Equal("-ERR full\n", await Ask(second.GetStream(), ""));
            using TcpClient other = await Connect(host.Addresses[1]);
            Assert.StartsWith("b, redis+cluster", await Ask(other.GetStream(), "b\n"), StringComparison.Ordinal);
            Assert.StartsWith("a, redis", await Ask(first.GetStream(), "a\n"), StringComparison.Ordinal);
        }

        await Eventually.TrueAsync(() => door.Ports[0].Connections == 0);
        using TcpClient next = await Connect(host.Addresses[0]);
        Assert.StartsWith("c, redis", await Ask(next.GetStream(), "c\n"), StringComparison.Ordinal);
        Assert.Single(_log.All, static line => line.StartsWith("Warning connections-full port=redis://", StringComparison.Ordinal));
    }

    // Goal: at the end long streams are ended first, each connection is asked to end, and doors are disposed of.
    [Fact]
    public async Task Stopping_asks_streams_and_connections_to_end()
    {
        bool hasEnded = false;
        var door = new TestDoor([Port("redis")], AnswerLinesAsync) { OnEndStreams = () => hasEnded = true };
        await using (DoorHost host = await Start(door, options: new DoorHostOptions { DrainTimeout = TimeSpan.FromMinutes(10) }))
        {
            using TcpClient client = await Connect(host.Addresses[0]);
            await Ask(client.GetStream(), "a\n");
            await host.StopAsync().WaitAsync(Eventually.Deadline);
            Assert.Equal((true, 0, false), (hasEnded, door.Ports[0].Connections, door.IsDisposed));
        }

        Assert.True(door.IsDisposed);
    }

    // Goal: what cannot start leaves nothing behind, and says why.
    [Fact]
    [ExpectsErrors("http-server")]
    public async Task A_failed_start_disposes_of_the_doors()
    {
        var first = new TestDoor([Port("redis")], AnswerLinesAsync);
        await using DoorHost host = await Start(first);
        var taken = new TestDoor([new DoorPort("redis", host.Addresses[0])], AnswerLinesAsync);
        await Assert.ThrowsAsync<IOException>(() => Start(taken));
        Assert.Equal((true, false), (taken.IsDisposed, first.IsDisposed));

        ArgumentException noCertificate = await Assert.ThrowsAsync<ArgumentException>(() => Start(new TestDoor([Port("rediss", isTls: true)], AnswerLinesAsync)));
        Assert.StartsWith(
            "cannot listen on rediss://127.0.0.1:0: no certificate", noCertificate.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_problems_are_named_at_once()
    {
        var wrong = new DoorHostOptions { MaxConnections = 0, FirstBytesTimeout = TimeSpan.Zero, DrainTimeout = TimeSpan.FromDays(1) };
        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(() => Start(new TestDoor([], AnswerLinesAsync), options: wrong));
        Assert.All(["maxConnections", "firstBytesTimeout", "drainTimeout"], key => Assert.Contains($"doors.{key} is ", error.Message, StringComparison.Ordinal));
    }

    private Task<DoorHost> Start(TestDoor door, CertificateReloader? tls = null, DoorHostOptions? options = null) =>
        DoorHost.StartAsync((options ?? new DoorHostOptions()) with { Tls = tls }, _ => [door], _log);

    private static DoorPort Port(string scheme, string? keyspace = null, bool isTls = false) =>
        new(scheme, new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = keyspace, IsTls = isTls };

    // "NAME\n" is answered by "NAME, SCHEME KEYSPACE USER INLINE\n".
    private static async Task AnswerLinesAsync(ConnectionContext connection, DoorPort port)
    {
        Assert.Same(port, connection.Features.Get<DoorPort>());
        PipeReader input = connection.Transport.Input;
        using CancellationTokenRegistration ending = connection.Features.Get<IConnectionLifetimeNotificationFeature>()!.ConnectionClosedRequested.Register(input.CancelPendingRead);
        while (true)
        {
            ReadResult read = await input.ReadAsync();
            if (read.IsCanceled || (read.IsCompleted && read.Buffer.IsEmpty)) { return; }
            if (read.Buffer.PositionOf((byte)'\n') is not { } end)
            {
                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                continue;
            }

            string name = Encoding.ASCII.GetString(read.Buffer.Slice(0, end));
            input.AdvanceTo(read.Buffer.GetPosition(1, end));
            bool isInline = connection.Features.Get<IInlineSocket>() is not null || !Platform.HasEpoll;
            string answer = $"{name}, {port.Scheme} {port.Keyspace} {connection.Features.Get<CertificateUser>()?.Name ?? "-"} {isInline}\n";
            await connection.Transport.Output.WriteAsync(Encoding.ASCII.GetBytes(answer));
        }
    }

    private static async Task<TcpClient> Connect(IPEndPoint address)
    {
        var client = new TcpClient();
        await client.ConnectAsync(address);
        return client;
    }

    // One line, or what there is until the server closes.
    private static async Task<string> Ask(Stream stream, string line)
    {
        using var patience = new CancellationTokenSource(Eventually.Deadline);
        await stream.WriteAsync(Encoding.ASCII.GetBytes(line), patience.Token);
        var answer = new StringBuilder();
        byte[] one = new byte[1];
        while (await stream.ReadAsync(one, patience.Token) == 1)
        {
            answer.Append((char)one[0]);
            if (one[0] == '\n') { break; }
        }

        return answer.ToString();
    }
}
