using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on messages that a client takes with a deadline, without a connection.</summary>
public static class ReceiptOperations
{
    private const int NumbersPerMessage = 7;
    private const long TimeToRead = 250; // The milliseconds in which the door opens its view of the bodies.

    /// <summary>Takes ready messages for some milliseconds. <see cref="Received"/> reads the result.</summary>
    /// <remarks>
    /// With <paramref name="repeatsAlone"/>, a message that was delivered before comes alone, so that a crash of its
    /// consumer counts for no other. That needs <see cref="FeatureLevel.UnbatchedRedeliveries"/>.
    /// </remarks>
    public static void Receive(
        this BatchWriter batch, string queue, int most, long milliseconds, bool repeatsAlone = false)
    {
        ByteWriter to = batch.Add(repeatsAlone ? Op.ReceiveBatch : Op.Receive);
        to.Text(queue);
        to.Numbers(most, milliseconds);
    }

    /// <summary>Returns the messages of a receive, with their receipts, numbers, deliveries and times.</summary>
    public static List<Entry> Received(OpResult result) =>
    [
        .. result.Numbers.Chunk(NumbersPerMessage).Select(static numbers => new Entry
        {
            Queue = numbers[0],
            Owner = numbers[0],
            Delivery = numbers[1],
            Order = numbers[2],
            Message = numbers[3],
            Deliveries = numbers[4],
            Time = numbers[5],
            FirstReceived = numbers[6],
        }),
    ];

    /// <summary>
    /// Acknowledges a received message, even after its deadline. The outcome is <see cref="Outcome.Nothing"/> if the
    /// message is gone, and <see cref="Outcome.Rejected"/> if the deadline has passed in a FIFO queue.
    /// </summary>
    public static void DeleteReceived(this BatchWriter batch, string queue, Receipt receipt)
    {
        ByteWriter to = batch.Add(Op.DeleteReceived);
        to.Text(queue);
        receipt.Write(to);
    }

    /// <summary>
    /// Lets a received message return after the milliseconds, or at once for 0. The outcomes are those of
    /// <see cref="DeleteReceived(BatchWriter, string, Receipt)"/>.
    /// </summary>
    public static void ChangeDeadline(this BatchWriter batch, string queue, Receipt receipt, long milliseconds)
    {
        ByteWriter to = batch.Add(Op.ChangeDeadline);
        to.Text(queue);
        receipt.Write(to);
        to.VarInt(milliseconds);
    }

    internal static OpResult Receive(QueueState state, ref ByteReader from, bool repeatsAlone)
    {
        (string name, int most, long milliseconds) = (from.CleanName(), from.VarInt32(), from.VarInt());
        if (!from.AtEnd || most is < 1 or > 1000 || !IsDuration(milliseconds)) { return Refusals.Malformed; }
        return Guards.FindQueue(state, name, Need.Read, out LiveQueue queue)
            ?? Receive(state, queue, most, milliseconds, repeatsAlone);
    }

    internal static OpResult Receive(
        QueueState state, LiveQueue queue, int most, long milliseconds, bool repeatsAlone = false, bool isOfSqs = false)
    {
        if (QueueTypeRules.CheckGet(state, queue) is { } locked) { return locked; }
        state.Topology.Use(queue);
        bool isCutShort = false;
        bool hasAmazonOrder = isOfSqs && queue.Settings.IsFifo && state.Has(FeatureLevel.AmazonQueueRules);
        var taken = new List<Entry>();
        long deadline = state.Clock + Math.Max(milliseconds, TimeToRead);
        for (long bytes = 0; taken.Count < most && bytes < QueueLimits.UnsentBytes; bytes += taken[^1].Size)
        {
            bool mustBeNew = repeatsAlone && taken.Count > 0;
            if (mustBeNew && taken[0].Deliveries > 1) { break; }
            Entry? next = taken is [.., { Group: not null } last]
                ? state.Groups.TakeNext(queue, last, mustBeNew, listsPositions: hasAmazonOrder)
                : null;
            if (hasAmazonOrder) { next ??= state.Groups.TakeOlderGroup(queue); }
            if ((next ?? state.Dispatcher.ExtractFirst(queue, out isCutShort, mustBeNew)) is not { } entry) { break; }
            if (entry.FirstReceived == 0) { entry = entry with { FirstReceived = state.Now }; }
            taken.Add(state.Dispatcher.Take(queue, entry, queue.Id, 0, deadline));
        }

        if (isCutShort && taken.Count == 0) { return new(Outcome.Later); }
        var numbers = new List<long>();
        foreach (Entry one in taken)
        {
            numbers.AddRange(
                one.Queue, one.Delivery, one.Order, one.Message, one.Deliveries, one.Time, one.FirstReceived);

            // A message that would become a dead letter waits for the timer, so that the door can still read it.
            if (milliseconds == 0 && !DeadLetters.IsOverLimit(queue, one))
            {
                state.Dispatcher.Return(one, wasSent: true);
            }
        }

        return OpResult.Done([.. numbers]);
    }

    internal static OpResult DeleteReceived(QueueState state, ref ByteReader from)
    {
        (string name, var receipt) = (from.CleanName(), Receipt.Read(ref from));
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (Find(state, queue, receipt, out Entry entry) is { } outcome) { return new(outcome); }
        if (entry.Deadline != 0) { state.Dispatcher.Acknowledge(entry); }
        else { state.Backlog.Acknowledge(entry); }
        return default;
    }

    internal static OpResult ChangeDeadline(QueueState state, ref ByteReader from)
    {
        (string name, var receipt, long milliseconds) = (from.CleanName(), Receipt.Read(ref from), from.VarInt());
        if (!from.AtEnd || !IsDuration(milliseconds)) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (Find(state, queue, receipt, out Entry entry) is { } outcome) { return new(outcome); }
        long deadline = state.Clock + milliseconds;
        if (entry.Deadline != 0 && milliseconds == 0) { state.Dispatcher.Return(entry, wasSent: true); }
        else if (entry.Deadline != 0) { state.Dispatcher.Extend(entry, deadline); }
        else if (!state.Has(FeatureLevel.AmazonQueueRules)) { return new(Outcome.Nothing); }
        else if (milliseconds > 0 && entry.Deliveries > 0 && entry.Owner == queue.Id)
        {
            state.Dispatcher.Resume(queue, entry, deadline);
        }

        return default;
    }

    private static bool IsDuration(long milliseconds) => milliseconds is >= 0 and <= QueueLimits.Duration;

    // Finds a receipt's message, which has a deadline if it is in flight. Otherwise, it returns the outcome.
    private static Outcome? Find(QueueState state, LiveQueue queue, Receipt receipt, out Entry entry)
    {
        bool hasRules = state.Has(FeatureLevel.AmazonQueueRules);
        Entry? found = receipt.Owner != queue.Id ? null
            : QueueQueries.Taken(state.Store, receipt)
            ?? (hasRules ? LateReceipts.FindAnywhere(state, receipt) : state.Backlog.FindReturned(receipt));
        entry = found ?? default;
        bool hasExpired = entry.Deadline == 0 || entry.Delivery != receipt.Delivery;
        return found is null ? Outcome.Nothing
            : hasRules && hasExpired && queue.Settings.IsFifo ? Outcome.Rejected
            : null;
    }
}
