using System.Globalization;
using System.Security.Cryptography;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Takes one message from a topic to its queues. It plans first, so that all get it or none.</summary>
/// <param name="state">The machine's state.</param>
/// <param name="exchange">The topic.</param>
/// <param name="message">A message that has passed <see cref="Check"/>.</param>
internal sealed class FanOut(QueueState state, Exchange exchange, TopicMessage message)
{
    private readonly SnsTopic _topic = new(exchange.Definition);
    private readonly List<(LiveQueue Queue, bool IsRaw)> _copies = [];
    private readonly List<(string Queue, long Subscription)> _notified = [];
    private bool _isDuplicate;
    private int? _envelopeBytes;

    /// <summary>What the planned messages of a transaction will add to queues, by their ids.</summary>
    public Dictionary<long, (long Bytes, long Messages)> Added { get; init; } = [];

    /// <summary>The memos that those messages will write.</summary>
    public HashSet<string> Unwritten { get; init; } = [];

    /// <summary>The number of planned copies.</summary>
    public int Copies => _copies.Count;

    private byte[] TopicMemo => Memos.OfSend(
        exchange.Id, _topic["FifoThroughputScope"] == "MessageGroup" ? message.Group : "", message.Deduplication);

    /// <summary>Finishes the work that decides about duplicates and full queues. False means to try later.</summary>
    public static bool TryCatchUp(QueueState state, string topic) => TopicOperations.Find(state, topic) is not { } found
        || (state.CatchUp.TryFinish(found.Id) && Subscribers(found)
            .SelectMany(static one =>
                (string[])[one.Definition.Destination, one.Subscription[SnsSubscription.DeadLetterQueue]])
            .All(name => QueueOf(found, name) is not { Settings.PublishDependsOnBacklog: true } queue
                || state.CatchUp.TryFinish(queue.Id)));

    /// <summary>Checks the messages of one request against the attributes of their topic.</summary>
    public static OpResult? Check(SnsTopic topic, bool isBatch, params IReadOnlyList<TopicMessage> messages)
    {
        string limit = topic["MaximumMessageSize"];
        if (!int.TryParse(limit, CultureInfo.InvariantCulture, out int max)
            || messages.Sum(static one => (long)one.Size) > max)
        {
            return (isBatch ? SqsFault.BatchRequestTooLong : SqsFault.InvalidParameter).Because(
                $"{(isBatch ? "Batch" : "Message")} too long. The topic's MaximumMessageSize is {limit} bytes.");
        }

        string? problem = messages.Select(one => (topic.IsFifo, one.Group, one.Deduplication) switch
        {
            (false, _, not "") => "The MessageDeduplicationId parameter is valid only for FIFO topics.",
            (true, "", _) => "The MessageGroupId parameter is required for FIFO topics.",
            (true, _, "") when topic["ContentBasedDeduplication"] != "true" => "The topic should either have "
                + "ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly.",
            _ => null,
        }).FirstOrDefault(static one => one is not null);
        return problem is null ? null : SqsFault.InvalidParameter.Because(problem);
    }

    /// <summary>Finds the queues, and changes no state. Returns why the message cannot be published, or null.</summary>
    public OpResult? Plan(FilterBudget budget)
    {
        if (_topic.IsFifo && message.Deduplication.Length == 0)
        {
            message = message with { Deduplication = Convert.ToHexStringLower(SHA256.HashData(message.Body.Span)) };
        }

        _isDuplicate = _topic.IsFifo && IsKnown(TopicMemo);
        if (_isDuplicate) { return null; }
        if (_topic.IsFifo) { Unwritten.Add(Convert.ToBase64String(TopicMemo)); }
        List<Binding> matching = Filter(Subscribers(exchange), budget);
        if (budget.IsSpent)
        {
            return SqsFault.InvalidParameter.Because(
                "The filter policies would have to compare too many values. Send fewer messages or shorter arrays.");
        }

        return matching.Select(PlanCopy).FirstOrDefault(static refusal => refusal is not null);
    }

    /// <summary>Publishes the planned message. Returns its time and its number, or those of its original.</summary>
    public long[] Deliver()
    {
        if (_isDuplicate) { return Memos.Find(state.Store, TopicMemo)!; }
        long number = state.NextId();
        string id = TopicMessage.IdOf(state.Now, number);
        foreach (IGrouping<bool, LiveQueue> queues in _copies.GroupBy(static one => one.IsRaw, static one => one.Queue))
        {
            ByteWriter? envelope = queues.Key ? null : Envelope.Of(_topic, message, state.Now, number);
            string origin = queues.Key || !state.Has(FeatureLevel.AmazonQueueRules)
                ? ""
                : TopicOrigin.Write(message.Arn.Length > 0 ? message.Arn : _topic[SnsTopic.Arn], _notified);
            byte[] encoded = message.Encode(_topic.Name, id, origin, envelope);
            state.Publisher.Router.Targets.Clear();
            state.Publisher.Router.Targets.AddRange(queues);
            state.Publisher.PublishRouted(Message.Read(encoded), encoded, delay: null);
            foreach (LiveQueue queue in queues.Where(static one => one.Settings.IsFifo))
            {
                UInt128 own = TopicMessage.IdIn(queue.Definition.Name, id);
                Memos.Add(state, MemoOf(queue), new SqsSent(Outcome.Done, own, state.Publisher.LastNumber).ToNumbers());
            }
        }

        if (_topic.IsFifo) { Memos.Add(state, TopicMemo, [state.Now, number]); }
        return [state.Now, number];
    }

    private static List<Binding> Subscribers(Exchange topic) =>
        [.. topic.Bindings.Values.OrderBy(static one => one.Definition.Id)];

    private static LiveQueue? QueueOf(Exchange topic, string name) =>
        topic.Host.Queues.GetValueOrDefault(name) is { Definition.Owner: 0 } queue ? queue : null;

    private List<Binding> Filter(List<Binding> all, FilterBudget budget)
    {
        FilterPolicy[] filters = [.. all.Select(static one => one.Subscription.Filter).OfType<FilterPolicy>()];
        if (filters.Length == 0) { return all; }
        (FilterInput attributes, FilterInput body) = (InputOf(isBody: false), InputOf(isBody: true));
        body.AddBody(message.Body.Span);
        foreach ((string name, string type, byte[] value) in message.Fields.SkipLast(message.AddedFields))
        {
            attributes.AddAttribute(name, type, value);
        }

        return all.FindAll(one =>
            one.Subscription.Filter is not { } filter || filter.Matches(filter.IsOfBody ? body : attributes));

        FilterInput InputOf(bool isBody) =>
            new(filters.Where(one => one.IsOfBody == isBody).SelectMany(static one => one.Paths), budget);
    }

    // The dead-letter queue stands in for a queue that is missing, is paused or refuses the message.
    private OpResult? PlanCopy(Binding binding)
    {
        SnsSubscription subscription = binding.Subscription;
        OpResult? refusal = null;
        return IsSettled(binding.Definition.Destination, binding.Route)
            || IsSettled(subscription[SnsSubscription.DeadLetterQueue], subscription.DeadLetterRoute)
            ? null
            : refusal;

        bool IsSettled(string name, Route? route)
        {
            if (QueueOf(exchange, name) is not { } queue) { return false; }
            refusal = !state.IsPaused(route) ? Offer(queue, subscription) : SqsFault.InvalidState.Because(
                $"The subscription {subscription.ArnIn(_topic)} is paused, because its author has lost a right. "
                + "Unsubscribe it, or restore the right, which 'quorate queue list' shows to an administrator.");
            return refusal is null;
        }
    }

    private OpResult? Offer(LiveQueue queue, SnsSubscription subscription)
    {
        (bool isFifo, bool isRaw) = (queue.Settings.IsFifo, subscription.IsRaw);
        if ((isFifo && IsKnown(MemoOf(queue))) || _copies.Contains((queue, isRaw))) { return null; }
        int body = isRaw ? message.Body.Length : _envelopeBytes ??= Envelope.Of(_topic, message, state.Now, 0).Length;
        string? problem = isFifo && !_topic.IsFifo ? "A FIFO queue needs a FIFO topic."
            : isRaw ? queue.ContentProblem(message.Size, message.RawObjection)
            : queue.ContentProblem(body, objection: "");
        if (problem is not null) { return SqsFault.InvalidParameter.Because($"{Name()} refuses a message. {problem}"); }
        (long bytes, long messages) = Added.GetValueOrDefault(queue.Id);
        if (queue.Rejects(bytes + body, messages + 1)) { return SqsFault.OverLimit.Because($"{Name()} is full."); }
        Added[queue.Id] = (bytes + body, messages + 1);
        if (isFifo) { Unwritten.Add(Convert.ToBase64String(MemoOf(queue))); }
        _copies.Add((queue, isRaw));
        if (!isRaw) { _notified.Add((queue.Definition.Name, subscription.Definition.Id)); }
        return null;

        string Name() => state.Rights.MaySee(queue.Host.Name, queue.Definition.Name)
            ? $"The queue '{queue.Definition.Name}'"
            : $"A queue of the subscription {subscription.ArnIn(_topic)}";
    }

    private byte[] MemoOf(LiveQueue queue) => Memos.OfSend(state, queue, message.Group, message.Deduplication);

    private bool IsKnown(byte[] memo) =>
        Memos.Find(state.Store, memo) is not null || Unwritten.Contains(Convert.ToBase64String(memo));
}
