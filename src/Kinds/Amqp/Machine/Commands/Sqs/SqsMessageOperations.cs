using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A message of a send.</summary>
/// <param name="Id">The id that the door has chosen.</param>
/// <param name="Encoded">What <see cref="Message.Write"/> wrote, for the default exchange and the queue's name.</param>
/// <param name="Size">Its size as SQS counts it.</param>
public sealed record SqsSend(UInt128 Id, ReadOnlyMemory<byte> Encoded, int Size)
{
    /// <summary>Its delay in seconds; null for that of the queue.</summary>
    public int? Delay { get; init; }

    /// <summary>Its deduplication id, or the hash of its body. It is empty if there is neither.</summary>
    public string Deduplication { get; init; } = "";

    /// <summary>True if <see cref="Deduplication"/> is the hash of its body.</summary>
    public bool IsHash { get; init; }
}

/// <summary>What became of a message of a send. A duplicate has the id and the number of its original.</summary>
/// <param name="Outcome">Done; Rejected if the queue is full; Failed if the message is too large.</param>
/// <param name="Id">Its id.</param>
/// <param name="Number">Its sequence number in a FIFO queue; for a message that is too large, the limit.</param>
public readonly record struct SqsSent(Outcome Outcome, UInt128 Id, long Number)
{
    internal long[] ToNumbers() => [(long)Outcome, unchecked((long)(Id >> 64)), unchecked((long)Id), Number];
}

/// <summary>Sends and receives with the rules of an SQS queue.</summary>
public static class SqsMessageOperations
{
    /// <summary>The maximum number of messages in a send or a receive.</summary>
    public const int MaxBatch = 10;

    private const int MaxDelay = 900;
    private const string WrongType = "Reason: The request include parameter that is not valid for this queue type.";

    /// <summary>Sends messages. If one does not fit the type of the queue, none is sent.</summary>
    public static void Send(this BatchWriter batch, string queue, params IEnumerable<SqsSend> messages)
    {
        ByteWriter to = batch.Add(Op.Send);
        to.Text(queue);
        foreach (SqsSend message in messages)
        {
            to.Numbers(unchecked((long)(message.Id >> 64)), unchecked((long)message.Id));
            to.Numbers(message.Size, message.Delay ?? -1);
            to.Text(message.Deduplication);
            to.Bool(message.IsHash);
            to.Bytes(message.Encoded.Span);
        }
    }

    /// <summary>Reads the result of a send.</summary>
    public static List<SqsSent> Sent(OpResult result) =>
    [
        .. result.Numbers.Chunk(4).Select(static one =>
            new SqsSent((Outcome)one[0], unchecked(new((ulong)one[1], (ulong)one[2])), one[3])),
    ];

    /// <summary>Returns the id of a message that came without one, from its time and its number.</summary>
    public static UInt128 DefaultId(long time, long number) => new((ulong)time << 16, (ulong)number);

    /// <summary>Takes messages. <see cref="ReceiptOperations.Received"/> reads the result.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="most">The maximum number of messages.</param>
    /// <param name="seconds">Their visibility timeout; null for that of the queue.</param>
    /// <param name="attempt">With the same text, a FIFO queue returns the same messages again.</param>
    public static void ReceiveMessages(
        this BatchWriter batch, string queue, int most, int? seconds, string attempt = "")
    {
        ByteWriter to = batch.Add(Op.ReceiveMessages);
        to.Text(queue);
        to.Numbers(most, seconds ?? -1);
        to.Text(attempt);
    }

    /// <summary>Returns the messages of an earlier receive with this text, if they are all still in flight.</summary>
    public static List<Entry>? Attempted(IStoreReader view, long queue, string attempt)
    {
        if (attempt.Length == 0 || Memos.Find(view, Memos.OfReceive(queue, attempt)) is not { } numbers)
        {
            return null;
        }

        List<Entry> earlier = ReceiptOperations.Received(OpResult.Done(numbers));
        List<Entry> taken = [.. earlier.Select(one => QueueQueries.Taken(view, one.Receipt)).OfType<Entry>()];
        return taken.Count == earlier.Count ? taken : null;
    }

    internal static OpResult Send(QueueState state, ref ByteReader from)
    {
        string name = from.CleanName();
        if (Guards.FindQueue(state, name, Need.Write, out LiveQueue queue) is { } refusal) { return refusal; }
        var attributes = new SqsAttributes(queue.Definition);
        ByteReader checking = from;
        for (int count = 0; checking.Remaining > 0; count++)
        {
            var send = new Sending(ref checking);
            if (count == MaxBatch || !send.IsFor(name)) { return Refusals.Malformed; }
            if (Check(attributes, send) is { } problem) { return problem; }
        }

        if (!checking.AtEnd) { return Refusals.Malformed; }
        if (state.IsShort) { return new(Outcome.NoSpace); }
        var results = new List<long>();
        while (from.Remaining > 0) { results.AddRange(Send(state, queue, attributes, new(ref from))); }
        return OpResult.Done([.. results]);
    }

    internal static OpResult Receive(QueueState state, ref ByteReader from)
    {
        (string name, int most, int seconds) = (from.CleanName(), from.VarInt32(), from.VarInt32());
        string attempt = from.Name();
        if (!from.AtEnd || most is < 1 or > MaxBatch) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (seconds < 0) { seconds = new SqsAttributes(queue.Definition).Number("VisibilityTimeout"); }
        long timeout = 1000L * seconds;
        byte[] memo = Memos.OfReceive(queue.Id, attempt);
        if (Attempted(state.Store, queue.Id, attempt) is { } taken)
        {
            foreach (Entry one in taken) { state.Dispatcher.Extend(one, Math.Max(1, state.Clock + timeout)); }
            return OpResult.Done(Memos.Find(state.Store, memo));
        }

        OpResult result = ReceiptOperations.Receive(state, queue, most, timeout, isOfSqs: true);
        if (attempt.Length > 0 && queue.Settings.IsFifo && !result.Numbers.IsEmpty)
        {
            Memos.Add(state, memo, result.Numbers.AsSpan());
        }

        return result;
    }

    private static OpResult? Check(SqsAttributes queue, scoped in Sending send)
    {
        if (!queue.IsFifo)
        {
            return send.Deduplication.Length == 0 || send.IsHash ? null : SqsFault.InvalidParameterValue.Because(
                $"Value {send.Deduplication} for parameter MessageDeduplicationId is invalid. {WrongType}");
        }

        return send.Message.Group is null
                ? SqsFault.MissingParameter.Because("The request must contain the parameter MessageGroupId.")
            : send.Delay > 0
                ? SqsFault.InvalidParameterValue.Because(
                    $"Value {send.Delay} for parameter DelaySeconds is invalid. {WrongType}")
            : send.Deduplication.Length == 0 || (send.IsHash && queue["ContentBasedDeduplication"] != "true")
                ? SqsFault.InvalidParameterValue.Because(
                    "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId "
                    + "provided explicitly")
            : null;
    }

    private static long[] Send(QueueState state, LiveQueue queue, SqsAttributes attributes, scoped in Sending send)
    {
        int limit = attributes.Number("MaximumMessageSize");
        if (send.Size > limit) { return [(long)Outcome.Failed, 0, 0, limit]; }
        bool isFifo = attributes.IsFifo;
        byte[] memo = isFifo ? Memos.OfSend(state, queue, send.Message.Group, send.Deduplication) : [];
        if (isFifo && Memos.Find(state.Store, memo) is { } original) { return original; }

        // All messages of a FIFO queue have the queue's delay, so that they stay in order.
        long? delay = send.Delay < 0 || isFifo ? null : 1000L * send.Delay;
        if (state.Publisher.Publish(send.Message, send.Encoded, delay).Outcome != Outcome.Done)
        {
            return [(long)Outcome.Rejected, 0, 0, 0];
        }

        long[] result = [(long)Outcome.Done, send.High, send.Low, isFifo ? state.Publisher.LastNumber : 0];
        if (isFifo) { Memos.Add(state, memo, result); }
        return result;
    }

    // An SqsSend within its command.
    private readonly ref struct Sending
    {
        private readonly bool _isWellFormed;

        public Sending(scoped ref ByteReader from)
        {
            (High, Low, Size, Delay) = (from.VarInt(), from.VarInt(), from.VarInt(), from.VarInt());
            (Deduplication, IsHash) = (from.Name(), from.Bool());
            Encoded = from.Bytes();
            _isWellFormed = Message.TryParse(Encoded, out Message message) && Delay <= MaxDelay;
            Message = message;
        }

        public long High { get; }

        public long Low { get; }

        public long Size { get; }

        public long Delay { get; }

        public string Deduplication { get; }

        public bool IsHash { get; }

        public ReadOnlySpan<byte> Encoded { get; }

        public Message Message { get; }

        public bool IsFor(string queue) =>
            _isWellFormed && Message.Exchange.IsEmpty && Encoding.UTF8.GetString(Message.RoutingKey) == queue;
    }
}
