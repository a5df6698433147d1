using Quorate.Core;

namespace Quorate.DynamoDb.Machine;

/// <summary>A command of a <see cref="TableMachine"/>: code u8 | its own fields.</summary>
public abstract record TableCommand
{
    internal abstract CommandCode Code { get; }

    /// <summary>Decodes a command. Returns null if it is malformed.</summary>
    public static TableCommand? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        var code = (CommandCode)from.U8();
        TableCommand? command = CommandTable.Read(code, ref from);
        return from.AtEnd && command?.Code == code ? command : null;
    }

    /// <summary>Appends the encoded command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Code);
        WriteFields(to);
    }

    /// <summary>Returns the encoded command.</summary>
    public byte[] ToBytes() => Fields.Encode(Write);

    internal abstract void WriteFields(ByteWriter to);

    internal abstract TableReply Apply(TableState state);

    /// <summary>Asks the disk for the items that <see cref="Apply"/> will read. It changes nothing.</summary>
    internal virtual void Prefetch(TableState state, IStoreReader store)
    {
    }
}
