using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Where each node serves the keyspace to cluster clients, which want to know all of them: each node tells its own place, by a command of the log. Format u8 (21) | node u64 | host
/// bytes | port varuint; the same without format and node is the value of a row 03 'n' node.
/// </summary>
/// <remarks>
/// The slot map is the row 03 'n', with the value epoch u64 | map. Only the door understands the map. Its command is
/// format u8 | node 0 u64 | 00 | value, and applies only if the epoch follows the stored one.
/// </remarks>
public static class ServingNodes
{
    internal const byte Format = 0x21;

    private const byte Kind = (byte)'n';
    private const int MostHostBytes = 255;

    private static ReadOnlySpan<byte> MapRow => [0x03, Kind];

    private static ReadOnlySpan<byte> MapCommand => [Format, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>Writes the command by which a node tells its place.</summary>
    public static void Write(ByteWriter to, NodeId node, string host, int port)
    {
        to.U8(Format);
        to.U64(node.Value);
        to.Bytes(System.Text.Encoding.ASCII.GetBytes(host));
        to.VarUInt((ulong)port);
    }

    /// <summary>The place of a node; null if it has told none.</summary>
    public static (string Host, int Port)? Find(IStoreReader store, NodeId node)
    {
        if (!store.TryGet(Row(node.Value), out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        return (System.Text.Encoding.ASCII.GetString(reader.Bytes()), (int)reader.VarUInt());
    }

    /// <summary>Writes the command that replaces the slot map.</summary>
    public static void WriteMap(ByteWriter to, ulong epoch, ReadOnlySpan<byte> map)
    {
        to.Raw(MapCommand);
        to.U64(epoch);
        to.Raw(map);
    }

    /// <summary>Reads the slot map, and returns its epoch. That is 0 if there is none.</summary>
    public static ulong FindMap(IStoreReader store, out ReadOnlySpan<byte> map)
    {
        map = store.TryGet(MapRow, out ReadOnlySpan<byte> value) ? value[sizeof(ulong)..] : default;
        return map.IsEmpty ? 0 : new ByteReader(value).U64();
    }

    /// <summary>Does the command. False if it cannot be read.</summary>
    internal static bool TryApply(ReadOnlySpan<byte> payload, int level, IStoreWriter store)
    {
        if (payload.StartsWith(MapCommand) && level >= FeatureLevel.SlotMaps)
        {
            ReadOnlySpan<byte> value = payload[MapCommand.Length..];
            bool follows = value.Length > sizeof(ulong) && new ByteReader(value).U64() == FindMap(store, out _) + 1;
            if (follows) { store.Put(MapRow, value); }
            return follows;
        }

        var reader = new ByteReader(payload);
        reader.U8();
        ulong node = reader.U64();
        int begin = reader.Offset;
        bool isPlace = reader.Bytes().Length is > 0 and <= MostHostBytes && reader.VarUInt() is > 0 and <= ushort.MaxValue;
        if (!isPlace || !reader.AtEnd) { return false; }
        store.Put(Row(node), payload[begin..]);
        return true;
    }

    /// <summary>Deletes the addresses of all members, and the slot map.</summary>
    internal static void DeleteAll(IStoreWriter store) => store.DeleteRange([0x03, Kind], [0x03, Kind + 1]);

    private static byte[] Row(ulong node)
    {
        byte[] row = new byte[10];
        (row[0], row[1]) = (0x03, Kind);
        System.Buffers.Binary.BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), node);
        return row;
    }
}
