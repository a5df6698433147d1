using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The part of a queue's state that changes with its messages.</summary>
public sealed class QueueCounts : CachedRow
{
    /// <summary>The queue's id.</summary>
    public long Id { get; internal init; }

    /// <summary>The messages that wait for a consumer.</summary>
    public long Ready { get; internal set; }

    /// <summary>How many of them came as dead letters.</summary>
    public long ReadyDeadLetters { get; internal set; }

    /// <summary>The size of the bodies of the ready messages.</summary>
    public long ReadyBytes { get; internal set; }

    /// <summary>The messages that were delivered and are not acknowledged.</summary>
    public long Taken { get; internal set; }

    /// <summary>The messages that wait for the end of a delay, or for their move as dead letters.</summary>
    public long Delayed { get; internal set; }

    /// <summary>The consumers.</summary>
    public long Consumers { get; internal set; }

    /// <summary>How many messages the queue has ever received.</summary>
    public long Published { get; internal set; }

    /// <summary>How many of them were acknowledged.</summary>
    public long Acknowledged { get; internal set; }

    /// <summary>How many of them moved on as dead letters.</summary>
    public long DeadLettered { get; internal set; }

    /// <summary>How many of them were rejected, expired or over a limit, and had no queue to go to.</summary>
    public long Dropped { get; internal set; }

    /// <summary>Its rates; null if no message has moved since feature level 26.</summary>
    public QueueTraffic? Traffic { get; internal set; }

    /// <summary>The id under which the ready messages are stored. A purge gives the queue a new one.</summary>
    internal long Shelf { get; set; }

    /// <summary>Delayed messages and those taken by receipt were purged if their position is below this.</summary>
    internal long PurgedBefore { get; set; }

    /// <summary>When a queue with <c>x-expires</c> was last used, by the shard's clock.</summary>
    internal long LastUsed { get; set; }

    /// <summary>The time of the timer that checks <c>x-expires</c>; 0 if there is none.</summary>
    internal long ExpiryTimer { get; set; }

    /// <summary>How many of the delayed messages are in the <see cref="DeadLetterLine"/>.</summary>
    public long Dying { get; internal set; }

    /// <summary>The messages as RabbitMQ counts them: ready, unacknowledged, and waiting as dead letters.</summary>
    public long Total => Ready + Taken + Dying;

    internal long DyingBytes { get; set; }

    /// <summary>The size of the other delayed messages, if the queue is <see cref="Traits.Typed"/>.</summary>
    internal long DelayedBytes { get; set; }

    /// <summary>The turns that high priorities have had in a quorum queue since the last normal turn.</summary>
    internal long HighInARow { get; set; }

    internal override byte[] Key => Rows.Key(RowKind.Counts, Id);

    internal static QueueCounts Read(ref ByteReader from) => new()
    {
        Id = from.VarInt(),
        Ready = from.VarInt(),
        ReadyDeadLetters = from.VarInt(),
        ReadyBytes = from.VarInt(),
        Taken = from.VarInt(),
        Delayed = from.VarInt(),
        Consumers = from.VarInt(),
        Published = from.VarInt(),
        Acknowledged = from.VarInt(),
        DeadLettered = from.VarInt(),
        Dropped = from.VarInt(),
        Shelf = from.VarInt(),
        PurgedBefore = from.VarInt(),
        LastUsed = from.VarInt(),
        ExpiryTimer = from.VarInt(),
        Traffic = from.Remaining > 0 ? QueueTraffic.Read(ref from) : null,
        Dying = from.Remaining > 0 ? from.VarInt() : 0,
        DyingBytes = from.Remaining > 0 ? from.VarInt() : 0,
        HighInARow = from.Remaining > 0 ? from.VarInt() : 0,
        DelayedBytes = from.Remaining > 0 ? from.VarInt() : 0,
    };

    internal override void Write(ByteWriter to)
    {
        to.Numbers(
            Id, Ready, ReadyDeadLetters, ReadyBytes, Taken, Delayed, Consumers, Published, Acknowledged, DeadLettered,
            Dropped, Shelf, PurgedBefore, LastUsed, ExpiryTimer);
        if (Traffic is null) { return; }
        Traffic.Write(to);
        to.Numbers(Dying, DyingBytes, HighInARow, DelayedBytes);
    }
}
