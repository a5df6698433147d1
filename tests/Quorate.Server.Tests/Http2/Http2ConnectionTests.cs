using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Loop;
using Quorate.Rpc.Http2;
using Xunit;

namespace Quorate.Server.Tests.Http2;

/// <summary>Our HTTP/2, frame by frame: what no client library would show.</summary>
public class Http2ConnectionTests
{
    private const string Put = "/etcdserverpb.KV/Put";
    private const string Range = "/etcdserverpb.KV/Range";

    private static byte[] Start => [.. Http2Bytes.Preface, .. Http2Bytes.Settings];

    // Goal: what breaks the protocol ends the connection with the RFC's code (RFC 9113, 5.4.1 and 6), and disturbs nobody else.
    [Theory]
    [InlineData("0:0:1:0102", Http2Error.Protocol)] // DATA of an idle stream.
    [InlineData("0:0:0:0102", Http2Error.Protocol)] // DATA of the connection.
    [InlineData("3:0:1:00000008", Http2Error.Protocol)] // RST_STREAM of an idle stream.
    [InlineData("3:0:1:000008", Http2Error.FrameSize)]
    [InlineData("4:1:0:000000000000", Http2Error.FrameSize)] // An acknowledgement with settings.
    [InlineData("4:0:0:0004000000", Http2Error.FrameSize)]
    [InlineData("4:0:1:", Http2Error.Protocol)] // SETTINGS of a stream.
    [InlineData("4:0:0:0004ffffffff", Http2Error.FlowControl)] // A window beyond 2^31-1.
    [InlineData("4:0:0:000500000001", Http2Error.Protocol)] // MAX_FRAME_SIZE below 16,384.
    [InlineData("5:4:1:00000002", Http2Error.Protocol)] // PUSH_PROMISE.
    [InlineData("6:0:0:01020304", Http2Error.FrameSize)]
    [InlineData("6:0:1:0102030405060708", Http2Error.Protocol)]
    [InlineData("8:0:0:00000000", Http2Error.Protocol)] // WINDOW_UPDATE by nothing.
    [InlineData("8:0:0:7fffffff", Http2Error.FlowControl)]
    [InlineData("8:0:1:00000001", Http2Error.Protocol)] // Of an idle stream.
    [InlineData("9:4:1:82", Http2Error.Protocol)] // CONTINUATION of nothing.
    [InlineData("1:4:2:82", Http2Error.Protocol)] // An even stream.
    [InlineData("1:0:1:82 6:0:0:0102030405060708", Http2Error.Protocol)] // Headers interrupted.
    [InlineData("1:4:1:80", Http2Error.Compression)]
    [InlineData("1:12:1:ff82", Http2Error.Protocol)] // All padding.
    public async Task What_breaks_the_protocol_ends_the_connection(string frames, object expected)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        List<byte> bytes = [.. Start];
        foreach (string frame in frames.Split(' '))
        {
            string[] parts = frame.Split(':');
            bytes.AddRange(Http2Bytes.Frame(byte.Parse(parts[0], null), byte.Parse(parts[1], null), int.Parse(parts[2], null), Convert.FromHexString(parts[3])));
        }

        await raw.Send(bytes.ToArray());
        List<Frame> answer = Frames(await raw.ReadToEnd());
        Assert.Equal((Http2Error)expected, Assert.Single(answer, static f => f.Kind == FrameKind.GoAway).Error(at: 4));
        await door.AssertServes();
    }

    // Goal: a proxy sends the calls of many by one connection, so what is wrong with one request ends its stream, with the RFC's code or a status, and a call
    // that was under way meanwhile is answered.
    [Theory]
    [InlineData("capital letter", Http2Error.Protocol)]
    [InlineData("no path", Http2Error.Protocol)]
    [InlineData("window update by nothing", Http2Error.Protocol)]
    [InlineData("window beyond 2^31-1", Http2Error.FlowControl)]
    [InlineData("headers in the middle", Http2Error.Protocol)]
    [InlineData("capital letter in trailers", Http2Error.Protocol)]
    [InlineData("data after the end", Http2Error.StreamClosed)]
    [InlineData("data beyond the window", Http2Error.FlowControl)]
    [InlineData("headers over the limit", null)]
    public async Task A_bad_request_costs_its_stream_alone(string mistake, object? expected)
    {
        await using EtcdDoor door = await EtcdDoor.Open(static options => options with { MaxRequestBytes = 1024 });
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        door.Node.Gate = gate.Task;
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Start, .. Http2Bytes.Headers(1, Put), .. Request(1, EtcdDoor.NewPut("good", "1"))]);

        byte[] capital = [0, 1, (byte)'A', 1, (byte)'x'];
        byte[] put = Request(3, EtcdDoor.NewPut("bad", "1"));
        byte[] unended = [.. put[..4], 0, .. put[5..]]; // Its flags.
        byte[] opened = Http2Bytes.Headers(3, Put);
        await raw.Send(mistake switch
        {
            "capital letter" => Http2Bytes.Frame(1, 5, 3, [0x83, 0x86, 0x84, .. capital]),
            "no path" => Http2Bytes.Frame(1, 5, 3, [0x83, 0x86]),
            "window update by nothing" => [.. opened, .. WindowUpdate(3, 0)],
            "window beyond 2^31-1" => [.. opened, .. WindowUpdate(3, int.MaxValue)],
            "headers in the middle" => [.. opened, .. Http2Bytes.Frame(1, 4, 3, [0, 1, (byte)'a', 1, (byte)'x'])],
            "capital letter in trailers" => [.. opened, .. Http2Bytes.Frame(1, 5, 3, capital)],
            "data after the end" => [.. opened, .. put, .. put],
            "data beyond the window" => [.. opened, .. unended, .. Enumerable.Repeat(Http2Bytes.Frame(0, 0, 3, new byte[16_384]), 33).SelectMany(static f => f)],
            _ => [.. Http2Bytes.Frame(1, 1, 3, [0x82, 0x86, 0x84]), .. Enumerable.Range(0, 50).SelectMany(static i => Http2Bytes.Frame(9, i == 49 ? (byte)4 : (byte)0, 3, [0, 1, (byte)'a', 127, 0x81, 0x0F, .. new byte[2048].Select(static _ => (byte)'x')]))],
        });

        var frames = new FrameReader(raw);
        if (expected is null)
        {
            Assert.Equal(":status: 431", Headers(await frames.Next(FrameKind.Headers)));
        }
        else
        {
            Frame reset = await frames.Next(FrameKind.RstStream);
            Assert.Equal((3, (Http2Error)expected), (reset.Stream, reset.Error(at: 0)));
        }

        gate.SetResult();
        Frame end;
        do { end = await frames.Next(FrameKind.Headers); }
        while (end.Stream != 1 || (end.Flags & 1) == 0);
        Assert.Equal("grpc-status: 0", Headers(end));
    }

    [Fact]
    public async Task Puts_are_proposed_within_a_burst()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        int inBurst = 0;
        door.Node.BeforeProposal = _ => Interlocked.Add(ref inBurst, ProposalBatcher.IsOpen ? 1 : 0);
        await Task.WhenAll(door.Put("a", "1"), door.Put("b", "2"));
        Assert.Equal(2, inBurst);
    }

    // Goal: a client may wait for the acknowledgement of its settings before it asks anything.
    [Fact]
    public async Task Settings_are_acknowledged_at_once()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send(Start);
        var frames = new FrameReader(raw);
        Task<Frame> acknowledged = Acknowledgement();
        Assert.Equal(1, (await acknowledged.WaitAsync(TimeSpan.FromMinutes(1))).Flags);

        async Task<Frame> Acknowledgement()
        {
            while (true)
            {
                Frame frame = await frames.Next(FrameKind.Settings);
                if (frame.Flags != 0) { return frame; }
            }
        }
    }

    // Goal: after a smaller SETTINGS_HEADER_TABLE_SIZE the next headers, whoever's, begin with the new size (RFC 7541, 4.2), and only those.
    [Theory]
    [InlineData("put")]
    [InlineData("refusal")]
    [InlineData("page")]
    public async Task A_smaller_header_table_is_told(string kind)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Http2Bytes.Preface, .. Http2Bytes.Frame(4, 0, 0, [0, 1, 0, 0, 0, 0])]);
        var frames = new FrameReader(raw);
        for (int stream = 1; stream <= 3; stream += 2)
        {
            await raw.Send(kind == "page" ? Get(stream, "/version")
                : (byte[])[.. Http2Bytes.Headers(stream, kind == "put" ? Put : "/nothing"), .. Request(stream, EtcdDoor.NewPut("a", "1"))]);
            Frame first = await frames.Next(FrameKind.Headers);
            Assert.Equal(stream == 1, first.Payload[0] == 0x20);
            Assert.Contains(":status: 200", Headers(first), StringComparison.Ordinal);
            if ((first.Flags & 1) == 0 && kind == "put") { await frames.Next(FrameKind.Headers); }
        }
    }

    // Goal: floods of frames that ask for nothing, and headers without end, are cut off.
    [Theory]
    [InlineData("ping")]
    [InlineData("settings")]
    [InlineData("continuation")]
    [InlineData("empty data")]
    public async Task Floods_are_cut_off(string kind)
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        byte[] first = kind is "continuation" ? Http2Bytes.Frame(1, 0, 1, [0x82])
            : kind is "empty data" ? Http2Bytes.Headers(1, Put)
            : [];
        byte[] one = kind switch
        {
            "ping" => Http2Bytes.Frame(6, 0, 0, new byte[8]),
            "settings" => Http2Bytes.Settings,
            "continuation" => Http2Bytes.Frame(9, 0, 1, [.. Enumerable.Repeat((byte)0x82, 100)]),
            _ => Http2Bytes.Frame(0, 0, 1, []),
        };
        byte[] many = [.. Enumerable.Repeat(one, 1000).SelectMany(static f => f)];
        Task<byte[]> answer = raw.ReadToEnd();
        await raw.Send((byte[])[.. Start, .. first]);
        try
        {
            for (int i = 0; i < 2000 && !answer.IsCompleted; i++) { await raw.Send(many); }
        }
        catch (System.Net.Sockets.SocketException)
        {
            // As it should: the server had enough.
        }

        await answer.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        await door.AssertServes();
    }

    // Goal: an answer larger than the client's windows comes in pieces, each when a window opens, and no byte before (RFC 9113, 6.9).
    [Fact]
    public async Task An_answer_waits_for_its_window()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        string value = new('v', 100_000);
        await door.Put("large", value);
        using EtcdDoor.RawConnection raw = await door.Connect();
        byte[] window = Http2Bytes.Frame(4, 0, 0, [0, 4, 0, 0, 0, 10]);
        await raw.Send((byte[])[.. Http2Bytes.Preface, .. window, .. Http2Bytes.Headers(1, Range), .. Request(1, EtcdDoor.NewRange("large"))]);
        var frames = new FrameReader(raw);
        var body = new List<byte>();
        while (body.Count < 10) { Take(await frames.Next()); }
        Assert.Equal(10, body.Count);

        // The stream's window first: the connection's 65,535 bytes are the limit then.
        await raw.Send(WindowUpdate(1, 1_000_000));
        while (body.Count < 65_535) { Take(await frames.Next()); }
        Assert.Equal(65_535, body.Count);
        await raw.Send(WindowUpdate(0, 1_000_000));
        Frame last;
        do
        {
            last = await frames.Next();
            Take(last);
        }
        while (last.Kind != FrameKind.Headers || (last.Flags & 1) == 0);
        RangeResponse answer = RangeResponse.Parser.ParseFrom([.. body.Skip(5)]);
        Assert.Equal(value, answer.Kvs.Single().Value.ToStringUtf8());

        void Take(Frame frame)
        {
            if (frame.Kind == FrameKind.Data) { body.AddRange(frame.Payload); }
        }
    }

    [Fact]
    public async Task An_unread_answer_is_reset_after_a_minute()
    {
        var clock = new TestScheduler();
        await using EtcdDoor door =
            await EtcdDoor.Open(options => options with { Scheduler = clock, KeepAliveInterval = TimeSpan.Zero });
        await door.Put("large", new string('v', 1000));
        using EtcdDoor.RawConnection raw = await door.Connect();
        byte[] window = Http2Bytes.Frame(4, 0, 0, [0, 4, 0, 0, 0, 10]);
        byte[] call = [.. Http2Bytes.Headers(1, Range), .. Request(1, EtcdDoor.NewRange("large"))];
        await raw.Send((byte[])[.. Http2Bytes.Preface, .. window, .. call]);
        await Eventually.TrueAsync(() => clock.Time.NextDue == TimeSpan.FromMinutes(1));
        clock.Time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(1, (await new FrameReader(raw).Next(FrameKind.RstStream)).Stream);
    }

    // Goal: calls beyond the limit are refused in a way that says that nothing happened (REFUSED_STREAM), and those before go on.
    [Fact]
    public async Task Calls_beyond_the_limit_are_refused()
    {
        await using EtcdDoor door = await EtcdDoor.Open(static options => options with { MaxStreamsPerConnection = 2 });
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        door.Node.Gate = gate.Task;
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Start, .. Http2Bytes.Headers(1, Put), .. Request(1, EtcdDoor.NewPut("a", "1")),
            .. Http2Bytes.Headers(3, Put), .. Request(3, EtcdDoor.NewPut("b", "1")), .. Http2Bytes.Headers(5, Put), .. Request(5, EtcdDoor.NewPut("c", "1"))]);
        var frames = new FrameReader(raw);
        Frame refusal = await frames.Next(FrameKind.RstStream);
        Assert.Equal((5, Http2Error.RefusedStream), (refusal.Stream, refusal.Error(at: 0)));
        gate.SetResult();
        var ended = new HashSet<int>();
        while (ended.Count < 2)
        {
            Frame frame = await frames.Next(FrameKind.Headers);
            if ((frame.Flags & 1) != 0) { ended.Add(frame.Stream); }
        }

        Assert.Equal([1, 3], ended.Order());
    }

    // Goal: a client that gives up frees its place, however its call ends; so a reset call cannot occupy a connection for ever.
    [Fact]
    public async Task Calls_that_were_given_up_free_their_places()
    {
        await using EtcdDoor door = await EtcdDoor.Open(static options => options with { MaxStreamsPerConnection = 2 });
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send(Start);
        var frames = new FrameReader(raw);
        for (int stream = 1; stream < 200; stream += 2)
        {
            // Of each pair one is cut off before its request is whole, and the other is served.
            bool isServed = stream % 4 == 1;
            await raw.Send((byte[])[.. Http2Bytes.Headers(stream, Put), .. isServed ? Request(stream, EtcdDoor.NewPut("a", $"{stream}")) : Http2Bytes.Frame(0, 0, stream, [0, 0])]);
            if (!isServed) { await raw.Send(Http2Bytes.Frame(3, 0, stream, [0, 0, 0, 8])); }
            while (isServed)
            {
                Frame frame = await frames.Next();
                Assert.NotEqual(FrameKind.RstStream, frame.Kind);
                if (frame.Kind == FrameKind.Headers && (frame.Flags & 1) != 0 && frame.Stream == stream) { break; }
            }
        }
    }

    // Goal: a request whose end comes as trailers, or that is cut short, is answered, not waited for.
    [Fact]
    public async Task Trailers_end_a_request()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Start, .. Http2Bytes.Headers(1, Put), .. Http2Bytes.Frame(0, 0, 1, [0, 0, 0]), .. Http2Bytes.Frame(1, 0x5, 1, [0x00, 1, (byte)'x', 1, (byte)'y'])]);
        Frame end = await new FrameReader(raw).Next(FrameKind.Headers);
        Assert.Equal(1, end.Flags & 1);
        Assert.Contains("grpc-status", Encoding.Latin1.GetString(end.Payload), StringComparison.Ordinal);
    }

    // Goal: a silent client is asked whether it is there, and let go if it does not say so.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silent_clients_are_pinged_and_let_go()
    {
        await using EtcdDoor door = await EtcdDoor.Open(
            static options => options with { KeepAliveInterval = TimeSpan.FromMilliseconds(1000), KeepAliveTimeout = TimeSpan.FromMilliseconds(1000) });
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Start, .. Http2Bytes.Headers(1, Put), .. Request(1, EtcdDoor.NewPut("a", "1"))]);
        List<Frame> all = Frames(await raw.ReadToEnd());
        Assert.Contains(all, static f => f.Kind == FrameKind.Ping && (f.Flags & 1) == 0);
        await door.AssertServesJson(door.Address);
    }

    // Goal: a page is served while a call of gRPC of the same connection is under way, and the other way round.
    [Fact]
    public async Task Pages_and_calls_share_a_connection()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        door.Node.Gate = gate.Task;
        using EtcdDoor.RawConnection raw = await door.Connect();
        await raw.Send((byte[])[.. Start, .. Get(1, "/version"), .. Http2Bytes.Headers(3, Put), .. Request(3, EtcdDoor.NewPut("a", "1")), .. Get(5, "/readyz")]);
        var frames = new FrameReader(raw);
        var pages = new Dictionary<int, string> { [1] = "", [5] = "" };
        for (int ended = 0; ended < 2;)
        {
            Frame data = await frames.Next(FrameKind.Data);
            pages[data.Stream] += Encoding.UTF8.GetString(data.Payload);
            ended += data.Flags & 1;
        }

        Assert.Contains("etcdserver", pages[1], StringComparison.Ordinal);
        Assert.Equal("ok\n", pages[5]);
        gate.SetResult();
        Assert.Equal(3, (await frames.Next(FrameKind.Headers)).Stream);
    }

    private static byte[] Get(int stream, string path) => Http2Bytes.Frame(1, 0x5, stream, [0x82, 0x86, 0x04, .. Http2Bytes.Text(path), 0x01, .. Http2Bytes.Text("h")]);

    // A block of ours, which needs no table but the static one.
    private static string Headers(Frame frame)
    {
        var seen = new List<string>();
        new HpackDecoder(int.MaxValue).Decode(frame.Payload, new Lines(seen));
        return string.Join(", ", seen);
    }

    // Goal: what the server ends in the middle of a message goes on where it was: sent from the start again, the client would take it for the rest.
    [Fact]
    public async Task A_stream_that_the_server_ends_sends_nothing_twice()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        byte[] window = Http2Bytes.Frame(4, 0, 0, [0, 4, 0, 0, 0, 10]); // Ten bytes a stream.
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("a") } };
        await raw.Send((byte[])[.. Http2Bytes.Preface, .. window, .. Http2Bytes.Headers(1, "/etcdserverpb.Watch/Watch"), .. Request(1, create)]);
        var frames = new FrameReader(raw);
        var body = new List<byte>();
        while (body.Count < 10) { body.AddRange((await frames.Next(FrameKind.Data)).Payload); }

        Task stopping = door.Stop(); // Ends the stream, which waits for its window.
        await raw.Send(WindowUpdate(1, 1000));
        Frame next;
        do
        {
            next = await frames.Next();
            if (next.Kind == FrameKind.Data) { body.AddRange(next.Payload); }
        }
        while (next.Kind != FrameKind.Headers);
        Assert.Equal(body.Count - 5, BinaryPrimitives.ReadInt32BigEndian([.. body.Skip(1).Take(4)]));
        Assert.True(WatchResponse.Parser.ParseFrom([.. body.Skip(5)]).Created);
        await stopping;
    }

    // Goal: only members say which lease a call has; the server would revoke it in its own name.
    [Fact]
    public async Task A_client_does_not_choose_the_lease_of_its_call()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        using EtcdDoor.RawConnection raw = await door.Connect();
        byte[] block = [.. Http2Bytes.Headers(1, "/v3lockpb.Lock/Lock")[9..], 0, .. Http2Bytes.Text("quorate-lease"), .. Http2Bytes.Text("7")];
        await raw.Send((byte[])[.. Http2Bytes.Preface, .. Http2Bytes.Settings, .. Http2Bytes.Frame(1, 4, 1, block), .. Request(1, new LockRequest { Name = ByteString.CopyFromUtf8("a") })]);
        Frame answer = await new FrameReader(raw).Next(FrameKind.Data);
        Assert.NotEqual("a/7", LockResponse.Parser.ParseFrom(answer.Payload[5..]).Key.ToStringUtf8());
    }

    private static byte[] Request(int stream, IMessage message)
    {
        byte[] bytes = message.ToByteArray();
        return Http2Bytes.Data(stream, Http2Bytes.Message(0, (uint)bytes.Length, bytes));
    }

    private static byte[] WindowUpdate(int stream, int more)
    {
        byte[] payload = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, more);
        return Http2Bytes.Frame(8, 0, stream, payload);
    }

    private static List<Frame> Frames(byte[] bytes)
    {
        var frames = new List<Frame>();
        for (int at = 0; at + 9 <= bytes.Length;)
        {
            int length = (bytes[at] << 16) | (bytes[at + 1] << 8) | bytes[at + 2];
            if (at + 9 + length > bytes.Length) { break; }
            frames.Add(new Frame((FrameKind)bytes[at + 3], bytes[at + 4], BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at + 5)), bytes[(at + 9)..(at + 9 + length)]));
            at += 9 + length;
        }

        return frames;
    }

    private sealed record Frame(FrameKind Kind, byte Flags, int Stream, byte[] Payload)
    {
        public Http2Error Error(int at) => (Http2Error)BinaryPrimitives.ReadInt32BigEndian(Payload.AsSpan(at));
    }

    private sealed class Lines(List<string> seen) : IHeaderSink
    {
        public void Take(HeaderName name, string value) => seen.Add($"{name}: {value}");

        public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) => seen.Add($"{Encoding.ASCII.GetString(name)}: {Encoding.ASCII.GetString(value)}");
    }

    private sealed class FrameReader(EtcdDoor.RawConnection raw)
    {
        public async Task<Frame> Next()
        {
            byte[] header = await raw.Read(9);
            byte[] payload = await raw.Read((header[0] << 16) | (header[1] << 8) | header[2]);
            return new Frame((FrameKind)header[3], header[4], BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5)), payload);
        }

        public async Task<Frame> Next(FrameKind kind)
        {
            while (true)
            {
                Frame frame = await Next();
                if (frame.Kind == kind) { return frame; }
            }
        }
    }
}
