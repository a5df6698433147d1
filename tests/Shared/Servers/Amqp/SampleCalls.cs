using System.Buffers.Binary;
using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>The server has closed the channel or the connection with an error.</summary>
internal sealed class AmqpClosedException(int code, string text) : IOException($"{code} {text}")
{
    public int Code => code;
}

/// <summary>
/// The AMQP client of <see cref="AmqpSample"/>. Each call uses channel 1 from its opening to its close, and a new
/// connection sends its whole handshake with the first call. After an error, the next call connects again.
/// </summary>
internal static class SampleCalls
{
    private const int FrameBytes = 131_072;

    /// <summary>Encodes a method. The fields are those of <see cref="SimFrames.Method"/>.</summary>
    public static byte[] Encode(Method method, params object[] fields) =>
        SimFrames.Method((SimMethod)((((int)method >> 16) * 1_000) + ((int)method & 0xFFFF)), fields);

    /// <summary>Encodes a frame of channel 1.</summary>
    public static byte[] Frame(byte type, ReadOnlySpan<byte> payload)
    {
        byte[] frame = [type, 0, 1, 0, 0, 0, 0, .. payload, 0xCE];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(3), payload.Length);
        return frame;
    }

    /// <summary>Encodes a mandatory publish without properties.</summary>
    public static byte[] Publish(string exchange, string key, string value)
    {
        byte[] header = [0, 60, .. new byte[12]];
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(4), value.Length);
        IEnumerable<byte[]> body = Encoding.ASCII.GetBytes(value).Chunk(FrameBytes - 8).Select(part => Frame(3, part));
        return Join([Encode(Method.BasicPublish, SimFrames.Ticket, exchange, key, (byte)1), Frame(2, header), .. body]);
    }

    /// <summary>Encodes all that a new connection sends before it opens a channel.</summary>
    public static byte[] Handshake(UserLogin? user, ushort heartbeatSeconds = 0)
    {
        SimTable capabilities = new() { ["connection.blocked"] = true, ["authentication_failure_close"] = true };
        byte[] login = Encoding.UTF8.GetBytes($"\0{user?.Name ?? "guest"}\0{user?.Password ?? "guest"}");
        return
        [
            .. SimFrames.ProtocolHeader,
            .. Encode(Method.ConnectionStartOk, new SimTable { ["capabilities"] = capabilities }, "PLAIN", login, ""),
            .. Encode(Method.ConnectionTuneOk, (ushort)1, (uint)FrameBytes, heartbeatSeconds),
            .. Encode(Method.ConnectionOpen, "/", "", (byte)0),
        ];
    }

    /// <summary>Concatenates frames.</summary>
    public static byte[] Join(IEnumerable<byte[]> frames)
    {
        using var bytes = new MemoryStream();
        foreach (byte[] frame in frames) { bytes.Write(frame); }
        return bytes.ToArray();
    }

    /// <summary>Opens the channel and sends frames, without waiting for any reply.</summary>
    public static Task BeginAsync(this KindConnection connection, params IEnumerable<byte[]> frames) =>
        connection.SendAsync(
            Join([connection.IsOpen ? [] : Handshake(connection.User), Encode(Method.ChannelOpen, ""), .. frames]));

    /// <summary>Closes the channel, which requeues its messages, and waits until the server has done so.</summary>
    public static async Task EndAsync(this KindConnection connection)
    {
        await connection.SendAsync(Encode(Method.ChannelClose, (ushort)200, "", (ushort)0, (ushort)0));
        await connection.ExpectAsync(Method.ChannelCloseOk);
    }

    /// <summary>Skips methods until one of these arrives.</summary>
    /// <exception cref="AmqpClosedException">The server has sent an error.</exception>
    public static async Task<(Method Method, SimCommand Fields)> ExpectAsync(
        this KindConnection connection, params Method[] methods)
    {
        while (true)
        {
            if (await ReadFrameAsync(connection) is not (1, var payload)) { continue; }
            (var method, var fields) = ((Method)BinaryPrimitives.ReadInt32BigEndian(payload), new SimCommand(payload));
            if (methods.Contains(method)) { return (method, fields); }
            if (method is not (Method.ChannelClose or Method.ConnectionClose)) { continue; }
            connection.Close();
            throw new AmqpClosedException((int)fields.Number(2), fields.Text());
        }
    }

    /// <summary>Reads the body of the next delivery.</summary>
    public static async Task<string> ReceiveBodyAsync(this KindConnection connection)
    {
        await connection.ExpectAsync(Method.BasicDeliver);
        long length = BinaryPrimitives.ReadInt64BigEndian((await ReadFrameAsync(connection)).Payload.AsSpan(4));
        var body = new StringBuilder();
        while (body.Length < length)
        {
            (byte type, byte[] payload) = await ReadFrameAsync(connection);
            Assert.Equal(3, type);
            body.Append(Encoding.ASCII.GetString(payload));
        }

        return body.ToString();
    }

    private static async Task<(byte Type, byte[] Payload)> ReadFrameAsync(KindConnection connection)
    {
        byte[] head = await connection.ReadAsync(7);
        byte[] payload = await connection.ReadAsync(BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3)));
        Assert.Equal([0xCE], await connection.ReadAsync(1));
        return (head[0], payload);
    }
}
