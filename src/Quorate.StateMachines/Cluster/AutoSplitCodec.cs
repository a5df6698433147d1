using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>A <see cref="SplitPolicy"/> in records and commands. Formats.md has the layout.</summary>
internal static class AutoSplitCodec
{
    /// <summary>Writes a policy.</summary>
    public static void Write(ByteWriter writer, SplitPolicy policy)
    {
        writer.VarInt(policy.Bytes);
        writer.VarInt(policy.BytesPerSecond);
    }

    /// <summary>Reads the same.</summary>
    public static SplitPolicy Read(ref ByteReader reader) => new(reader.VarInt(), reader.VarInt());

    /// <summary>Writes the body of the command that changes a policy.</summary>
    public static void WriteChange(ByteWriter writer, KvCommand.KeyspaceAutoSplit change)
    {
        writer.Text(change.Name);
        writer.Bool(change.IsOn);
        foreach (long? value in (ReadOnlySpan<long?>)[change.SizeBytes, change.BytesPerSecond])
        {
            writer.Bool(value is not null);
            if (value is { } number) { writer.VarInt(number); }
        }
    }

    /// <summary>Reads the same.</summary>
    public static KvCommand.KeyspaceAutoSplit ReadChange(ref ByteReader reader) => new(reader.Text(), reader.Bool())
    {
        SizeBytes = reader.Bool() ? reader.VarInt() : null,
        BytesPerSecond = reader.Bool() ? reader.VarInt() : null,
    };
}
