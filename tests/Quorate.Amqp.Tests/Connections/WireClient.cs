using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door.Connections;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>A method with its content, or a heartbeat, as a client has received it.</summary>
internal sealed record Received(ushort Channel, Method Method, byte[] Fields)
{
    public byte[] Properties { get; set; } = [];

    public byte[] Body { get; set; } = [];

    public string Text => Encoding.UTF8.GetString(Body);

    /// <summary>The tag of a delivery or a confirm, and the bit that follows it.</summary>
    public (ulong Number, bool Bit) Tag
    {
        get
        {
            var fields = new FieldReader(Fields);
            if (Method == Method.BasicDeliver) { fields.Short(); }
            return (fields.U64(), (fields.U8() & 1) != 0);
        }
    }

    /// <summary>The code and the text of a close or a return.</summary>
    public string Error
    {
        get
        {
            var fields = new FieldReader(Fields);
            return $"{fields.U16()} {fields.Text()}";
        }
    }
}

/// <summary>A client of a <see cref="TestDoor"/> that writes raw frames, and sends them when it flushes.</summary>
internal sealed class WireClient : IDuplexPipe
{
    private readonly TestDoor _door;
    private readonly Pipe _requests = new(Options(0));
    private readonly Pipe _answers = new(Options(64 * 1024));
    private byte[] _unparsed = [];
    private Received? _open;
    private long _missing;
    private Task _served = Task.CompletedTask;

    public WireClient(TestDoor door, CancellationToken? closed = null, CancellationToken? stops = null)
    {
        _door = door;
        var connection = new DefaultConnectionContext("test") { Transport = this };
        if (closed is { } token) { connection.ConnectionClosed = token; }
        door.Begin(() => _served = RouteAsync(connection, stops ?? default));
        door.Run();
    }

    public FrameWriter Frames { get; } = new();

    /// <summary>How many members have finished serving it.</summary>
    public int Members { get; private set; }

    PipeReader IDuplexPipe.Input => _requests.Reader;

    PipeWriter IDuplexPipe.Output => _answers.Writer;

    /// <summary>True once the door has ended the connection. It throws the door's exception, if there is one.</summary>
    public bool IsClosed
    {
        get
        {
            if (_served.Exception is { } defect) { throw defect; }
            return _served.IsCompleted;
        }
    }

    /// <summary>Returns a client with the open channel 1. It sends the whole handshake at once.</summary>
    public static WireClient Open(
        TestDoor door, ushort heartbeat = 0, string host = "/", CancellationToken? closed = null,
        CancellationToken? stops = null)
    {
        var client = new WireClient(door, closed, stops);
        client.Greet(heartbeat, host).Send(Method.ChannelOpen, static to => to.U8(0));
        client.Expect(Method.ConnectionStart, Method.ConnectionTune, Method.ConnectionOpenOk, Method.ChannelOpenOk);
        return client;
    }

    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    public WireClient Greet(ushort heartbeat = 0, string host = "/")
    {
        FieldTable capabilities = TestQueues.Table(("connection.blocked", true), ("consumer_cancel_notify", true));
        Frames.Raw(Frame.ProtocolHeader).Begin(0, Method.ConnectionStartOk)
            .Long(FieldTable.Of(("capabilities", FieldValue.Of(capabilities))).Bytes.Span).Short("PLAIN")
            .Long("\0guest\0guest"u8).Short("en_US").End();
        Frames.Begin(0, Method.ConnectionTuneOk).U16(0).U32(Frame.MinBytes).U16(heartbeat).End();
        return Send(Method.ConnectionOpen, to => to.Short(host).U8(0).U8(0), 0);
    }

    public WireClient Send(Method method, Action<FrameWriter>? fields = null, ushort channel = 1)
    {
        Frames.Begin(channel, method);
        fields?.Invoke(Frames);
        Frames.End();
        return this;
    }

    public WireClient Declare(string queue, byte bits = 2, ushort channel = 1) =>
        Send(Method.QueueDeclare, to => to.U16(0).Short(queue).U8(bits).U32(0), channel);

    public WireClient Confirm() => Send(Method.ConfirmSelect, static to => to.Bit(true));

    public WireClient Consume(string queue, bool isAutoAck = false, ushort channel = 1, string tag = "t") => Send(
        Method.BasicConsume, to => to.U16(0).Short(queue).Short(tag).U8(isAutoAck ? (byte)2 : (byte)0).U32(0), channel);

    public WireClient Get(string queue) => Send(Method.BasicGet, to => to.U16(0).Short(queue).U8(0));

    public WireClient Ack(ulong tag, bool isMultiple = false) =>
        Send(Method.BasicAck, to => to.U64(tag).Bit(isMultiple));

    public WireClient Close(ushort channel) => Send(
        channel == 0 ? Method.ConnectionClose : Method.ChannelClose, static to => to.U16(200).U8(0).U32(0), channel);

    public WireClient Publish(string queue, string body, string exchange = "", byte bits = 0, byte[]? properties = null)
    {
        Send(Method.BasicPublish, to => to.U16(0).Short(exchange).Short(queue).U8(bits));
        Frames.Content(1, properties ?? [0, 0], Utf8(body));
        return this;
    }

    /// <summary>Sends the written frames, or their first bytes, and runs the door.</summary>
    public void Flush(int bytes = int.MaxValue)
    {
        bytes = Math.Min(bytes, Frames.Length);
        _requests.Writer.Write(Frames.Written[..bytes]);
        Frames.Consume(bytes);
        _door.Begin(() => _ = _requests.Writer.FlushAsync().AsTask());
        _door.Run();
    }

    public void HangUp()
    {
        _door.Begin(() =>
        {
            _answers.Reader.Complete();
            _requests.Writer.Complete();
        });
        _door.Run();
    }

    public byte[] ReadBytes()
    {
        var bytes = new ArrayBufferWriter<byte>();
        while (_answers.Reader.TryRead(out ReadResult read) && !read.Buffer.IsEmpty)
        {
            foreach (ReadOnlyMemory<byte> part in read.Buffer) { bytes.Write(part.Span); }
            _door.Begin(() => _answers.Reader.AdvanceTo(read.Buffer.End));
            _door.Run();
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Returns all that has arrived. It fails if a frame is malformed or exceeds the client's size.</summary>
    public List<Received> Read()
    {
        var all = new List<Received>();
        ReadOnlySpan<byte> rest = [.. _unparsed, .. ReadBytes()];
        for (; Frame.TryRead(rest, Frame.MinBytes - Frame.Overhead, out Frame frame); rest = rest[frame.Length..])
        {
            var fields = new FieldReader(frame.Payload);
            if (frame.Type == FrameType.Header)
            {
                (_, _missing, _open!.Properties) = (fields.U32(), (long)fields.U64(), fields.Rest.ToArray());
                _open.Body = new byte[_missing];
            }
            else if (frame.Type == FrameType.Body)
            {
                frame.Payload.CopyTo(_open!.Body.AsSpan(_open.Body.Length - (int)_missing));
                _missing -= frame.Payload.Length;
            }
            else
            {
                Assert.Null(_open);
                Method method = frame.Payload.IsEmpty ? Method.None : fields.Method();
                _open = new(frame.Channel, method, fields.Rest.ToArray());
                _missing = _open.Method is Method.BasicDeliver or Method.BasicGetOk or Method.BasicReturn ? -1 : 0;
            }

            if (_missing != 0) { continue; }
            all.Add(_open);
            _open = null;
        }

        _unparsed = rest.ToArray();
        return all;
    }

    /// <summary>Flushes, and checks that exactly these methods arrive.</summary>
    public List<Received> Expect(params Method[] methods)
    {
        Flush();
        List<Received> all = Read();
        Assert.Equal(methods, all.Select(static one => one.Method));
        return all;
    }

    private async Task RouteAsync(ConnectionContext connection, CancellationToken stops)
    {
        for (ReadOnlyMemory<byte>? known = ReadOnlyMemory<byte>.Empty; known is not null; Members++)
        {
            known = await AmqpConnection.ServeAsync(connection, _door.Holder, known.Value, stops);
        }
    }

    private static PipeOptions Options(int pause) => new(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: pause,
        resumeWriterThreshold: pause / 2, useSynchronizationContext: false);
}
