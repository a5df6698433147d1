namespace Quorate.Redis.Machine;

/// <summary>The three kinds of subscriptions. The numbers are stored.</summary>
public enum ChannelKind
{
    /// <summary>SUBSCRIBE: one channel.</summary>
    Exact,

    /// <summary>PSUBSCRIBE: all channels that match.</summary>
    Pattern,

    /// <summary>SSUBSCRIBE: one channel of its own space of names.</summary>
    Sharded,
}

/// <summary>The subscriptions that PUBSUB reports: those of one member, or those of the whole cluster.</summary>
public interface ISubscriptions
{
    /// <summary>How many clients subscribe to exactly this channel or pattern.</summary>
    long CountSubscribers(ChannelKind kind, ReadOnlySpan<byte> name);

    /// <summary>The channels or patterns that have subscribers. Each character is one byte of the name.</summary>
    IReadOnlyCollection<string> Names(ChannelKind kind);
}
