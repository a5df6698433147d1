using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Node.Logging;

namespace Quorate.Amqp.Door.Connections;

/// <summary>An open connection on its way to another member.</summary>
/// <param name="Shard">The shard that has it.</param>
/// <param name="Id">Its id.</param>
/// <param name="Lease">The id of the lease that it has left.</param>
/// <param name="State">What its <see cref="Session"/> has handed over.</param>
internal sealed record MovingSession(ShardId Shard, long Id, long Lease, ReadOnlyMemory<byte> State)
{
    /// <summary>The id of the last lease that is known to have had it.</summary>
    public long Lease { get; set; } = Lease;
}

/// <summary>Carries the channels, consumers and steps to which the parts of a session refer.</summary>
internal static class SessionHandover
{
    public static MovingSession? Carry(this Handover state, MovingSession? moving) => state.Carry(moving is not null)
        ? new(
            new(state.Carry(moving?.Shard.Value ?? 0)), state.Carry(moving?.Id ?? 0), state.Carry(moving?.Lease ?? 0),
            state.Carry((moving?.State ?? default).Span).ToArray())
        : null;

    public static Channel? Carry(this Handover state, Channel? channel, Session session) => state.CarryShared(
        channel,
        () => new Channel(
            (ushort)state.Carry(channel?.Number ?? 0), state.Carry(channel?.Id ?? 0),
            new(session.Client.Keyspace.Memory, session.Client.Keyspace.Name)),
        one => Fill(state, one, session));

    public static Step Carry(this Handover state, Step step, Session session)
    {
        List<LogField> names = step.Names.IsDefault ? [] : [.. step.Names];
        state.Carry(names, name => new LogField(state.Carry(name.Key), state.Carry(name.Value)));
        return new((Method)state.Carry((int)step.Method), state.Carry(step.Channel, session))
        {
            Traits = (StepTraits)state.Carry((int)step.Traits),
            Operation = state.Carry(step.Operation),
            Number = state.Carry(step.Number),
            State = state.CarryOptional(step.State as string)
                ?? (object?)state.Carry(step.State as Subscriber)
                ?? state.Carry(step.State as ProtocolException),
            Names = [.. names],
        };
    }

    public static OpResult Carry(this Handover state, OpResult result)
    {
        var bytes = new ByteWriter();
        if (!state.IsArriving) { result.Write(bytes); }
        var reader = new ByteReader(state.Carry(bytes.Written));
        return OpResult.Read(ref reader);
    }

    private static ProtocolException? Carry(this Handover state, ProtocolException? error) => state.CarryShared(
        error,
        () => new ProtocolException((ErrorCode)state.Carry((int)(error?.Code ?? 0)), state.Carry(error?.Explanation)),
        one => one.Method = (Method)state.Carry((int)one.Method));

    private static Subscriber? Carry(this Handover state, Subscriber? consumer) => state.CarryShared(
        consumer,
        () => new Subscriber(state.Carry(consumer?.Number ?? 0), state.Carry(consumer?.Tag).ToArray())
        {
            WantsReceipts = state.Carry(consumer?.WantsReceipts == true),
            ReplyQueue = state.Carry(consumer?.ReplyQueue) is { IsEmpty: false } name ? name.ToArray() : null,
        },
        one => one.HasStarted = state.Carry(one.HasStarted));

    // All that was written has been sent. The next door reports that, and looks for deliveries on every channel.
    private static void Fill(Handover state, Channel channel, Session session)
    {
        channel.Unacknowledged.Carry(state);
        state.Carry(channel.ByTag, one => new(state.Carry(one.Key), state.Carry(one.Value)!));
        state.Carry(channel.ByNumber, one => new(state.Carry(one.Key), state.Carry(one.Value)!));
        channel.IsInMachine = state.Carry(channel.IsInMachine);
        channel.IsClosing = state.Carry(channel.IsClosing);
        channel.IsClosedByClient = state.Carry(channel.IsClosedByClient);
        channel.HasFailed = state.Carry(channel.HasFailed);
        channel.LastQueue = state.CarryOptional(channel.LastQueue);
        channel.Prefetch = state.Carry(channel.Prefetch);
        channel.HasGlobalPrefetch = state.Carry(channel.HasGlobalPrefetch);
        channel.LastConsumer = state.Carry(channel.LastConsumer);
        channel.ReplyConsumer = state.Carry(channel.ReplyConsumer);
        channel.NextPublish = state.Carry(channel.NextPublish);
        channel.Content = state.CarryShared(channel.Content, static () => new Content(), one => Fill(state, one));
        channel.Transaction = state.CarryShared(
            channel.Transaction, () => new ChannelTransaction(session.Id), one => one.Carry(state, session));
        channel.CountedBytes = state.Carry(channel.CountedBytes);
        channel.LastTag = state.Carry(channel.LastTag);
        channel.SettlingThrough = state.Carry(channel.SettlingThrough);
        channel.Sent = channel.Written = state.Carry(channel.Written);
        channel.Cancels = state.Carry(channel.Cancels);
        channel.Dismissals = (state.Carry(channel.Dismissals.All), state.Carry(channel.Dismissals.Seen));
    }

    private static void Fill(Handover state, Content content)
    {
        ReadOnlySpan<byte> bytes = state.Carry(content.Bytes.Written);
        if (state.IsArriving) { content.Bytes.Raw(bytes); }
        content.PropertiesStart = state.Carry(content.PropertiesStart);
        content.BodyStart = state.Carry(content.BodyStart);
        content.Missing = state.Carry(content.Missing);
    }
}
