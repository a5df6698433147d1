using System.Globalization;
using System.Text;

namespace Quorate.Amqp.Simulation;

/// <summary>Encodes a client's frames. It shares no code with the door.</summary>
internal static class SimFrames
{
    /// <summary>The frame size that clients negotiate. It is small, so that some bodies take several frames.</summary>
    public const int MaxBytes = 4_096;

    /// <summary>The unused first field of many methods.</summary>
    public const ushort Ticket = 0;

    private const int Overhead = 8;

    public static byte[] ProtocolHeader => [.. "AMQP"u8, 0, 0, 9, 1];

    /// <summary>An empty field table.</summary>
    public static SimTable NoArguments => [];

    /// <summary>Packs adjacent bit fields into an octet.</summary>
    public static byte Bits(params ReadOnlySpan<bool> bits)
    {
        int octet = 0;
        for (int i = 0; i < bits.Length; i++) { octet |= bits[i] ? 1 << i : 0; }
        return (byte)octet;
    }

    /// <summary>Encodes a method. A string is a short string, and an array of bytes is a long one.</summary>
    public static byte[] Method(SimMethod method, params object[] fields)
    {
        (int type, int number) = Math.DivRem((int)method, 1_000);
        return Frame(1, type == 10 ? 0 : 1, Fields([(ushort)type, (ushort)number, .. fields]));
    }

    /// <summary>Encodes a mandatory publish with its content.</summary>
    public static byte[] Publish(string exchange, string key, SimMessage message)
    {
        List<object> properties = [];
        int flags = 0;
        if (message.DelayMillis > 0) { Add(13, new SimTable { ["x-delay"] = message.DelayMillis }); }
        if (message.Priority > 0) { Add(11, (byte)message.Priority); }
        if (message.TtlMillis is { } ttl) { Add(8, ttl.ToString(CultureInfo.InvariantCulture)); }
        byte[] body = Encoding.ASCII.GetBytes(message.Body);
        return
        [
            .. Method(SimMethod.Publish, Ticket, exchange, key, Bits(true)),
            .. Frame(2, 1, Fields([(ushort)60, (ushort)0, (ulong)body.Length, (ushort)flags, .. properties])),
            .. body.Chunk(MaxBytes - Overhead).SelectMany(static part => Frame(3, 1, part)),
        ];

        void Add(int bit, object value)
        {
            flags |= 1 << bit;
            properties.Add(value);
        }
    }

    private static byte[] Frame(byte type, int channel, byte[] payload) =>
        Fields([type, (ushort)channel, payload, (byte)0xCE]);

    private static byte[] Fields(IEnumerable<object> fields)
    {
        List<byte> bytes = [];
        foreach (object field in fields) { bytes.AddRange(Field(field)); }
        return [.. bytes];
    }

    private static byte[] Field(object field) => field switch
    {
        byte octet => [octet],
        ushort number => Number(number, 2),
        uint number => Number(number, 4),
        ulong number => Number(number, 8),
        string text => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)],
        byte[] bytes => [.. Number((ulong)bytes.Length, 4), .. bytes],
        SimTable table => Field(Fields(table.SelectMany(static pair => (object[])[pair.Key, .. Value(pair.Value)]))),
        _ => throw new ArgumentException($"{field.GetType().Name} is no type of AMQP.", nameof(field)),
    };

    private static object[] Value(object value) => value switch
    {
        bool flag => [(byte)'t', Bits(flag)],
        int number => [(byte)'I', (uint)number],
        string text => [(byte)'S', Encoding.ASCII.GetBytes(text)],
        _ => [(byte)'F', value],
    };

    private static byte[] Number(ulong number, int size)
    {
        byte[] bytes = new byte[size];
        for (int i = size - 1; i >= 0; i--, number >>= 8) { bytes[i] = (byte)(number & 0xFF); }
        return bytes;
    }
}

/// <summary>A field table, whose values are booleans, integers, strings and tables.</summary>
internal sealed class SimTable() : SortedDictionary<string, object>(StringComparer.Ordinal);
