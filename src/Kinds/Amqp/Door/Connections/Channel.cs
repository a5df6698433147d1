using Quorate.Amqp.Door.Wire;

namespace Quorate.Amqp.Door.Connections;

/// <summary>A consumer, as the door knows it.</summary>
/// <param name="number">The door's number for it, or 0 if the client names a consumer that does not exist.</param>
/// <param name="tag">The tag by which the client knows it.</param>
internal sealed class Subscriber(long number, byte[] tag)
{
    /// <summary>The door's number for it.</summary>
    public long Number => number;

    /// <summary>The tag by which the client knows it.</summary>
    public byte[] Tag => tag;

    /// <summary>True if each of its messages gets a header with the receipt.</summary>
    public bool WantsReceipts { get; init; }

    /// <summary>The hidden queue of a consumer of direct reply-to, or null.</summary>
    public byte[]? ReplyQueue { get; init; }

    /// <summary>True once the client has its <c>consume-ok</c>.</summary>
    public bool HasStarted { get; set; }
}

/// <summary>The door's state of one channel.</summary>
/// <param name="number">The client's number for it.</param>
/// <param name="id">The door's number for it, which the connection never uses again.</param>
/// <param name="unacknowledged">Its unacknowledged messages.</param>
internal sealed class Channel(ushort number, long id, Unacknowledged unacknowledged)
{
    /// <summary>The client's number for it.</summary>
    public ushort Number => number;

    /// <summary>The door's number for it.</summary>
    public long Id => id;

    /// <summary>Its unacknowledged messages.</summary>
    public Unacknowledged Unacknowledged => unacknowledged;

    /// <summary>Its consumers by their tags, without those that the client has cancelled.</summary>
    public Dictionary<string, Subscriber> ByTag { get; } = new(StringComparer.Ordinal);

    /// <summary>Its consumers by their numbers, until the machine has ended them.</summary>
    public Dictionary<long, Subscriber> ByNumber { get; } = [];

    /// <summary>True if the machine may have a row for it.</summary>
    public bool IsInMachine { get; set; }

    /// <summary>True once either side has begun to close it. It then takes no request and gets no delivery.</summary>
    public bool IsClosing { get; set; }

    /// <summary>True once the client has sent its close.</summary>
    public bool IsClosedByClient { get; set; }

    /// <summary>True once the server has sent its close. Its remaining steps are dropped.</summary>
    public bool HasFailed { get; set; }

    /// <summary>The queue that an empty name stands for, or null.</summary>
    public string? LastQueue { get; set; }

    /// <summary>The prefetch limit of new consumers.</summary>
    public int Prefetch { get; set; }

    /// <summary>True if the client has set a prefetch limit that the channel's consumers share.</summary>
    public bool HasGlobalPrefetch { get; set; }

    /// <summary>The number of its last consumer.</summary>
    public long LastConsumer { get; set; }

    /// <summary>Its consumer of direct reply-to, or null.</summary>
    public Subscriber? ReplyConsumer { get; set; }

    /// <summary>The number of its next publish, or 0 without confirms.</summary>
    public long NextPublish { get; set; }

    /// <summary>The message whose frames are arriving, or null.</summary>
    public Content? Content { get; set; }

    /// <summary>Its open transaction, or null if it is not transactional.</summary>
    public ChannelTransaction? Transaction { get; set; }

    /// <summary>The bytes of <see cref="Content"/> and <see cref="Transaction"/> that the connection counts.</summary>
    public int CountedBytes { get; set; }

    /// <summary>The last delivery tag.</summary>
    public ulong LastTag { get; set; }

    /// <summary>The last tag of a settlement that is too large for one batch, or 0.</summary>
    public ulong SettlingThrough { get; set; }

    /// <summary>The number of the last delivery to a consumer that was written to the output.</summary>
    public long Written { get; set; }

    /// <summary>The number of the last such delivery that the socket has taken.</summary>
    public long Sent { get; set; }

    /// <summary>How much of the machine's window the deliveries since the last report can fill, in bytes.</summary>
    public long UnreportedBytes { get; set; }

    /// <summary>True if one of those deliveries is acknowledged by the report.</summary>
    public bool OwesAcknowledgement { get; set; }

    /// <summary>The cancels that the machine has not applied yet. They pause the channel's deliveries.</summary>
    public int Cancels { get; set; }

    /// <summary>How many consumers the machine has ended by itself, and how many of those the door has seen.</summary>
    public (long All, long Seen) Dismissals { get; set; }

    /// <summary>True while it waits for its turn to deliver.</summary>
    public bool IsDue { get; set; }

    /// <summary>True if its deliveries wait for acknowledgements, because their tags have no memory.</summary>
    public bool LacksMemory { get; set; }

    /// <summary>Returns the name of a queue, where the empty one stands for the last that was declared.</summary>
    public string QueueOf(string name) => name.Length > 0 ? name
        : LastQueue ?? throw new ProtocolException(ErrorCode.NotFound, "no previously declared queue");
}
