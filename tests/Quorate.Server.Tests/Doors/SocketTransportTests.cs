using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.Doors.Sockets;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Health;
using Xunit;
using ReadResult = System.IO.Pipelines.ReadResult;

namespace Quorate.Server.Tests.Doors;

public sealed class SocketTransportTests : IAsyncDisposable
{
    private static readonly TimeSpan Longest = Eventually.Deadline;

    private readonly SocketThreads _threads;
    private IConnectionListener? _listener;

    public SocketTransportTests()
    {
        Assert.SkipUnless(Platform.HasEpoll, "this transport needs epoll");
        _threads = new(Supervisor.None);
    }

    public async ValueTask DisposeAsync()
    {
        if (_listener is not null) { await _listener.DisposeAsync(); }
        _threads.Dispose();
    }

    // Goal: more than any buffer holds, both ways at once, with sides that are slow in turn, arrives whole and in order.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [InlineData(false, true)]
    public async Task A_long_echo_is_what_was_sent(bool isInline, bool isPortable = false)
    {
        (Socket client, ConnectionContext server) = await Connect(isPortable);
        if (isInline) { GoInline(server); }
        byte[] sent = new byte[20 * 1024 * 1024];
        new Random(1).NextBytes(sent);
        Task echoing = Task.Run(async () =>
        {
            while (true)
            {
                ReadResult read = await server.Transport.Input.ReadAsync();
                foreach (ReadOnlyMemory<byte> part in read.Buffer) { await server.Transport.Output.WriteAsync(part); }
                server.Transport.Input.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted) { break; }
            }
        });
        Task sending = Task.Run(async () =>
        {
            for (int at = 0; at < sent.Length;) { at += await client.SendAsync(sent.AsMemory(at, Math.Min(100_000, sent.Length - at))); }
            client.Shutdown(SocketShutdown.Send);
        });

        byte[] received = new byte[sent.Length];
        for (int at = 0; at < received.Length;)
        {
            if (at < 1_000_000) { await RealTime.PassAsync(5); } // Until the server cannot send, and then not read.
            int count = await client.ReceiveAsync(received.AsMemory(at)).AsTask().WaitAsync(Longest);
            Assert.NotEqual(0, count);
            at += count;
        }

        await Task.WhenAll(echoing, sending).WaitAsync(Longest);
        Assert.True(sent.AsSpan().SequenceEqual(received));
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        Assert.Equal(0, await client.ReceiveAsync(received.AsMemory()).AsTask().WaitAsync(Longest));
        client.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_was_written_before_the_end_still_arrives(bool isPortable)
    {
        (Socket client, ConnectionContext server) = await Connect(isPortable);
        byte[] answer = new byte[3_000_000];
        answer[^1] = 7;
        ValueTask<FlushResult> writing = server.Transport.Output.WriteAsync(answer);
        Task ending = Task.Run(async () =>
        {
            await writing;
            await server.DisposeAsync();
        });
        byte[] received = new byte[answer.Length];
        for (int at = 0; at < received.Length;) { at += await client.ReceiveAsync(received.AsMemory(at)).AsTask().WaitAsync(Longest); }
        Assert.Equal(7, received[^1]);
        await ending.WaitAsync(Longest);
        client.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_is_still_sending_gets_the_last_reply(bool isPortable)
    {
        (Socket client, ConnectionContext server) = await Connect(isPortable);
        await using var stream = new NetworkStream(client, ownsSocket: true);
        await server.Transport.Output.WriteAsync("too large"u8.ToArray());
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        client.SendBufferSize = 4096;
        await stream.WriteAsync(new byte[200_000]).AsTask().WaitAsync(Longest);
        using var reader = new StreamReader(stream);
        Assert.Equal("too large", await reader.ReadToEndAsync().WaitAsync(Longest));
    }

    [Fact]
    public async Task An_idle_HTTP_connection_times_out_without_a_reset()
    {
        (Socket client, ConnectionContext server) = await Connect();
        await using var stream = new NetworkStream(client, ownsSocket: true);
        using var session = new HttpSession(server, new HastyKeyspace(), known: default, CancellationToken.None);
        await session.ServeAsync(static () => default).WaitAsync(Longest);
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        Assert.Equal(0, await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(Longest));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_resets_ends_reads_and_writes(bool isPortable)
    {
        (Socket client, ConnectionContext server) = await Connect(isPortable);
        var closed = new TaskCompletionSource();
        using CancellationTokenRegistration told = server.ConnectionClosed.Register(closed.SetResult);
        Task<ReadResult> reading = server.Transport.Input.ReadAsync().AsTask();
        client.Close(timeout: 0);
        await Assert.ThrowsAsync<ConnectionResetException>(() => reading.WaitAsync(Longest));
        await closed.Task.WaitAsync(Longest);
        await Eventually.TrueAsync(
            async () => (await server.Transport.Output.WriteAsync(new byte[1000]).AsTask().WaitAsync(Longest)).IsCompleted);
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_abort_ends_a_write_to_a_client_that_reads_nothing(bool isPortable)
    {
        (Socket client, ConnectionContext server) = await Connect(isPortable);
        Task<ReadResult> reading = server.Transport.Input.ReadAsync().AsTask();
        Task<FlushResult> writing = server.Transport.Output.WriteAsync(new byte[50_000_000]).AsTask();
        await RealTime.PassAsync(50);
        Assert.False(writing.IsCompleted);
        server.Abort(new ConnectionAbortedException("enough"));
        server.Abort(new ConnectionAbortedException("once more"));
        Assert.Equal("enough", (await Assert.ThrowsAsync<ConnectionAbortedException>(() => reading.WaitAsync(Longest))).Message);
        await writing.WaitAsync(Longest);
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        await Assert.ThrowsAsync<SocketException>(async () =>
        {
            byte[] rest = new byte[1_000_000];
            while (await client.ReceiveAsync(rest.AsMemory()).AsTask().WaitAsync(Longest) > 0) { }
        });
        client.Dispose();
    }

    // Goal: a read that goes on inline wakes no second thread; any other one cannot hold the sockets up.
    [Theory]
    [InlineData(true, "quorate-door")]
    [InlineData(false, ".NET TP Worker")]
    public async Task A_reader_goes_on_where_it_wants(bool isInline, string expected)
    {
        (Socket client, ConnectionContext server) = await Connect();
        if (isInline) { GoInline(server); }
        var thread = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task reading = Then(server.Transport.Input.ReadAsync(), () => thread.SetResult(Thread.CurrentThread.Name));
        await client.SendAsync(new byte[1]);
        Assert.Equal(expected, await thread.Task.WaitAsync(Longest));
        await reading;
        client.Dispose();
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
    }

    // Goal: a client that sends without end neither fills a thread's stack nor keeps the thread.
    [Fact]
    public async Task However_much_comes_is_read_a_little_at_a_time()
    {
        (Socket client, ConnectionContext server) = await Connect();
        GoInline(server);
        Task sending = Task.Run(async () =>
        {
            byte[] much = new byte[1_000_000];
            for (int i = 0; i < 10; i++) { await client.SendAsync(much); }
            client.Shutdown(SocketShutdown.Send);
        });
        await RealTime.PassAsync(200); // All buffers are full.
        int deepest = await DeepestRead(server.Transport.Input).WaitAsync(Longest);
        await sending.WaitAsync(Longest);
        Assert.InRange(deepest, 1, 100);
        client.Dispose();
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
    }

    [Theory]
    [InlineData(12_000, 12_000)]
    [InlineData(60_000, 36 * 1024)]
    public async Task A_burst_reaches_the_reader_in_one_pass_up_to_a_limit(int sent, int most)
    {
        (Socket client, ConnectionContext server) = await Connect();
        GoInline(server);
        server.Features.Get<IInlineSocket>()!.ReceivesBursts = true;
        Task<ReadResult> reading = server.Transport.Input.ReadAsync().AsTask();
        await client.SendAsync(new byte[sent]);
        Assert.InRange((await reading.WaitAsync(Longest)).Buffer.Length, 12_000, most);
        client.Dispose();
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 10)]
    public async Task Receives_are_large_unless_the_window_is_full(bool isFull, int receives)
    {
        const int Sent = 40_000;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        Socket accepted = await listener.AcceptSocketAsync();
        await client.SendAsync(new byte[Sent]);
        await Eventually.TrueAsync(() => accepted.Available == Sent);
        var window = new InputWindow(isFull ? 1 : 1024 * 1024, TimeProvider.System);
        await using var server = new SocketConnection(accepted, _threads, MemoryPool<byte>.Shared, window);
        server.Features.Get<InputWindow.Turn>()!.CountHolds(1); // It need not wait for a turn.
        server.Start();
        await Eventually.TrueAsync(() => accepted.Available == 0);

        // Each receive has filled one block.
        ReadResult read = await server.Transport.Input.ReadAtLeastAsync(Sent).AsTask().WaitAsync(Longest);
        int blocks = 0;
        foreach (ReadOnlyMemory<byte> _ in read.Buffer) { blocks++; }
        Assert.Equal(receives, blocks);
    }

    [Fact]
    public async Task Without_epoll_input_also_waits_in_the_kernel_until_the_window_has_room()
    {
        var window = new InputWindow(1024, new FakeTime());
        InputWindow.Turn other = window.Open("", 4096, static () => { });
        other.TryReceive(1000); // It takes the window and the reserve.
        _listener = await new SocketTransport(threadsOf: null, MemoryPool<byte>.Shared) { Window = window }
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        (Socket client, ConnectionContext server) = await Connect();
        await client.SendAsync(new byte[1000]);
        client.Dispose();
        await Eventually.TrueAsync(() => window.Waiting == 1);
        Assert.False(server.Transport.Input.TryRead(out _));
        other.Close();
        Assert.Equal(1000, (await server.Transport.Input.ReadAsync().AsTask().WaitAsync(Longest)).Buffer.Length);
        Assert.True(server.Features.Get<InputWindow.Turn>()!.IsAbandoned);
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        Assert.Equal((0, 0L), (window.Connections, window.Total));
    }

    // Goal: a slow disk stops those who read from it, and nobody else.
    [Fact]
    public async Task Threads_that_wait_for_the_disk_are_replaced()
    {
        using var disk = new ManualResetEventSlim();
        var clients = new List<Socket>();
        var servers = new List<ConnectionContext>();
        int waiting = 0;
        Assert.Equal(SocketThreads.Places, _threads.Count); // The others are started when they are needed.
        int most = (ServerThreads.ThreadsPerCore * ServerThreads.Cores) - 1;
        for (int i = 0; i < most; i++)
        {
            (Socket client, ConnectionContext server) = await Connect();
            clients.Add(client);
            servers.Add(server);
            GoInline(server);
            _ = Then(server.Transport.Input.ReadAsync(), () =>
            {
                DoorThread.BeforeBlocking();
                Interlocked.Increment(ref waiting);
                disk.Wait(Longest);
            });
            await client.SendAsync(new byte[1]);
        }

        await Eventually.TrueAsync(() => Volatile.Read(ref waiting) >= most, detail: () => $"{waiting} of {most}");
        Assert.InRange(_threads.Count, most, ServerThreads.ThreadsPerCore * ServerThreads.Cores);
        disk.Set();
        clients.ForEach(static client => client.Dispose());
        foreach (ConnectionContext server in servers) { await server.DisposeAsync().AsTask().WaitAsync(Longest); }
    }

    // Goal: an fsync that was expected to be quick, and stalls, does not keep other clients from being served.
    [Fact]
    public async Task Threads_that_block_without_notice_are_replaced()
    {
        using var disk = new ManualResetEventSlim();
        var connections = new List<(Socket Client, ConnectionContext Server)>();
        int waiting = 0;
        for (int i = 1; i <= SocketThreads.Places + 1; i++)
        {
            connections.Add(await Connect());
            GoInline(connections[^1].Server);
            _ = Then(connections[^1].Server.Transport.Input.ReadAsync(), () =>
            {
                Interlocked.Increment(ref waiting);
                disk.Wait(2 * Longest);
            });
            await connections[^1].Client.SendAsync(new byte[1]);
            await Eventually.TrueAsync(() => Volatile.Read(ref waiting) == i);
        }

        disk.Set();
        foreach ((Socket client, ConnectionContext server) in connections)
        {
            client.Dispose();
            await server.DisposeAsync().AsTask().WaitAsync(Longest);
        }
    }

    [Fact]
    public async Task Bytes_bypass_the_pipe_only_while_it_is_empty()
    {
        (Socket client, ConnectionContext server) = await Connect();
        GoInline(server);
        var output = (SocketWriter)server.Transport.Output;
        Assert.Equal(1, output.SendNow("a"u8));
        output.Write("b"u8);
        Assert.Equal(0, output.SendNow("x"u8));
        await output.FlushAsync();
        Assert.Equal(1, output.SendNow("c"u8));
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
        using var reader = new StreamReader(new NetworkStream(client, ownsSocket: true));
        Assert.Equal("abc", await reader.ReadToEndAsync().WaitAsync(Longest));
    }

    [Fact]
    public async Task An_http_body_is_copied_only_with_its_head_and_when_the_socket_is_full()
    {
        const int Step = 8 * 1024;
        (Socket client, ConnectionContext server) = await Connect();
        using var stream = new NetworkStream(client, ownsSocket: true);
        var output = (SocketWriter)server.Transport.Output;
        byte[] body = new byte[20 * 1024 * 1024];
        new Random(1).NextBytes(body);
        byte[] received = new byte[body.Length];
        using (var memory = new MemoryClient(new RequestMemory(), DoorScheduler.Pool, "client", server.Abort))
        using (var transport = new HttpTransport(server, memory, default, CancellationToken.None))
        {
            var response = new HttpResponse(transport, static () => { });
            response.Reset(new HttpRequest { Method = "GET" }, body: null);
            response.Begin(200, body.Length);
            await response.WriteAsync(default);
            long head = output.CopiedBytes;
            await stream.ReadExactlyAsync(new byte[head]).AsTask().WaitAsync(Longest);
            await Eventually.TrueAsync(() => !output.HasUnsent);

            // The socket has room for each of these writes.
            int at = 0;
            for (; at < 64 * Step; at += Step)
            {
                await response.WriteAsync(body.AsMemory(at, Step));
                await stream.ReadExactlyAsync(received.AsMemory(at, Step)).AsTask().WaitAsync(Longest);
            }

            Assert.Equal(head, output.CopiedBytes);

            // The rest does not fit into the socket, so the response copies one piece and waits.
            Task writing = response.WriteAsync(body.AsMemory(at)).AsTask();
            Assert.False(writing.IsCompleted);
            await stream.ReadExactlyAsync(received.AsMemory(at)).AsTask().WaitAsync(Longest);
            await writing.WaitAsync(Longest);
        }

        Assert.True(body.AsSpan().SequenceEqual(received));
        await server.DisposeAsync().AsTask().WaitAsync(Longest);
    }

    [Fact]
    public async Task An_address_in_use_is_told_as_such()
    {
        await Connect();
        var transport = new SocketTransport(_ => _threads, MemoryPool<byte>.Shared);
        await Assert.ThrowsAsync<AddressInUseException>(async () => await transport.BindAsync(_listener!.EndPoint));
    }

    private static async Task Then(ValueTask<ReadResult> reading, Action run)
    {
        await reading.ConfigureAwait(false);
        run();
    }

    // Reads to the end; how deep the stack was.
    private static async Task<int> DeepestRead(PipeReader input)
    {
        int deepest = 0;
        while (true)
        {
            ReadResult read = await input.ReadAsync().ConfigureAwait(false);
            deepest = Math.Max(deepest, new StackTrace().FrameCount);
            input.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted) { return deepest; }
        }
    }

    [Fact]
    public async Task A_connection_that_gets_no_memory_is_closed()
    {
        using var memory = new ExhaustedPool();
        _listener = await new SocketTransport(_ => _threads, memory).BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        (Socket client, ConnectionContext server) = await Connect();
        using Socket closing = client;
        await using ConnectionContext ending = server;
        await client.SendAsync(new byte[1]);
        await Assert.ThrowsAsync<SocketException>(() => client.ReceiveAsync(new byte[1]).WaitAsync(Longest));
        await Assert.ThrowsAsync<ConnectionAbortedException>(
            () => server.Transport.Input.ReadAsync().AsTask().WaitAsync(Longest));
    }

    private static void GoInline(ConnectionContext connection)
    {
        IInlineSocket socket = connection.Features.Get<IInlineSocket>()!;
        socket.ReadsInline = true;
        socket.SendsInline = true;
    }

    private async Task<(Socket Client, ConnectionContext Server)> Connect(bool isPortable = false)
    {
        _listener ??= await new SocketTransport(isPortable ? null : _ => _threads, MemoryPool<byte>.Shared)
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(_listener.EndPoint);
        ConnectionContext? server = await _listener.AcceptAsync().AsTask().WaitAsync(Longest);
        return (client, server!);
    }

    private sealed class ExhaustedPool : MemoryPool<byte>
    {
        public override int MaxBufferSize => int.MaxValue;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => throw new InsufficientMemoryException();

        protected override void Dispose(bool disposing)
        {
        }
    }

    private sealed class HastyKeyspace() : KeyspaceHandle(new(new FakeNode(), "door"), "any", kind: 0, new HastyClock())
    {
        public override ShardId? Find() => null;
    }

    // An hour passes whenever it is read, and its timers fire early.
    private sealed class HastyClock : DoorScheduler
    {
        private long _hours;

        public override long GetTimestamp() => Interlocked.Increment(ref _hours) * 3600 * TimestampFrequency;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime / 100 : dueTime, period);
    }
}
