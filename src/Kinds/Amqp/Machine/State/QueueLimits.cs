namespace Quorate.Amqp.Machine;

/// <summary>The limits of a queue keyspace. Replicas must agree, so changing one needs a feature level.</summary>
public static class QueueLimits
{
    /// <summary>The largest body of a message.</summary>
    public const int BodyBytes = 16 * 1024 * 1024;

    /// <summary>The largest properties of a published message, which must fit into one frame.</summary>
    public const int PropertyBytes = 128 * 1024;

    /// <summary>The longest name or routing key, in bytes.</summary>
    public const int NameBytes = 255;

    /// <summary>How many queues a message can reach.</summary>
    public const int Copies = 10_000;

    /// <summary>How many routing keys the headers <c>CC</c> and <c>BCC</c> can add.</summary>
    public const int RoutingKeys = 1000;

    /// <summary>How many copies a transaction can make, and below feature level 26 any other command.</summary>
    public const int CopiesPerCommand = 100_000;

    /// <summary>The longest TTL, delay or timeout, in milliseconds: ten years.</summary>
    public const long Duration = 315_360_000_000;

    /// <summary>The memory for virtual hosts, exchanges, queues, bindings and consumers, by a fixed estimate.</summary>
    public const long TopologyBytes = 128 * 1024 * 1024;

    /// <summary>By how much consumers may exceed that, so that leaked queues do not keep workers out.</summary>
    public const long ConsumerReserve = 32 * 1024 * 1024;

    /// <summary>The same for exclusive queues and their bindings. Auto-delete queues can leak, and get half.</summary>
    public const long TemporaryReserve = 16 * 1024 * 1024;

    /// <summary>The default prefetch in a quorum queue, where a crash uses up a delivery of each message.</summary>
    public const int QuorumPrefetch = 2000;

    /// <summary>How many messages a channel can have that its door has not reported as sent.</summary>
    public const int UnsentMessages = 1000;

    /// <summary>How many bytes of such messages stop further deliveries to a channel.</summary>
    public const int UnsentBytes = 4 * 1024 * 1024;

    /// <summary>Multiplies both for the consumers of a short queue, which would lose most of a burst.</summary>
    public const int BurstFactor = 16;

    /// <summary>The minimum length of a lease, in milliseconds of the shard's clock.</summary>
    public const int LeaseMilliseconds = 10_000;
}
