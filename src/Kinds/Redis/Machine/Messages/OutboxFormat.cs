using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The rows and commands of <see cref="MessageOutbox"/>. Messages.md lists their fields.</summary>
public static class OutboxFormat
{
    internal const byte Format = 0x2E;
    internal const byte Deliver = 1;
    internal const byte Trim = 2;
    internal const byte Configure = 3;
    internal const byte Copy = 4;
    internal const byte Inherited = 2; // The first byte of a message that stands for those of a split shard.

    /// <summary>Returns the command that deletes the messages up to the last one of a head.</summary>
    public static byte[] TrimCommand(OutboxHead head) => [Format, Trim, .. head.Encode()];

    /// <summary>Returns the command that sets the events, unless they were set since the head was read.</summary>
    public static byte[] ConfigureCommand(OutboxHead head, EventChoice events) =>
        [Format, Configure, .. (head with { Events = events }).Encode()];

    /// <summary>Writes the command that brings a shard's next messages to the first shard.</summary>
    /// <returns>The number of its last message.</returns>
    public static ulong WriteDelivery(
        ByteWriter to, IStoreReader store, ShardId shard, OutboxHead head, ulong after, int maxBytes)
    {
        to.Raw([Format, Deliver]);
        to.VarUInt(shard.Value);
        to.VarUInt(head.Epoch);
        to.VarUInt(after);
        for (int header = to.Length; after < head.Last; after++)
        {
            store.TryGet(MessageRow(after + 1), out ReadOnlySpan<byte> message);
            if (to.Length > header && to.Length + message.Length > maxBytes) { break; }
            to.Bytes(message);
        }

        return after;
    }

    /// <summary>Returns a slot of the split shard whose messages must precede a delivery; null if none must.</summary>
    public static int? ParentSlotIn(ReadOnlySpan<byte> delivery)
    {
        if (delivery.IsEmpty) { return null; }
        var from = new ByteReader(delivery[2..]);
        (_, _, ulong after) = (from.VarUInt(), from.VarUInt(), from.VarUInt());
        return after == 0 && from.Bytes() is [Inherited, var high, var low] ? (high << 8) | low : null;
    }

    /// <summary>Reads the last message of a shard that the first shard has delivered.</summary>
    public static (ulong Epoch, ulong Number) ReadCursor(IStoreReader first, ShardId shard)
    {
        if (!first.TryGet(Row('y', shard.Value), out ReadOnlySpan<byte> value)) { return default; }
        var from = new ByteReader(value);
        return (from.VarUInt(), from.VarUInt());
    }

    /// <summary>Reads the last delivered message of one epoch; 0 if the cursor has none.</summary>
    internal static ulong ReadDelivered(IStoreReader first, ShardId shard, ulong epoch)
    {
        first.TryGet(Row('y', shard.Value), out ReadOnlySpan<byte> value);
        for (var from = new ByteReader(value); from.Remaining > 0 && !from.Failed;)
        {
            (ulong Epoch, ulong Number) cursor = (from.VarUInt(), from.VarUInt());
            if (cursor.Epoch == epoch) { return cursor.Number; }
        }

        return 0;
    }

    // Around a recovery, late commands of the old epoch alternate with those of the new one, so a cursor keeps both.
    internal static void WriteCursor(IStoreWriter first, ShardId shard, ulong epoch, ulong number, int level)
    {
        var value = new ByteWriter(40);
        value.VarUInt(epoch);
        value.VarUInt(number);
        first.TryGet(Row('y', shard.Value), out ReadOnlySpan<byte> old);
        for (var from = new ByteReader(old); level >= FeatureLevel.OutboxEpochs && from.Remaining > 0 && !from.Failed;)
        {
            (ulong Epoch, ulong Number) other = (from.VarUInt(), from.VarUInt());
            if (other.Epoch == epoch) { continue; }
            value.VarUInt(other.Epoch);
            value.VarUInt(other.Number);
            break;
        }

        first.Put(Row('y', shard.Value), value.Written);
    }

    internal static bool IsRow(ReadOnlySpan<byte> row) =>
        row is [0x03, (byte)'Q' or (byte)'q' or (byte)'y' or (byte)'Y', ..];

    internal static byte[] MessageRow(ulong number) => Row('q', number);

    private static byte[] Row(char kind, ulong number)
    {
        byte[] row = new byte[10];
        (row[0], row[1]) = (0x03, (byte)kind);
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), number);
        return row;
    }
}
