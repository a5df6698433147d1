namespace Quorate.Kafka.Schemas;

/// <summary>Reads the integers and byte strings of which Avro and Protobuf records consist.</summary>
internal sealed class ByteCursor(ReadOnlyMemory<byte> rest)
{
    public bool IsAtEnd => rest.IsEmpty;

    public static SchemaException Mismatch(string reason) => new($"The data does not match its schema: {reason}.");

    public ReadOnlyMemory<byte> Take(long count)
    {
        if (count < 0 || count > rest.Length) { throw Mismatch("it ends inside a value"); }
        ReadOnlyMemory<byte> taken = rest[..(int)count];
        rest = rest[(int)count..];
        return taken;
    }

    public long Varint()
    {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            byte next = Take(1).Span[0];
            value |= (long)(next & 0x7F) << shift;
            if (next < 0x80) { return value; }
        }

        throw Mismatch("an integer is longer than ten bytes");
    }

    public long ZigZag()
    {
        long value = Varint();
        return (value >>> 1) ^ -(value & 1);
    }
}
