using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Simulation;

/// <summary>Assembles the methods of a connection with one channel, and their content, from a server's bytes.</summary>
internal sealed class SimFrameReader
{
    private readonly List<byte> _bytes = [];
    private SimCommand? _unfinished;
    private int _bodyBytes;

    /// <summary>Takes the next bytes, and returns the commands that they complete.</summary>
    public List<SimCommand> Take(byte[] bytes)
    {
        _bytes.AddRange(bytes);
        List<SimCommand> commands = [];
        while (_bytes.Count >= 8)
        {
            int size = BinaryPrimitives.ReadInt32BigEndian(CollectionsMarshal.AsSpan(_bytes)[3..]);
            Invariant.Holds(size + 8 <= SimFrames.MaxBytes, $"a frame has a payload of {size} bytes");
            if (_bytes.Count < size + 8) { break; }
            Invariant.Holds(_bytes[size + 7] == 0xCE, $"a frame lacks its end octet");
            if (Take(_bytes[0], [.. _bytes.Slice(7, size)]) is { } command) { commands.Add(command); }
            _bytes.RemoveRange(0, size + 8);
        }

        return commands;
    }

    private SimCommand? Take(byte type, byte[] payload)
    {
        Invariant.Holds(type is 2 or 3 ? _unfinished is not null : _unfinished is null, $"unexpected frame {type}");
        switch (type)
        {
            case 1:
                var command = new SimCommand(payload);
                if (command.Method is not (SimMethod.Deliver or SimMethod.GetOk or SimMethod.Return))
                {
                    return command;
                }

                _unfinished = command;
                return null;
            case 2:
                _bodyBytes = (int)BinaryPrimitives.ReadInt64BigEndian(payload.AsSpan(4));
                _unfinished!.Header = payload;
                break;
            case 3:
                _unfinished!.Body += Encoding.ASCII.GetString(payload);
                break;
            default:
                return null;
        }

        return _unfinished.Body.Length < _bodyBytes ? null : Interlocked.Exchange(ref _unfinished, null);
    }
}

/// <summary>A method from the server, whose fields are read in order.</summary>
internal sealed class SimCommand
{
    private readonly byte[] _payload;
    private int _read;

    public SimCommand(byte[] payload)
    {
        _payload = payload;
        Method = (SimMethod)((Number(2) * 1_000) + Number(2));
    }

    public SimMethod Method { get; }

    /// <summary>The payload of its content header.</summary>
    public byte[] Header { get; set; } = [];

    public string Body { get; set; } = "";

    /// <summary>The reason for which the message first became a dead letter, or null if it is none.</summary>
    public string? DeathReason => TextHeader("x-first-death-reasonS"u8);

    /// <summary>Reads an integer of so many bytes.</summary>
    public long Number(int size)
    {
        long number = 0;
        for (int i = 0; i < size; i++) { number = (number << 8) | _payload[_read++]; }
        return number;
    }

    /// <summary>Reads a short string.</summary>
    public string Text()
    {
        int length = (int)Number(1);
        _read += length;
        return Encoding.UTF8.GetString(_payload, _read - length, length);
    }

    /// <summary>Reads the fields of <c>basic.deliver</c> or <c>basic.get-ok</c>.</summary>
    public SimDelivery Delivery()
    {
        if (Method == SimMethod.Deliver) { Text(); }
        return new((ulong)Number(8), IsRedelivered: Number(1) != 0, Body, DeathReason)
        {
            Receipt = TextHeader("x-receiptS"u8),
        };
    }

    private string? TextHeader(ReadOnlySpan<byte> nameAndType)
    {
        int at = Header.AsSpan().IndexOf(nameAndType);
        if (at < 0) { return null; }
        ReadOnlySpan<byte> value = Header.AsSpan(at + nameAndType.Length);
        return Encoding.ASCII.GetString(value.Slice(4, BinaryPrimitives.ReadInt32BigEndian(value)));
    }
}

/// <summary>A message as a consumer receives it.</summary>
internal sealed record SimDelivery(ulong Tag, bool IsRedelivered, string Body, string? DeathReason = null)
{
    /// <summary>The header <c>x-receipt</c>, if the consumer has asked for it.</summary>
    public string? Receipt { get; init; }
}
