using System.Text;
using Quorate.Core;

namespace Quorate.StreamLoad;

/// <summary>Redis' SET, one at a time.</summary>
internal sealed class RedisPeer(int port, Payload payload) : StreamPeer(port)
{
    private readonly ByteWriter _output = new();

    /// <inheritdoc/>
    public override int Step()
    {
        _output.Clear();
        _output.Raw(Encoding.ASCII.GetBytes($"*3\r\n$3\r\nSET\r\n$16\r\n{payload.NextKey()}\r\n"));
        _output.Raw(Encoding.ASCII.GetBytes($"${payload.ValueBytes}\r\n"));
        _output.Raw(payload.NextValue().Span);
        _output.Raw("\r\n"u8);
        Send(_output.Written);
        string reply = ReceiveLine();
        return reply == "+OK" ? 1 : throw new InvalidDataException(reply);
    }
}
