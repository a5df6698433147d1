using System.Text;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Encodes requests as frames. It shares no code with the server.</summary>
internal static class RequestWriter
{
    public const int FrameBytes = 131_072;

    public static void Write(Stream to, int channel, Request request)
    {
        (int type, int number) = Math.DivRem((int)request.Method, 1000);
        Frame(1, Fields([(ushort)type, (ushort)number, .. request.Fields]));
        if (request.Content is not { } content) { return; }
        ushort flags = (ushort)content.Properties.Keys.Sum(static place => 0x8000 >> place);
        Frame(2, Fields([(ushort)type, (ushort)0, (ulong)content.Size, flags, .. content.Properties.Values]));
        byte[] pattern = Encoding.ASCII.GetBytes($"{content.Number:D6} ");
        byte[] body = new byte[content.Size];
        for (int i = 0; i < body.Length; i++) { body[i] = pattern[i % pattern.Length]; }
        foreach (byte[] part in body.Chunk(FrameBytes - 8)) { Frame(3, part); }

        void Frame(byte kind, byte[] payload) => to.Write(Fields([kind, (ushort)channel, payload, (byte)0xCE]));
    }

    private static byte[] Fields(IEnumerable<object> fields)
    {
        List<byte> bytes = [];
        foreach (object field in fields) { bytes.AddRange(Field(field)); }
        return [.. bytes];
    }

    private static byte[] Field(object field) => field switch
    {
        byte octet => [octet],
        char letter => [(byte)letter],
        ushort or short => Number(field is short signed ? signed : (ushort)field, 2),
        uint or int => Number(field is int signed ? signed : (uint)field, 4),
        ulong or long => Number(field is long signed ? signed : (long)(ulong)field, 8),
        string text => [(byte)Encoding.UTF8.GetByteCount(text), .. Encoding.UTF8.GetBytes(text)],
        byte[] bytes => [.. Number(bytes.Length, 4), .. bytes],
        _ => Field(Fields(((Table)field).SelectMany(static one => Value(one.Value).Prepend(one.Key)))),
    };

    private static object[] Value(object? value) => value switch
    {
        null => ['V'],
        bool flag => ['t', Request.Bits(flag)],
        short => ['s', value],
        int => ['I', value],
        long => ['l', value],
        float real => ['f', BitConverter.SingleToInt32Bits(real)],
        double real => ['d', BitConverter.DoubleToInt64Bits(real)],
        string text => ['S', Encoding.UTF8.GetBytes(text)],
        byte[] => ['x', value],
        object[] items => ['A', Fields(items.SelectMany(Value))],
        _ => ['F', value],
    };

    private static byte[] Number(long number, int size)
    {
        byte[] bytes = new byte[size];
        for (int i = size - 1; i >= 0; i--, number >>= 8) { bytes[i] = (byte)(number & 0xFF); }
        return bytes;
    }
}
