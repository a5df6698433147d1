using System.Text;

namespace Quorate.Amqp.Machine;

/// <summary>
/// Applies the rules of SQS's SendMessage to a transaction's message, in every queue that the router has found for it.
/// </summary>
internal static class SendRules
{
    private const string Advice = "To drop such a message, set \"mandatory\" to false.";

    /// <summary>Returns why the routed message cannot be published, or null.</summary>
    public static string? ProblemOf(QueueState state, scoped in Message message, bool isMandatory, SendTerms terms)
    {
        Router router = state.Publisher.Router;
        bool isHeld = router.Targets.Exists(static target => target is Exchange);
        if (isHeld) { state.Publisher.RouteAfterDelay(message); }
        LiveQueue[] queues = [.. router.Targets.Cast<LiveQueue>()];
        if (isHeld) { state.Publisher.Check(message); }
        if (queues.Length == 0) { return isMandatory ? $"{Unroutable(message)} {Advice}" : null; }
        if (isHeld && terms.Delay is not null)
        {
            return "A message for a delayed exchange cannot have \"delaySeconds\". Use only the header x-delay.";
        }

        foreach (LiveQueue queue in queues)
        {
            var attributes = new SqsAttributes(queue.Definition);
            string? problem = queue.ContentProblem(terms.Size, terms.Objection)
                ?? (queue.Settings.IsFifo ? FifoProblem(attributes, message.Group, isHeld, terms) : null);
            if (problem is not null) { return $"The queue '{queue.Definition.Name}' refuses a message. {problem}"; }
        }

        return terms is { Deduplication.Length: > 0, IsHash: false }
            && !Array.Exists(queues, static queue => queue.Settings.IsFifo)
            ? "A message has a \"deduplicationId\", but it reaches no FIFO queue, and no other queue deduplicates."
            : null;
    }

    /// <summary>Explains a mandatory message that reaches no queue. Outcomes store this text.</summary>
    public static string Unroutable(scoped in Message message)
    {
        string key = Encoding.UTF8.GetString(message.RoutingKey);
        return message.Exchange.IsEmpty
            ? $"A message is mandatory, but the queue '{key}' does not exist."
            : $"A message is mandatory, but the exchange '{Encoding.UTF8.GetString(message.Exchange)}' routes the key "
                + $"'{key}' to no queue.";
    }

    /// <summary>Removes from the router the FIFO queues in which the message is a duplicate.</summary>
    /// <param name="state">The machine's state.</param>
    /// <param name="group">The message's group.</param>
    /// <param name="terms">Its terms.</param>
    /// <param name="unwritten">The memos of earlier messages that are not published yet. It gets this one's.</param>
    public static void SkipDuplicates(QueueState state, string? group, SendTerms terms, HashSet<string> unwritten) =>
        state.Publisher.Router.Targets.RemoveAll(target => MemoOf(state, target, group, terms) is { } memo
            && (Memos.Find(state.Store, memo) is not null || !unwritten.Add(Convert.ToBase64String(memo))));

    /// <summary>Publishes a message that has no problem. The router then has the targets that got it.</summary>
    public static void Publish(QueueState state, ReadOnlySpan<byte> encoded, SendTerms terms)
    {
        var message = Message.Read(encoded);
        state.Publisher.Check(message);
        SkipDuplicates(state, message.Group, terms, unwritten: []);
        string? group = message.Group;
        byte[][] memos =
            [.. state.Publisher.Router.Targets.Select(target => MemoOf(state, target, group, terms)).OfType<byte[]>()];

        // All messages of a FIFO queue have the queue's delay, so that they stay in order.
        state.Publisher.PublishRouted(message, encoded, memos.Length > 0 ? null : 1000L * terms.Delay);
        long number = state.Publisher.LastNumber;
        var sent = new SqsSent(Outcome.Done, SqsMessageOperations.DefaultId(state.Now, number), number);
        foreach (byte[] memo in memos) { Memos.Add(state, memo, sent.ToNumbers()); }
    }

    private static byte[]? MemoOf(QueueState state, Destination target, string? group, SendTerms terms) =>
        target is LiveQueue { Settings.IsFifo: true } queue
            ? Memos.OfSend(state, queue, group, terms.Deduplication)
            : null;

    private static string? FifoProblem(SqsAttributes queue, string? group, bool isHeld, SendTerms terms) =>
        group is null ? "A FIFO queue requires the option \"group\", because it keeps order only within a group."
        : isHeld || terms.Delay > 0 ? "A FIFO queue cannot delay single messages. Set the queue's DelaySeconds."
        : terms.IsHash && queue["ContentBasedDeduplication"] != "true"
            ? "A FIFO queue without ContentBasedDeduplication requires the option \"deduplicationId\"."
        : null;
}
