using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>The commands that begin and end the restore of a keyspace. Formats.md has the layout.</summary>
internal static class RestoreCodec
{
    /// <summary>Writes what follows the fields of any creation.</summary>
    public static void WriteBegin(ByteWriter writer, KvCommand.KeyspaceCreate create)
    {
        writer.U64(create.Restore!.Id);
        writer.U64(create.Restore.Source);
        writer.VarUInt(create.Replaces);
        writer.VarUInt((ulong)create.Slots.Length);
        foreach (SlotRange slots in create.Slots)
        {
            writer.VarUInt((ulong)slots.First);
            writer.VarUInt((ulong)slots.Last);
        }
    }

    /// <summary>Reads the same.</summary>
    public static KvCommand.KeyspaceCreate ReadBegin(KvCommand.KeyspaceCreate create, ref ByteReader reader)
    {
        var restore = new KeyspaceRestore(reader.U64(), reader.U64());
        ulong replaces = reader.VarUInt();
        var slots = new SlotRange[reader.ReadCount(reader.Remaining / 2)];
        for (int i = 0; i < slots.Length; i++)
        {
            slots[i] = new(reader.ReadCount(SlotRange.Count), reader.ReadCount(SlotRange.Count));
        }

        return create with { Restore = restore, Replaces = replaces, Slots = [.. slots] };
    }

    /// <summary>Reads the body of the command that ends a restore.</summary>
    public static KvCommand.KeyspaceRestoreEnd ReadEnd(ref ByteReader reader) =>
        new(reader.Text(), reader.U64(), reader.Bool()) { IsTold = reader.Bool() };
}
