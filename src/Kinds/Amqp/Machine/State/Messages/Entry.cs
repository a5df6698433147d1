using System.Buffers;
using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Where a copy of a message is. The numbers are the first bytes of its row.</summary>
public enum EntryPlace : byte
{
    /// <summary>It waits for a consumer.</summary>
    Ready = RowKind.Ready,

    /// <summary>It waits for an earlier message of its group.</summary>
    Blocked = RowKind.Blocked,

    /// <summary>It was delivered and is not acknowledged.</summary>
    Taken = RowKind.Taken,

    /// <summary>It waits for a timer: the end of a delay, or its move to a dead-letter exchange.</summary>
    Delayed = RowKind.Delayed,
}

/// <summary>Why a message becomes a dead letter. The numbers are stored.</summary>
internal enum DeathReason : byte
{
    None = 0,
    Rejected = 1,
    Expired = 2,
    MaxLength = 3,
    DeliveryLimit = 4,
}

/// <summary>Names one delivery of a message. No later delivery has the same receipt.</summary>
/// <param name="Owner">The connection's id; for a message that was received with a deadline, the queue's.</param>
/// <param name="Channel">The door's number of the channel; 0 for a message that was received with a deadline.</param>
/// <param name="Delivery">The delivery number.</param>
/// <param name="Order">The message's <see cref="Entry.Order"/>.</param>
public readonly record struct Receipt(long Owner, long Channel, long Delivery, long Order)
{
    /// <summary>A consumer with this argument set to true gets a receipt with each message.</summary>
    public const string Argument = "x-receipts";

    /// <summary>The header that has the receipt.</summary>
    public const string Header = "x-receipt";

    internal byte[] Key => Rows.Key(RowKind.Taken, Owner, Channel, Delivery);

    /// <summary>Reads the text of a receipt.</summary>
    public static bool TryParse(string text, out Receipt receipt)
    {
        Span<byte> bytes = stackalloc byte[32];
        bool isValid = text.Length == 64 && Convert.FromHexString(text, bytes, out _, out _) == OperationStatus.Done;
        receipt = !isValid ? default : new(
            BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadInt64BigEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[16..]), BinaryPrimitives.ReadInt64BigEndian(bytes[24..]));
        return isValid;
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static Receipt Read(ref ByteReader from) => new(from.VarInt(), from.VarInt(), from.VarInt(), from.VarInt());

    /// <summary>Writes the receipt into a command.</summary>
    public void Write(ByteWriter to) => to.Numbers(Owner, Channel, Delivery, Order);

    /// <summary>Returns the text that clients see.</summary>
    public override string ToString() =>
        Convert.ToHexStringLower(Rows.Key(0, Owner, Channel, Delivery, Order).AsSpan(1));
}

/// <summary>One queue's copy of a message, or a message that a delayed exchange holds.</summary>
public readonly record struct Entry
{
    /// <summary>The <see cref="Expiry"/> of a TTL of 0.</summary>
    internal const long AtOnce = 1;

    internal const long MaxPosition = (1L << PositionBits) - 1;

    private const int PositionBits = 55;

    /// <summary>The number of the stored <see cref="Machine.Message"/>.</summary>
    public long Message { get; init; }

    /// <summary>The size of its body.</summary>
    public int Size { get; init; }

    /// <summary>The id of the queue, or of the delayed exchange.</summary>
    public long Queue { get; init; }

    /// <summary>Its place in the queue: by priority, and then by arrival.</summary>
    public long Order { get; init; }

    /// <summary>The Unix time at which it was published, in milliseconds.</summary>
    public long Time { get; init; }

    /// <summary>The milliseconds from <see cref="Time"/> until it was first ready in this queue.</summary>
    public long ReadyAfter { get; init; }

    /// <summary>The Unix time of its last delivery, in milliseconds; 0 if that was before feature level 26.</summary>
    public long DeliveredAt { get; init; }

    /// <summary>When it expires, by the queues' time; 0 for never.</summary>
    public long Expiry { get; init; }

    /// <summary>How often it was delivered, including a delivery that is in progress.</summary>
    public long Deliveries { get; init; }

    /// <summary>The number of its last delivery.</summary>
    public long Delivery { get; init; }

    /// <summary>The Unix time at which it was first received with a deadline, in milliseconds; otherwise 0.</summary>
    public long FirstReceived { get; init; }

    /// <summary>The <see cref="Receipt.Owner"/> of its last delivery.</summary>
    public long Owner { get; init; }

    /// <summary>The <see cref="Receipt.Channel"/> of its last delivery.</summary>
    public long Channel { get; init; }

    /// <summary>The door's number of the consumer that holds it; 0 if a client asked for this one message.</summary>
    public long Consumer { get; init; }

    /// <summary>When its delay or the timeout of its delivery ends, by the queues' time; otherwise 0.</summary>
    public long Deadline { get; init; }

    /// <summary>True if it is acknowledged once the door has sent it.</summary>
    public bool IsAutoAck { get; init; }

    /// <summary>True if a redelivery has the header <c>x-delivery-count</c>, which counts earlier ones.</summary>
    public bool CountsDeliveries { get; init; }

    /// <summary>True if it came to this queue as a dead letter.</summary>
    public bool IsDeadLetter { get; init; }

    /// <summary>Its message group, if the queue is a FIFO queue.</summary>
    public string? Group { get; init; }

    /// <summary>Its number in the order of arrival, which is unique in its queue.</summary>
    public long Position => Order & MaxPosition;

    /// <summary>True if a client may have seen it before this delivery.</summary>
    public bool IsRedelivered => Deliveries > 1;

    /// <summary>The receipt of its last delivery.</summary>
    public Receipt Receipt => new(Owner, Channel, Delivery, Order);

    /// <summary>True if the message had other copies, so that it has a count of holders.</summary>
    internal bool IsShared { get; init; }

    /// <summary>True if its deadline has no timer, because <see cref="DefaultTimeouts"/> watches it.</summary>
    internal bool HasDefaultTimeout { get; init; }

    /// <summary>The priority in its order.</summary>
    internal int Rank => (int)(255 - (Order >> PositionBits));

    /// <summary>The retention period of its SQS queue from which its expiry was computed; otherwise 0.</summary>
    internal long Retention { get; init; }

    /// <summary>Why a delayed entry will become a dead letter when its timer fires.</summary>
    internal DeathReason Fate { get; init; }

    /// <summary>True if its row has fields that earlier releases cannot read.</summary>
    internal bool HasLaterFields => ReadyAfter != 0 || DeliveredAt != 0 || HasDefaultTimeout;

    internal static long OrderOf(int priority, long position) => ((255L - priority) << PositionBits) | position;

    internal static Entry? Find(IStoreReader store, ReadOnlySpan<byte> key) =>
        store.TryGet(key, out ReadOnlySpan<byte> value) ? Rows.Decode(value, Read) : null;

    internal static Entry Read(ref ByteReader from)
    {
        int flags = from.U8();
        return new()
        {
            IsShared = (flags & 1) != 0,
            IsAutoAck = (flags & 2) != 0,
            CountsDeliveries = (flags & 4) != 0,
            IsDeadLetter = (flags & 16) != 0,
            Fate = (DeathReason)(flags >> 5),
            Order = OrderOf(from.U8(), from.VarInt()),
            Message = from.VarInt(),
            Size = from.VarInt32(),
            Queue = from.VarInt(),
            Time = from.VarInt(),
            Expiry = from.VarInt(),
            Deliveries = from.VarInt(),
            Delivery = from.VarInt(),
            FirstReceived = from.VarInt(),
            Owner = from.VarInt(),
            Channel = from.VarInt(),
            Consumer = from.VarInt(),
            Deadline = from.VarInt(),
            Retention = from.VarInt(),
            Group = (flags & 8) != 0 ? from.Text() : null,
            ReadyAfter = from.Remaining > 0 ? from.VarInt() : 0,
            DeliveredAt = from.Remaining > 0 ? from.VarInt() : 0,
            HasDefaultTimeout = from.Remaining > 0 && from.Bool(),
        };
    }

    internal void Write(ByteWriter to)
    {
        to.U8((byte)((IsShared ? 1 : 0) | (IsAutoAck ? 2 : 0) | (CountsDeliveries ? 4 : 0) | (Group is null ? 0 : 8)
            | (IsDeadLetter ? 16 : 0) | ((int)Fate << 5)));
        to.U8((byte)(255 - (Order >> PositionBits)));
        to.Numbers(
            Position, Message, Size, Queue, Time, Expiry, Deliveries, Delivery, FirstReceived, Owner, Channel, Consumer,
            Deadline, Retention);
        if (Group is not null) { to.Text(Group); }
        if (HasLaterFields) { to.Numbers(ReadyAfter, DeliveredAt); }
        if (HasDefaultTimeout) { to.Bool(true); }
    }
}
