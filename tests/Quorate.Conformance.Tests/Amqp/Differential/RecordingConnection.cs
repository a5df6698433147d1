using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>What a client knows about an open channel.</summary>
internal sealed class OpenChannel
{
    /// <summary>The tags of the unacknowledged deliveries.</summary>
    public List<ulong> Held { get; } = [];

    public bool MayHoldRedelivered => Held.Count > 0 && Held[0] <= LastRedelivered;

    public ulong LastRedelivered { get; set; }

    public string? Consumer { get; set; }

    public bool IsAutoAck { get; set; }

    /// <summary>The number of the last publish; null without confirms.</summary>
    public long? Published { get; set; }

    public SortedSet<long> Unconfirmed { get; } = [];

    public SortedSet<long> Refused { get; } = [];
}

/// <summary>A connection to one server, which reports all that it receives as lines of text.</summary>
internal sealed class RecordingConnection : IDisposable
{
    private readonly TcpClient _socket = new(AddressFamily.InterNetwork) { NoDelay = true };
    private readonly NetworkStream _stream;
    private readonly Dictionary<int, OpenChannel> _channels = [];
    private readonly HashSet<int> _busy = [];
    private readonly Action<int, string, string> _record;
    private readonly byte[] _input = new byte[2 * RequestWriter.FrameBytes];
    private int _start;
    private int _end;

    /// <param name="port">The server's port on loopback.</param>
    /// <param name="record">Takes a channel, the name of a sequence whose order is defined, and its next line.</param>
    public RecordingConnection(int port, Action<int, string, string> record)
    {
        _record = record;
        _socket.ReceiveTimeout = _socket.SendTimeout = (int)Eventually.Deadline.TotalMilliseconds;
        _socket.Connect(IPAddress.Loopback, port);
        _stream = _socket.GetStream();
        _stream.Write([.. "AMQP"u8, 0, 0, 9, 1]);
        ReadFrame();
        var properties = new Table { ["capabilities"] = new Table { ["consumer_cancel_notify"] = true } };
        Write(0, [new(Method.StartOk, properties, "PLAIN", "\0guest\0guest"u8.ToArray(), "en_US")]);
        ReadFrame();
        Write(0, [new(Method.TuneOk, (ushort)2047, RequestWriter.FrameBytes, (ushort)0)]);
        Write(0, [new(Method.Open, "/", "", Request.Bits(false))]);
        ReadFrame();
    }

    public bool IsClosed { get; private set; }

    private static Request Open => new(Method.OpenChannel, "");

    // Both servers answer it after the channel's earlier requests, and it changes nothing. None may follow a commit.
    private static Request Barrier => new(Method.Flow, Request.Bits(true));

    public OpenChannel Channel(int number) => _channels.GetValueOrDefault(number) ?? new();

    /// <summary>Sends requests in one write. The first use of a channel opens it.</summary>
    public void Send(int number, params Request[] requests)
    {
        if (_channels.TryAdd(number, new())) { requests = [Open, .. requests]; }
        foreach (Request request in requests) { Note(_channels[number], request); }
        _busy.Add(number);
        Write(number, requests[^1].Method is Method.CloseChannel or Method.Commit ? requests : [.. requests, Barrier]);
    }

    /// <summary>Waits for the replies and confirms of all requests.</summary>
    public void Finish()
    {
        while (!IsClosed && (_busy.Count > 0 || _channels.Values.Any(static one => one.Unconfirmed.Count > 0)))
        {
            Read();
        }
    }

    /// <summary>Reads what has arrived, and returns true if there was something.</summary>
    public bool Drain()
    {
        bool hasRead = false;
        for (; !IsClosed && (_start < _end || _socket.Available > 0); hasRead = true) { Read(); }
        return hasRead;
    }

    /// <summary>Ends the connection, and waits until the server has noticed. A crash sends no close.</summary>
    public void End(bool crashes)
    {
        if (crashes) { _socket.Client.Shutdown(SocketShutdown.Send); }
        else { Write(0, [Request.CloseChannel with { Method = Method.Close }]); }
        try
        {
            while (!IsClosed) { Read(); }
        }
        catch (IOException) when (crashes)
        {
            IsClosed = true;
        }
    }

    public void Dispose()
    {
        _stream.Dispose();
        _socket.Dispose();
    }

    private static void Note(OpenChannel channel, Request request)
    {
        switch (request.Method, request.Fields)
        {
            case (Method.SelectConfirms, _):
                channel.Published ??= 0;
                break;
            case (Method.Publish, _) when ++channel.Published is { } number:
                channel.Unconfirmed.Add(number);
                break;
            case (Method.Consume, [.., byte bits, _]):
                channel.IsAutoAck = (bits & 2) != 0;
                break;
            case (Method.Get, [.., byte bits]):
                channel.IsAutoAck = bits != 0;
                break;
            case (Method.Recover, _):
                channel.Held.Clear();
                break;
            case (Method.Ack or Method.Nack or Method.Reject, [ulong tag, byte bits]):
                bool isMultiple = request.Method != Method.Reject && (bits & 1) != 0;
                channel.Held.RemoveAll(held => held == tag || (isMultiple && (tag == 0 || held < tag)));
                break;
        }
    }

    private void Write(int channel, Request[] requests)
    {
        using var bytes = new MemoryStream();
        foreach (Request request in requests) { RequestWriter.Write(bytes, channel, request); }
        bytes.WriteTo(_stream);
    }

    private void Read()
    {
        (int number, byte[] payload) = ReadFrame();
        (var fields, OpenChannel channel) = (new ReplyReader(payload), Channel(number));
        var method = (Method)((fields.Number(2) * 1000) + fields.Number(2));
        switch (method)
        {
            case Method.OpenChannelOk:
                break;
            case Method.FlowOk or Method.CommitOk:
                _busy.Remove(number);
                break;
            case Method.Close or Method.CloseChannel:
                Record($"{fields.Number(2)} {fields.Text()} (method {fields.Number(2)}.{fields.Number(2)})");
                Write(number, [new(method + 1)]);
                Reopen(number);
                break;
            case Method.CloseOk or Method.CloseChannelOk:
                Reopen(number);
                break;
            case Method.Ack or Method.Nack:
                ReadConfirm(number, fields.Number(8), (fields.Number(1) & 1) != 0, method == Method.Nack);
                break;
            case Method.Deliver or Method.GetOk:
                (string consumer, long tag) = (method == Method.Deliver ? fields.Text() : "-", fields.Number(8));
                if (!channel.IsAutoAck) { channel.Held.Add((ulong)tag); }
                bool isRedelivered = fields.Number(1) != 0;
                if (isRedelivered) { channel.LastRedelivered = (ulong)tag; }
                Record($"{consumer} tag {tag} redelivered {isRedelivered} {ReadMessage(fields)}", "deliveries");
                break;
            case Method.Return:
                Record($"{fields.Number(2)} {fields.Text()} {ReadMessage(fields)}", "returns");
                break;
            case Method.ConsumeOk:
                Record(channel.Consumer = fields.Text(), "deliveries");
                break;
            case Method.Cancel or Method.CancelOk:
                channel.Consumer = null;
                Record(fields.Text(), "deliveries");
                break;
            case Method.DeclareOk:
                Record(fields.Text());
                _record(number, "counts", $"{fields.Number(4)} ready, {fields.Number(4)} consumers");
                break;
            default:
                Record(fields.Rest());
                break;
        }

        void Record(string text, string sequence = "replies") => _record(number, sequence, $"{method} {text}");
    }

    private void Reopen(int number)
    {
        IsClosed = number == 0;
        _channels.Remove(number);
        if (!IsClosed) { Send(number); }
    }

    // Servers group and order their confirms as they like, so only the outcome is recorded.
    private void ReadConfirm(int number, long tag, bool isMultiple, bool isRefused)
    {
        OpenChannel channel = _channels[number];
        long[] covered = [.. channel.Unconfirmed.GetViewBetween(isMultiple ? 0 : tag, tag)];
        channel.Unconfirmed.ExceptWith(covered);
        if (isRefused) { channel.Refused.UnionWith(covered); }
        if (channel.Unconfirmed.Count > 0) { return; }
        _record(number, "confirms", $"through {channel.Published}, refused [{string.Join(", ", channel.Refused)}]");
        channel.Refused.Clear();
    }

    private string ReadMessage(ReplyReader fields)
    {
        var header = new ReplyReader(ReadFrame().Payload[4..]);
        byte[] body = new byte[header.Number(8)];
        for (int filled = 0; filled < body.Length;)
        {
            byte[] part = ReadFrame().Payload;
            part.CopyTo(body, filled);
            filled += part.Length;
        }

        var hash = default(HashCode);
        hash.AddBytes(body);
        return $"#{Encoding.ASCII.GetString(body, 0, Math.Min(6, body.Length))} of {body.Length} bytes "
            + $"({hash.ToHashCode():x8}) '{fields.Text()}' '{fields.Text()}' {header.Properties()} {fields.Rest()}";
    }

    private (int Channel, byte[] Payload) ReadFrame()
    {
        ReadOnlySpan<byte> head = Take(7);
        int channel = BinaryPrimitives.ReadUInt16BigEndian(head[1..]);
        return (channel, Take(BinaryPrimitives.ReadInt32BigEndian(head[3..]) + 1)[..^1].ToArray());
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if (_end - _start < count)
        {
            _input.AsSpan(_start.._end).CopyTo(_input);
            (_start, _end) = (0, _end - _start);
            _end += _stream.ReadAtLeast(_input.AsSpan(_end), count - _end);
        }

        return _input.AsSpan((_start += count) - count, count);
    }
}
