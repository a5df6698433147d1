using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The state of a shard's <see cref="MessageOutbox"/>. Its messages are numbered from 1.</summary>
/// <param name="Epoch">The shard's <see cref="HistoryEpoch.Number"/>, within which the numbers are unique.</param>
/// <param name="Trimmed">The last message that was deleted.</param>
/// <param name="Last">The last message that was stored.</param>
/// <param name="Version">How often <paramref name="Events"/> was set. At 0, doors publish the shard's events.</param>
/// <param name="Events">The keyspace events that the shard publishes.</param>
public sealed record OutboxHead(ulong Epoch, ulong Trimmed, ulong Last, ulong Version, EventChoice Events)
{
    /// <summary>The state of a new shard.</summary>
    public static OutboxHead Empty { get; } = new(0, 0, 0, 0, EventChoice.None);

    internal static ReadOnlySpan<byte> Row => [0x03, (byte)'Q'];

    /// <summary>Reads a shard's state. The messages from before a restore or recovery count as deleted.</summary>
    public static OutboxHead Read(IStoreReader store)
    {
        ulong epoch = (ulong)HistoryEpoch.Read(store).Number;
        OutboxHead head = store.TryGet(Row, out ReadOnlySpan<byte> value) ? Decode(value) : Empty;
        return head.Epoch == epoch ? head : head with { Epoch = epoch, Trimmed = head.Last };
    }

    /// <summary>Reads what <see cref="Encode"/> has returned.</summary>
    public static OutboxHead Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        return new(
            from.VarUInt(), from.VarUInt(), from.VarUInt(), from.VarUInt(),
            new((EventKind)from.ReadCount(int.MaxValue), from.Bool(), from.Bool()));
    }

    /// <summary>Returns the last message that is delivered, given the first shard's cursor.</summary>
    public ulong DeliveredAt((ulong Epoch, ulong Number) cursor) =>
        Math.Max(Trimmed, cursor.Epoch == Epoch ? cursor.Number : 0);

    /// <summary>Returns the value of its row.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter(32);
        to.VarUInt(Epoch);
        to.VarUInt(Trimmed);
        to.VarUInt(Last);
        to.VarUInt(Version);
        to.VarUInt((ulong)Events.Kinds);
        to.Bool(Events.ByKey);
        to.Bool(Events.ByEvent);
        return to.ToArray();
    }
}
