using System.Numerics;

namespace Quorate.Etcd.Door;

/// <summary>Bytes that fields of a message take, with a field number below 16; 0 for what is left out, as zeros and empty bytes are.</summary>
internal static class ProtoSize
{
    public static int OfVarInt(ulong value) => (BitOperations.Log2(value | 1) / 7) + 1;

    public static int OfNumber(long value) => value == 0 ? 0 : 1 + OfVarInt((ulong)value);

    public static int OfBytes(int length) => length == 0 ? 0 : OfMessage(length);

    /// <summary>A message is there even if it is empty.</summary>
    public static int OfMessage(int length) => 1 + OfVarInt((ulong)length) + length;
}

/// <summary>Writes fields of a message whose size is known. What is zero or empty is left out.</summary>
internal ref struct ProtoWriter(Span<byte> to)
{
    private Span<byte> _rest = to;

    /// <summary>True if nothing is left to be filled.</summary>
    public readonly bool IsFull => _rest.IsEmpty;

    public void Number(int field, long value)
    {
        if (value == 0) { return; }
        VarInt((ulong)((field << 3) | ProtoFields.AsNumber));
        VarInt((ulong)value);
    }

    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) { return; }
        Message(field, value.Length);
        value.CopyTo(_rest);
        _rest = _rest[value.Length..];
    }

    /// <summary>The start of a message, whose fields follow.</summary>
    public void Message(int field, int length)
    {
        VarInt((ulong)((field << 3) | ProtoFields.AsBytes));
        VarInt((ulong)length);
    }

    private void VarInt(ulong value)
    {
        int at = 0;
        for (; value >= 0x80; value >>= 7) { _rest[at++] = (byte)(value | 0x80); }
        _rest[at++] = (byte)value;
        _rest = _rest[at..];
    }
}
