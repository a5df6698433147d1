using System.Buffers.Binary;
using System.Text;
using Quorate.Core;

namespace Quorate.StreamLoad;

/// <summary>RabbitMQ with a quorum queue or a stream for each connection, and publisher confirms: AMQP 0-9-1, https://www.rabbitmq.com/resources/specs/amqp0-9-1.pdf.</summary>
internal sealed class RabbitPeer : StreamPeer
{
    private const byte MethodFrame = 1;

    private readonly string _queue;
    private readonly string _type;
    private readonly byte[] _publish;
    private readonly int _most;
    private int _onTheirWay;
    private ulong _confirmed;

    public RabbitPeer(int port, int place, string type, string load, byte[] message)
        : base(port)
    {
        (_queue, _type) = ($"{type}-{place}", type);
        _most = load == "batches" ? Window : 1;
        var publish = new ByteWriter();
        Frame(publish, MethodFrame, 1, body =>
        {
            Int16(body, 60);
            Int16(body, 40);
            Int16(body, 0);
            ShortText(body, "");
            ShortText(body, _queue);
            body.U8(0);
        });
        Frame(publish, 2, 1, body =>
        {
            Int16(body, 60);
            Int16(body, 0);
            BinaryPrimitives.WriteInt64BigEndian(body.Reserve(8), message.Length);
            Int16(body, 0x1000);
            body.U8(2); // To be kept on disk.
        });
        Frame(publish, 3, 1, body => body.Raw(message));
        _publish = publish.ToArray();
    }

    /// <inheritdoc/>
    public override void Prepare(int connections)
    {
    }

    /// <inheritdoc/>
    public override void Begin()
    {
        Send("AMQP\0\0\x9\x1"u8);
        Expect(10, 10);
        Call(0, 10, 11, static body =>
        {
            Int32(body, 0);
            ShortText(body, "PLAIN");
            LongText(body, "\0guest\0guest");
            ShortText(body, "en_US");
        });
        byte[] limits = Expect(10, 30);
        Call(0, 10, 31, body =>
        {
            body.Raw(limits.AsSpan(0, 6));
            Int16(body, 0); // No heartbeats.
        });
        Call(0, 10, 40, static body =>
        {
            ShortText(body, "/");
            ShortText(body, "");
            body.U8(0);
        });
        Expect(10, 41);
        Call(1, 20, 10, static body => ShortText(body, ""));
        Expect(20, 11);
        Call(1, 50, 10, body =>
        {
            Int16(body, 0);
            ShortText(body, _queue);
            body.U8(2); // Durable.
            var arguments = new ByteWriter();
            ShortText(arguments, "x-queue-type");
            arguments.U8((byte)'S');
            LongText(arguments, _type);
            Int32(body, arguments.Length);
            body.Raw(arguments.Written);
        });
        Expect(50, 11);
        Call(1, 85, 10, static body => body.U8(0));
        Expect(85, 11);
    }

    /// <inheritdoc/>
    public override int Step()
    {
        for (; _onTheirWay < _most; _onTheirWay++) { Send(_publish); }
        byte[] confirm = Expect(60, 80);
        ulong last = BinaryPrimitives.ReadUInt64BigEndian(confirm);
        int count = confirm[8] == 0 ? 1 : (int)(last - _confirmed);
        _confirmed = Math.Max(last, _confirmed);
        _onTheirWay -= count;
        return count;
    }

    private byte[] Expect(short type, short method)
    {
        while (true)
        {
            ReadOnlySpan<byte> head = Receive(7);
            (byte kind, int length) = (head[0], BinaryPrimitives.ReadInt32BigEndian(head[3..]));
            byte[] body = Receive(length + 1).ToArray();
            if (kind != MethodFrame) { continue; }
            (short gotType, short gotMethod) = (BinaryPrimitives.ReadInt16BigEndian(body), BinaryPrimitives.ReadInt16BigEndian(body.AsSpan(2)));
            if (gotType != type || gotMethod != method) { throw new InvalidDataException($"{gotType}.{gotMethod} in place of {type}.{method}: {Encoding.Latin1.GetString(body)}"); }
            return body[4..];
        }
    }

    private void Call(short channel, short type, short method, Action<ByteWriter> write)
    {
        var frame = new ByteWriter();
        Frame(frame, MethodFrame, channel, body =>
        {
            Int16(body, type);
            Int16(body, method);
            write(body);
        });
        Send(frame.Written);
    }

    private static void Frame(ByteWriter to, byte kind, short channel, Action<ByteWriter> write)
    {
        var body = new ByteWriter();
        write(body);
        to.U8(kind);
        Int16(to, channel);
        Int32(to, body.Length);
        to.Raw(body.Written);
        to.U8(0xCE);
    }

    private static void ShortText(ByteWriter to, string text)
    {
        to.U8((byte)text.Length);
        to.Raw(Encoding.ASCII.GetBytes(text));
    }

    private static void LongText(ByteWriter to, string text)
    {
        Int32(to, text.Length);
        to.Raw(Encoding.ASCII.GetBytes(text));
    }

    private static void Int16(ByteWriter to, short value) => BinaryPrimitives.WriteInt16BigEndian(to.Reserve(2), value);

    private static void Int32(ByteWriter to, int value) => BinaryPrimitives.WriteInt32BigEndian(to.Reserve(4), value);
}
