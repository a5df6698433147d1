using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of at-least-once delivery. An operation's key names a queue. <c>send</c> adds a value, <c>receive</c>
/// returns one, and <c>ack</c> removes it. <c>rest</c> returns all values that are not yet acknowledged.
/// </summary>
/// <remarks>
/// Each value is sent to a queue once. Sends with the same <c>txn</c> take effect together, and those with the same
/// <c>group</c> are delivered one after the other. If the response of a send has <c>retried</c>, the queue may hold
/// several copies, which <c>id</c> tells apart in <c>receive</c> and <c>ack</c>. The response of a receive may have
/// <c>redelivered</c>, and <c>autoAck</c> if it needs no ack.
/// </remarks>
internal sealed class DeliveryModel : IModel
{
    public string Name => "delivery";

    public string Description =>
        "A queue delivers each message until it is acknowledged, marks repeated deliveries, and invents none.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        new DeliveryRules(findings).Check(history);
        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = history.Operations.DistinctBy(static operation => operation.Key).Count(),
            Violations = findings.Violations,
        };
    }
}

/// <summary>Follows each message of a history from its send to its acknowledgement.</summary>
internal sealed class DeliveryRules(Findings findings)
{
    private readonly Dictionary<(string Queue, string Value), Message> _messages = [];
    private readonly List<(HistoryOperation Operation, HashSet<string> Values)> _rests = [];

    public void Check(History history)
    {
        foreach (HistoryOperation send in history.Operations.Where(static one => one.Function == "send"))
        {
            var message = new Message(QueueOf(send), ValueOf(send.Invoke), send);
            if (!_messages.TryAdd((message.Queue, message.Value), message))
            {
                throw Fields(send.Invoke).Error($"{message.Value} is sent twice; give each message a new value");
            }
        }

        foreach (HistoryOperation operation in history.Operations) { Add(operation); }
        ShareWitnesses();
        foreach (Message message in _messages.Values) { CheckDeliveries(message); }
        CheckLosses();
        foreach (IGrouping<(string, string?), Message> group in _messages.Values
            .Where(static message => message.Group is not null && message.Witness is not null)
            .GroupBy(static message => (message.Queue, message.Group)))
        {
            CheckOrder([.. group.OrderBy(static message => message.Witness!.Returned)]);
        }
    }

    private static JsonFields Fields(HistoryEvent line) => new(line.Line, line.Json);

    private static string? Text(HistoryEvent line, string field) => Values.CanonicalText(line.GetField(field));

    private static string QueueOf(HistoryOperation operation) =>
        operation.Key ?? throw Fields(operation.Invoke).Error("\"key\" is missing; it names the queue");

    private static string ValueOf(HistoryEvent line) =>
        Text(line, "value") ?? throw Fields(line).Error("\"value\" is missing; it is the message");

    private void Add(HistoryOperation operation)
    {
        bool isOk = operation.Outcome == HistoryOutcome.Ok;
        switch (operation.Function)
        {
            case "receive" when isOk && Text(operation.Completion!, "value") is { } value:
                Observe(operation, value)?.Deliveries.Add(operation);
                break;
            case "ack" when operation.Outcome != HistoryOutcome.Failed:
                _messages.GetValueOrDefault((QueueOf(operation), ValueOf(operation.Invoke)))?.Acks.Add(operation);
                break;
            case "rest" when isOk:
                AddRest(operation);
                break;
            case "send" or "receive" or "ack" or "rest":
                break;
            default:
                throw Fields(operation.Invoke)
                    .Error($"the delivery model knows send, receive, ack and rest, not \"{operation.Function}\"");
        }
    }

    private void AddRest(HistoryOperation rest)
    {
        JsonElement list = rest.Completion!.Value;
        if (list.ValueKind != JsonValueKind.Array) { throw Fields(rest.Completion).Error("rest must return a list"); }
        HashSet<string> values = [];
        foreach (string value in list.EnumerateArray().Select(static item => Values.CanonicalText(item) ?? Values.None))
        {
            bool isRepeated = !values.Add(value);
            if (Observe(rest, value) is not { } message) { continue; }
            message.Rests.Add(rest);
            if (isRepeated && message.HasOneCopy) { ReportDoubled(message, rest, rest); }
        }

        _rests.Add((rest, values));
    }

    private Message? Observe(HistoryOperation observer, string value)
    {
        Message? message = _messages.GetValueOrDefault((QueueOf(observer), value));
        if (message?.Send is { Outcome: not HistoryOutcome.Failed } send && send.Invoked <= observer.Returned)
        {
            if (!(message.Witness?.Returned < observer.Returned)) { message.Witness = observer; }
            return message;
        }

        findings.Add(
            "invented message",
            $"{value} came out of the queue {observer.Key}, although no send can have put it there.",
            message is null ? [Labeled(observer)] : [Labeled(message.Send), Labeled(observer)]);
        return null;
    }

    // If one message of a transaction exists, all of them do.
    private void ShareWitnesses()
    {
        foreach (IGrouping<string?, Message> transaction in _messages.Values
            .GroupBy(static message => Text(message.Send.Invoke, "txn")).Where(static sends => sends.Key is not null))
        {
            HistoryOperation? first = transaction.Select(static message => message.Witness)
                .MinBy(static witness => witness?.Returned ?? long.MaxValue);
            foreach (Message message in transaction) { message.Witness = first; }
        }
    }

    private void CheckDeliveries(Message message)
    {
        ILookup<string?, HistoryOperation> copies =
            message.Deliveries.ToLookup(static receive => Text(receive.Completion!, "id"));
        if (copies.Count > 1 && message.HasOneCopy)
        {
            ReportDoubled(message, copies.First().First(), copies.Last().First());
        }

        foreach (IGrouping<string?, HistoryOperation> copy in copies)
        {
            if (copy.Where(IsMarkedAsFirst).ToArray() is [var first, var second, ..])
            {
                findings.Add(
                    "unmarked redelivery",
                    $"The queue {message.Queue} delivered {message.Value} twice for the first time.",
                    Labeled(first), Labeled(second));
            }
        }

        foreach (HistoryOperation ack in message.Acks)
        {
            IEnumerable<HistoryOperation> observers =
                copies[Text(ack.Invoke, "id")].Concat(message.HasOneCopy ? message.Rests : []);
            if (observers.FirstOrDefault(observer => observer.Invoked > ack.Returned) is not { } later) { continue; }
            findings.Add(
                "came back",
                $"{message.Value} was in the queue {message.Queue} after its acknowledgement had been confirmed.",
                Labeled(ack), Labeled(later));
        }

        static bool IsMarkedAsFirst(HistoryOperation receive) =>
            receive.Completion!.GetField("redelivered").ValueKind == JsonValueKind.False;
    }

    private void CheckLosses()
    {
        ILookup<string, Message> queues = _messages.Values.ToLookup(static message => message.Queue);
        foreach ((HistoryOperation rest, HashSet<string> values) in _rests)
        {
            Message? lost = queues[QueueOf(rest)].FirstOrDefault(message => message.Witness?.Returned < rest.Invoked
                && message.PresentUntil > rest.Returned && !values.Contains(message.Value));
            if (lost is null) { continue; }
            findings.Add(
                "lost message",
                $"{lost.Value} is not in the queue {lost.Queue}, although no consumer has acknowledged it.",
                Labeled(lost.Send), Labeled(lost.Witness!), Labeled(rest));
        }
    }

    // A message is delivered only when all earlier ones of its group are acknowledged.
    private void CheckOrder(Message[] byWitness)
    {
        Message? slowest = null;
        int next = 0;
        foreach (Message message in byWitness.OrderBy(static message => message.Send.Invoked))
        {
            for (; next < byWitness.Length && byWitness[next].Witness!.Returned < message.Send.Invoked; next++)
            {
                if (!(slowest?.PresentUntil > byWitness[next].PresentUntil)) { slowest = byWitness[next]; }
            }

            if (message.Deliveries.Find(receive => receive.Returned < slowest?.PresentUntil) is not { } early)
            {
                continue;
            }

            findings.Add(
                "overtaken",
                $"The queue {message.Queue} delivered {message.Value} before {slowest!.Value} was acknowledged.",
                Labeled(slowest.Send), Labeled(message.Send), Labeled(early));
        }
    }

    private void ReportDoubled(Message message, HistoryOperation first, HistoryOperation second) => findings.Add(
        "doubled message",
        $"{message.Value} was sent once to the queue {message.Queue}, which has stored it twice.",
        Labeled(message.Send), Labeled(first), Labeled(second));

    private static (HistoryOperation Operation, string Label) Labeled(HistoryOperation operation) =>
        (operation, operation.Function switch
        {
            "receive" => $"receive -> {Text(operation.Completion!, "value")}",
            "rest" => "rest",
            _ => $"{operation.Function} {Text(operation.Invoke, "value")}",
        });

    private sealed class Message(string queue, string value, HistoryOperation send)
    {
        public string Queue => queue;

        public string Value => value;

        public HistoryOperation Send => send;

        public string? Group => Text(send.Invoke, "group");

        public bool HasOneCopy => send.Outcome == HistoryOutcome.Ok && !Fields(send.Completion!).GetFlag("retried");

        /// <summary>The first operation to complete that proves that the message was stored.</summary>
        public HistoryOperation? Witness { get; set; } = send.Outcome == HistoryOutcome.Ok ? send : null;

        public List<HistoryOperation> Deliveries { get; } = [];

        /// <summary>The acknowledgements that took effect, or may have.</summary>
        public List<HistoryOperation> Acks { get; } = [];

        /// <summary>The reads of the whole queue that returned it.</summary>
        public List<HistoryOperation> Rests { get; } = [];

        /// <summary>The time before which nothing can have removed it.</summary>
        public long PresentUntil => Acks
            .Concat(Deliveries.Where(static receive => Fields(receive.Completion!).GetFlag("autoAck")))
            .Select(static removal => removal.Invoked).DefaultIfEmpty(long.MaxValue).Min();
    }
}
