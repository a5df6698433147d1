using System.Collections.Immutable;
using Quorate.Amqp.Door.Wire;
using Quorate.Node.Logging;

namespace Quorate.Amqp.Door.Connections;

/// <summary>How the door treats a <see cref="Step"/>.</summary>
[Flags]
internal enum StepTraits
{
    None = 0,

    /// <summary>The client wants no answer.</summary>
    NoWait = 1,

    /// <summary>It only prepares or follows up a request, so it has neither an answer nor a metric.</summary>
    Internal = 2,

    /// <summary>It carries a message, so it waits during a shortage.</summary>
    Publishes = 4,

    /// <summary>It settles messages or reports them as sent, so it may pass the waiting steps of its channel.</summary>
    Passes = 8,

    /// <summary>The message returns to the client if no queue gets it.</summary>
    Mandatory = 16,

    /// <summary>The message of this <c>basic.get</c> needs no acknowledgement.</summary>
    AutoAck = 32,

    /// <summary>This declare only asks whether something exists.</summary>
    Passive = 64,
}

/// <summary>What the door needs to answer one request. Requests are answered in the order of their steps.</summary>
/// <param name="Method">The request.</param>
/// <param name="Channel">Its channel, or null for the connection.</param>
/// <param name="Traits">How the door treats it.</param>
internal readonly record struct Step(Method Method, Channel? Channel, StepTraits Traits = StepTraits.None)
{
    /// <summary>The index of its operation in the batch, or -1 if the door answers it alone.</summary>
    public int Operation { get; init; }

    /// <summary>
    /// For a publish, its number for the confirm, or 0. For a settlement, the number of messages. For a request that
    /// waits for another member's lease, that lease's deadline.
    /// </summary>
    public long Number { get; init; }

    /// <summary>The name of a declared queue, a <see cref="Subscriber"/>, or the error that closes a channel.</summary>
    public object? State { get; init; }

    /// <summary>The queues and exchanges that it names, for the audit log. It may be the default value.</summary>
    public ImmutableArray<LogField> Names { get; init; }

    /// <summary>True if its channel has failed, which leaves only the channel's close to be done.</summary>
    public bool IsDropped => Channel is { HasFailed: true } && Method != Method.ChannelClose;

    /// <summary>True if it has any of these traits.</summary>
    public bool Has(StepTraits traits) => (Traits & traits) != 0;

    /// <summary>Returns the step of a request that has the bit <c>nowait</c>.</summary>
    public static Step Of(Method method, Channel channel, bool noWait) =>
        new(method, channel, noWait ? StepTraits.NoWait : StepTraits.None);
}
