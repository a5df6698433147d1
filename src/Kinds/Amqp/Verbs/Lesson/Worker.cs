using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Amqp.Door.Wire;

namespace Quorate.Amqp.Verbs.Lesson;

/// <summary>A delivered job.</summary>
/// <param name="Number">The number in its body.</param>
/// <param name="Tag">Its delivery tag.</param>
/// <param name="IsRedelivered">The flag of the delivery.</param>
internal readonly record struct Job(int Number, ulong Tag, bool IsRedelivered);

/// <summary>The lesson's AMQP client, with one channel. Disposing of it drops the socket, as a crash does.</summary>
/// <param name="stop">Ends every wait.</param>
internal sealed class Worker(CancellationToken stop) : IDisposable
{
    /// <summary>The queue of the jobs.</summary>
    public const string Queue = "lesson-jobs";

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
        _out.Begin(Channel, Method.ChannelOpen).Short("").End();
        await AwaitAsync(Method.ChannelOpenOk);
    }

    /// <summary>Replaces the queue by one with the jobs 1 to <paramref name="count"/>, each confirmed.</summary>
    public async Task PublishAsync(int count)
    {
        const byte Durable = 2;
        _out.Begin(Channel, Method.QueueDelete).U16(0).Short(Queue).U8(0).End();
        await AwaitAsync(Method.QueueDeleteOk);
        _out.Begin(Channel, Method.QueueDeclare).U16(0).Short(Queue).U8(Durable).Long([]).End();
        await AwaitAsync(Method.QueueDeclareOk);
        _out.Begin(Channel, Method.ConfirmSelect).U8(0).End();
        await AwaitAsync(Method.ConfirmSelectOk);
        for (int number = 1; number <= count; number++)
        {
            _out.Begin(Channel, Method.BasicPublish).U16(0).Short("").Short(Queue).U8(0).End();
            _out.Content(Channel, [0, 0], Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
            await AwaitAsync(Method.BasicAck);
        }
    }

    /// <summary>Starts to consume, and returns the first <paramref name="prefetch"/> jobs.</summary>
    public async Task<List<Job>> ConsumeAsync(ushort prefetch)
    {
        _out.Begin(Channel, Method.BasicQos).U32(0).U16(prefetch).U8(0).End();
        await AwaitAsync(Method.BasicQosOk);
        _out.Begin(Channel, Method.BasicConsume).U16(0).Short(Queue).Short("").U8(0).Long([]).End();
        await AwaitAsync(Method.BasicConsumeOk);
        List<Job> jobs = [];
        while (jobs.Count < prefetch) { jobs.Add(await NextAsync()); }
        return jobs;
    }

    /// <summary>Waits for the next job.</summary>
    public async Task<Job> NextAsync()
    {
        byte[] deliver = await AwaitAsync(Method.BasicDeliver);
        await ReadFrameAsync(); // The content header.
        if (!int.TryParse(await ReadFrameAsync(), CultureInfo.InvariantCulture, out int number))
        {
            throw new IOException($"another client has published to {Queue}");
        }

        var fields = new FieldReader(deliver);
        fields.Short();
        return new(number, fields.U64(), fields.U8() != 0);
    }

    /// <summary>Acknowledges a job, together with the next call.</summary>
    public void Acknowledge(Job job) => _out.Begin(Channel, Method.BasicAck).U64(job.Tag).U8(0).End();

    /// <summary>Closes the connection once the server has applied all acknowledgements.</summary>
    public async Task CloseAsync()
    {
        _out.Begin(0, Method.ConnectionClose).U16(200).Short("").U32(0).End();
        await AwaitAsync(Method.ConnectionCloseOk);
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    // Sends what was written, and returns the fields of the next method.
    private async Task<byte[]> AwaitAsync(Method expected)
    {
        await _client.GetStream().WriteAsync(_out.Written.ToArray(), stop);
        _out.Consume(_out.Length);
        var fields = new FieldReader(await ReadFrameAsync());
        Method method = fields.Method();
        if (method == expected) { return fields.Rest.ToArray(); }
        if (method is not (Method.ChannelClose or Method.ConnectionClose))
        {
            throw new IOException($"the server sent {method} in place of {expected}");
        }

        fields.U16();
        throw new IOException(Encoding.UTF8.GetString(fields.Short()).TrimEnd('.'));
    }

    private async Task<byte[]> ReadFrameAsync()
    {
        byte[] head = new byte[Frame.HeadBytes];
        await _client.GetStream().ReadExactlyAsync(head, stop);
        byte[] rest = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3)) + 1];
        await _client.GetStream().ReadExactlyAsync(rest, stop);
        return head[0] == (byte)FrameType.Heartbeat ? await ReadFrameAsync() : rest[..^1];
    }
}
