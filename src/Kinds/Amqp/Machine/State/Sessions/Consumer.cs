using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A consumer of a queue.</summary>
public sealed class Consumer : CachedRow
{
    internal const int Weight = 1000;

    /// <summary>The connection's id.</summary>
    public long Connection { get; internal init; }

    /// <summary>The door's number of the channel.</summary>
    public long Channel { get; internal init; }

    /// <summary>The door's number of the consumer, which the channel never uses again. It is not 0.</summary>
    public long Number { get; internal init; }

    /// <summary>Its id, which gives the order in which consumers become active.</summary>
    public long Id { get; internal set; }

    /// <summary>The queue's id.</summary>
    public long Queue { get; internal init; }

    /// <summary>The tag by which the client knows it.</summary>
    public string Tag { get; internal init; } = "";

    /// <summary>True if a message is acknowledged once the door has sent it.</summary>
    public bool IsAutoAck { get; internal init; }

    /// <summary>True if the queue can have no other consumer.</summary>
    public bool IsExclusive { get; internal init; }

    /// <summary>The limit of <see cref="Unacknowledged"/>; 0 for none.</summary>
    public long Prefetch { get; internal init; }

    /// <summary>Consumers with a higher priority get messages first.</summary>
    public long Priority { get; internal init; }

    /// <summary>The messages that it holds; 0 if they are acknowledged automatically.</summary>
    public long Unacknowledged { get; internal set; }

    /// <summary>The consumer that has waited longest has the next turn.</summary>
    internal static Comparer<Consumer> ByTurn { get; } = Comparer<Consumer>.Create(static (one, other) =>
        one.Priority != other.Priority ? other.Priority.CompareTo(one.Priority) : one.Turn.CompareTo(other.Turn));

    /// <summary>The milliseconds within which it must acknowledge; 0 for the queue's setting.</summary>
    public long Timeout { get; internal init; }

    /// <summary>The number of its last delivery, or its id before the first.</summary>
    internal long Turn { get; set; }

    internal ChannelState Owner { get; set; } = null!;

    internal Lease Lease { get; set; } = null!;

    internal LiveQueue Source { get; set; } = null!;

    /// <summary>True if messages may return to its queue when it fails.</summary>
    internal bool HoldsMessages => (IsAutoAck ? Owner.Unsent : Unacknowledged) > 0;

    /// <summary>How many messages it can take now, if they are small.</summary>
    internal long Room => Owner.IsWindowFull || Lease.IsSuspended ? 0 : Math.Min(
        Owner.WindowRoom,
        IsAutoAck
            ? long.MaxValue
            : Math.Min(Left(Prefetch, Unacknowledged), Left(Owner.Prefetch, Owner.Unacknowledged)));

    internal override byte[] Key => Rows.Key(RowKind.Consumer, Connection, Channel, Number);

    internal static Consumer Read(ref ByteReader from) => new()
    {
        Connection = from.VarInt(),
        Channel = from.VarInt(),
        Number = from.VarInt(),
        Id = from.VarInt(),
        Queue = from.VarInt(),
        Prefetch = from.VarInt(),
        Priority = from.VarInt(),
        Timeout = from.VarInt(),
        Unacknowledged = from.VarInt(),
        Turn = from.VarInt(),
        IsAutoAck = from.Bool(),
        IsExclusive = from.Bool(),
        Tag = from.Text(),
    };

    internal override void Write(ByteWriter to)
    {
        to.Numbers(Connection, Channel, Number, Id, Queue, Prefetch, Priority, Timeout, Unacknowledged, Turn);
        to.Bool(IsAutoAck);
        to.Bool(IsExclusive);
        to.Text(Tag);
    }

    private static long Left(long limit, long used) => limit > 0 ? limit - used : long.MaxValue;
}
