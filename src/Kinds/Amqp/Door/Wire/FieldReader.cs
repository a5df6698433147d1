using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Wire;

/// <summary>Reads the fields of a frame. It throws <see cref="ProtocolException"/> if the frame is too short.</summary>
/// <param name="payload">The frame's payload.</param>
internal ref struct FieldReader(ReadOnlySpan<byte> payload)
{
    /// <summary>The bytes that are not read yet.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = payload;

    /// <summary>Reads an octet, which may hold up to eight bits, the first one lowest.</summary>
    public byte U8() => Take(1)[0];

    /// <summary>Reads a short integer.</summary>
    public ushort U16() => BinaryPrimitives.ReadUInt16BigEndian(Take(2));

    /// <summary>Reads a long integer.</summary>
    public uint U32() => BinaryPrimitives.ReadUInt32BigEndian(Take(4));

    /// <summary>Reads a long-long integer.</summary>
    public ulong U64() => BinaryPrimitives.ReadUInt64BigEndian(Take(8));

    /// <summary>Reads the class and the number of a method.</summary>
    public Method Method() => (Method)BinaryPrimitives.ReadInt32BigEndian(Take(4));

    /// <summary>Reads a short string.</summary>
    public ReadOnlySpan<byte> Short() => Take(U8());

    /// <summary>Reads a long string.</summary>
    public ReadOnlySpan<byte> Long() => Take(U32());

    /// <summary>Reads a short string that is a name, and must therefore be UTF-8.</summary>
    public string Text() => Short() is var bytes && Utf8.IsValid(bytes)
        ? Encoding.UTF8.GetString(bytes)
        : throw new ProtocolException(ErrorCode.SyntaxError, "a name is not valid UTF-8");

    /// <summary>Reads a table.</summary>
    public FieldTable Table() => FieldTable.TryParse(Long(), out FieldTable table)
        ? table
        : throw new ProtocolException(ErrorCode.SyntaxError, "a table is malformed or nested too deeply");

    private ReadOnlySpan<byte> Take(uint count)
    {
        if (count > Rest.Length) { throw ProtocolException.FrameError("a field extends beyond its frame"); }
        ReadOnlySpan<byte> taken = Rest[..(int)count];
        Rest = Rest[(int)count..];
        return taken;
    }
}
