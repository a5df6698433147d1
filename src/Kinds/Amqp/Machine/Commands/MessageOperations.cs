using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What a consumer does with a message. The numbers are stored in the log.</summary>
public enum Settlement : byte
{
    /// <summary>The message is deleted.</summary>
    Acknowledge = 0,

    /// <summary>The message returns to its queue.</summary>
    Requeue = 1,

    /// <summary>The message becomes a dead letter.</summary>
    Reject = 2,
}

/// <summary>The operations that publish messages and settle them.</summary>
public static class MessageOperations
{
    /// <summary>Publishes a message. <see cref="BatchWriter.Append"/> continues its body.</summary>
    public static void Publish(this BatchWriter batch, scoped in Message message) =>
        message.Write(batch.Add(Op.Publish));

    /// <summary>
    /// Fails if publishing the message would fail or be rejected, and changes nothing. A channel's transaction checks
    /// all its messages first, without their bodies, so that it takes effect as a whole or not at all.
    /// </summary>
    public static void CheckPublish(this BatchWriter batch, scoped in Message message)
    {
        ByteWriter to = batch.Add(Op.CheckPublish);
        to.VarInt(message.Body.Length);
        (message with { Body = default }).Write(to);
    }

    /// <summary>
    /// Takes the first ready message for the channel, with the consumer number 0. Returns its delivery number and the
    /// number of ready messages, or <see cref="Outcome.Nothing"/>. The door settles the message, also with auto-ack.
    /// </summary>
    public static void Get(this BatchWriter batch, string queue) => batch.Add(Op.Get).Text(queue);

    /// <summary>Settles messages of the channel by their delivery numbers. Unknown numbers are ignored.</summary>
    public static void Settle(this BatchWriter batch, Settlement how, params ReadOnlySpan<long> deliveries)
    {
        ByteWriter to = batch.Add(Op.Settle);
        to.U8((byte)how);
        to.Numbers(deliveries);
    }

    /// <summary>
    /// Reports that the door has sent the channel's deliveries up to a number. This acknowledges those with auto-ack,
    /// and makes room for more. Settling a message makes that room too, so this is cheapest after the settlements.
    /// </summary>
    public static void Sent(this BatchWriter batch, long through) => batch.Add(Op.Sent).VarInt(through);

    /// <summary>
    /// Moves some ready messages back to the queues in which they died. Returns how many moved, how many had to stay,
    /// and the values of <paramref name="after"/> and <paramref name="before"/> with which to continue. The first of
    /// these is 0 at the end. A message stays if its queue is unknown, full or forbidden.
    /// </summary>
    /// <param name="batch">The batch.</param>
    /// <param name="queue">The queue that has the dead letters.</param>
    /// <param name="target">The queue that gets all of them; empty for each one's own.</param>
    /// <param name="most">The limit of messages to move in this step.</param>
    /// <param name="after">Where the last step ended; 0 at first.</param>
    /// <param name="before">Excludes the messages that arrived after the first step; 0 at first.</param>
    public static void Redrive(
        this BatchWriter batch, string queue, string target = "", int most = 1000, long after = 0, long before = 0)
    {
        ByteWriter to = batch.Add(Op.Redrive);
        to.Text(queue);
        to.Text(target);
        to.Numbers(most, after, before);
    }

    internal static OpResult Publish(QueueState state, ref ByteReader from)
    {
        ReadOnlySpan<byte> encoded = from.Raw(from.Remaining);
        return !Message.TryParse(encoded, out Message message) ? Refusals.Malformed
            : state.IsShort ? new(Outcome.NoSpace)
            : state.Publisher.Publish(message, encoded);
    }

    internal static OpResult CheckPublish(QueueState state, ref ByteReader from)
    {
        int size = from.VarInt32();
        if (!Message.TryParse(from.Raw(from.Remaining), out Message message)) { return Refusals.Malformed; }
        if (state.IsShort) { return new(Outcome.NoSpace); }
        OpResult result = state.Publisher.Check(message);
        if (result.Outcome != Outcome.Done) { return result; }
        if (state.Publisher.FindFull(state.Publisher.Checked, size) is { } full)
        {
            return new(
                ReplyCode.PreconditionFailed,
                $"the transaction was rolled back, because {Refusals.Queue(state, full.Definition.Name)} is full");
        }

        state.Publisher.Copies += state.Publisher.Router.Targets.Count;
        return state.Publisher.Copies <= 2 * QueueLimits.CopiesPerCommand ? default : new(
            ReplyCode.PreconditionFailed, $"a transaction can make at most {QueueLimits.CopiesPerCommand} copies");
    }

    internal static OpResult Get(QueueState state, ref ByteReader from)
    {
        string name = from.CleanName();
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (QueueTypeRules.CheckGet(state, queue) is { } locked) { return locked; }
        state.Topology.Use(queue);
        if (state.Dispatcher.ExtractFirst(queue, out bool isCutShort) is not { } entry)
        {
            return new(isCutShort ? Outcome.Later : Outcome.Nothing);
        }

        ChannelState channel = state.Sessions.CurrentChannel();
        long deadline = queue.Settings.ConsumerTimeout > 0 ? state.Clock + queue.Settings.ConsumerTimeout : 0;
        Entry taken = state.Dispatcher.Take(queue, entry, channel.Connection, channel.Number, deadline);
        return OpResult.Done(taken.Delivery, queue.Counts.Ready);
    }

    internal static OpResult Settle(QueueState state, ref ByteReader from)
    {
        var how = (Settlement)from.U8();
        ByteReader checking = from;
        while (checking.Remaining > 0) { checking.VarInt(); }
        if (!checking.AtEnd || how > Settlement.Reject) { return Refusals.Malformed; }
        while (from.Remaining > 0)
        {
            var receipt = new Receipt(state.Connection!.Id, state.Channel, from.VarInt(), 0);
            if (QueueQueries.Taken(state.Store, receipt) is not { } taken) { continue; }
            if (how == Settlement.Acknowledge) { state.Dispatcher.Acknowledge(taken); }
            else if (how == Settlement.Reject) { state.Dispatcher.Reject(taken); }
            else { state.Dispatcher.Return(taken, wasSent: true); }
        }

        return default;
    }

    internal static OpResult Sent(QueueState state, ref ByteReader from)
    {
        long through = from.VarInt();
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (state.Connection!.Channels.TryGetValue(state.Channel, out ChannelState? channel))
        {
            state.Dispatcher.NoteSent(channel, through);
        }

        return default;
    }

    internal static OpResult Redrive(QueueState state, ref ByteReader from)
    {
        (string name, string targetName) = (from.CleanName(), from.CleanName());
        (int most, long after, long before) = (from.VarInt32(), from.VarInt(), from.VarInt());
        if (!from.AtEnd || most <= 0 || after is < 0 or long.MaxValue) { return Refusals.Malformed; }
        LiveQueue? target = null;
        OpResult? refusal = Guards.FindQueue(state, name, Need.Read, out LiveQueue queue)
            ?? (targetName.Length == 0 ? null : Guards.FindQueue(state, targetName, Need.Write, out target))
            ?? Guards.CheckMove(state);
        if (refusal is not null) { return refusal.Value; }
        if (before == 0) { before = state.NextId(); }
        (int moved, int stayed) = (0, 0);
        do
        {
            if (QueueQueries.Ready(state.Store, queue.Counts, after).Take(1).ToList() is not [Entry entry])
            {
                return OpResult.Done(moved, stayed, 0, before);
            }

            // Later arrivals follow all earlier messages of their priority.
            after = entry.Position < before ? entry.Order : entry.Order | Entry.OrderOf(255, (1L << 54) - 1);
            if (entry.Position >= before) { continue; }
            Arrival arrival = state.DeadLetters.SendBack(queue, entry, target);
            if (arrival == Arrival.Later) { return OpResult.Done(moved, stayed, entry.Order - 1, before); }
            if (arrival == Arrival.Done) { moved++; }
            else { stayed++; }
        }
        while (moved < most && state.Budget > 0);

        return OpResult.Done(moved, stayed, after, before);
    }
}
