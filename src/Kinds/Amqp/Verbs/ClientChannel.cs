using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Amqp.Door.Wire;

namespace Quorate.Amqp.Verbs;

/// <summary>The lab's AMQP client, with one channel. Disposing of it drops the socket, as a crash does.</summary>
/// <param name="stop">Ends every wait.</param>
internal sealed class ClientChannel(CancellationToken stop) : IDisposable
{
    private const ushort Channel = 1;

    private readonly TcpClient _client = new() { NoDelay = true };
    private readonly FrameWriter _out = new();

    /// <summary>Connects to a local port, and opens the channel.</summary>
    public async Task ConnectAsync(int port)
    {
        await _client.ConnectAsync(IPAddress.Loopback, port, stop);
        _out.Raw(Frame.ProtocolHeader);
        await AwaitAsync(Method.ConnectionStart);
        _out.Begin(0, Method.ConnectionStartOk).Long([]).Short("PLAIN").Long("\0guest\0guest"u8).Short("en_US").End();
        await AwaitAsync(Method.ConnectionTune);
        _out.Begin(0, Method.ConnectionTuneOk).U16(Channel).U32(Frame.MinBytes).U16(0).End();
        _out.Begin(0, Method.ConnectionOpen).Short("/").Short("").U8(0).End();
        await AwaitAsync(Method.ConnectionOpenOk);
        Begin(Method.ChannelOpen).Short("").End();
        await AwaitAsync(Method.ChannelOpenOk);
    }

    /// <summary>Begins a method on the channel. It is sent with the next call that waits.</summary>
    public FrameWriter Begin(Method method) => _out.Begin(Channel, method);

    /// <summary>Turns on publisher confirms.</summary>
    public Task SelectConfirmsAsync()
    {
        Begin(Method.ConfirmSelect).U8(0).End();
        return AwaitAsync(Method.ConfirmSelectOk);
    }

    /// <summary>Creates a durable queue, unless it exists.</summary>
    public Task DeclareAsync(string queue)
    {
        const byte Durable = 2;
        Begin(Method.QueueDeclare).U16(0).Short(queue).U8(Durable).Long([]).End();
        return AwaitAsync(Method.QueueDeclareOk);
    }

    /// <summary>Deletes a queue, if it exists.</summary>
    public Task DeleteAsync(string queue)
    {
        Begin(Method.QueueDelete).U16(0).Short(queue).U8(0).End();
        return AwaitAsync(Method.QueueDeleteOk);
    }

    /// <summary>Publishes a number, and waits for the confirm.</summary>
    public Task PublishAsync(string queue, int number)
    {
        Begin(Method.BasicPublish).U16(0).Short("").Short(queue).U8(0).End();
        _out.Content(Channel, [0, 0], Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
        return AwaitAsync(Method.BasicAck);
    }

    /// <summary>Acknowledges a delivery, together with the next call that waits.</summary>
    public void Acknowledge(ulong tag) => Begin(Method.BasicAck).U64(tag).U8(0).End();

    /// <summary>Reads the content that follows a delivery, and returns its body of one frame.</summary>
    public async Task<byte[]> ReadBodyAsync()
    {
        await ReadFrameAsync();
        return await ReadFrameAsync();
    }

    /// <summary>Sends what was written.</summary>
    public async Task FlushAsync()
    {
        await _client.GetStream().WriteAsync(_out.Written.ToArray(), stop);
        _out.Consume(_out.Length);
    }

    /// <summary>Sends what was written, and returns the next method with its fields.</summary>
    /// <exception cref="IOException">It is none of the expected methods.</exception>
    public async Task<(Method Method, byte[] Fields)> AwaitAsync(params Method[] expected)
    {
        await FlushAsync();
        var fields = new FieldReader(await ReadFrameAsync());
        Method method = fields.Method();
        if (expected.Contains(method)) { return (method, fields.Rest.ToArray()); }
        if (method is not (Method.ChannelClose or Method.ConnectionClose))
        {
            throw new IOException($"the server sent {method} in place of {expected[0]}");
        }

        fields.U16();
        throw new IOException(Encoding.UTF8.GetString(fields.Short()).TrimEnd('.'));
    }

    /// <summary>Closes the connection once the server has applied all acknowledgements.</summary>
    public Task CloseAsync()
    {
        _out.Begin(0, Method.ConnectionClose).U16(200).Short("").U32(0).End();
        return AwaitAsync(Method.ConnectionCloseOk);
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task<byte[]> ReadFrameAsync()
    {
        byte[] head = new byte[Frame.HeadBytes];
        await _client.GetStream().ReadExactlyAsync(head, stop);
        byte[] rest = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3)) + 1];
        await _client.GetStream().ReadExactlyAsync(rest, stop);
        return head[0] == (byte)FrameType.Heartbeat ? await ReadFrameAsync() : rest[..^1];
    }
}
