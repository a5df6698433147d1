using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of FIFO queues. An operation's key names a queue. <c>push</c> adds a value. <c>pop</c> returns a value, or
/// null if the queue is empty. <c>rest</c> returns all remaining values, front to back, without removing them.
/// </summary>
/// <remarks>Every value is pushed once in a history. A pop of unknown outcome may have removed one value.</remarks>
internal sealed class QueueModel : IModel
{
    public string Name => "queue";

    public string Description =>
        "Each element of a queue is popped at most once and in order. No element is lost, "
        + "and no pop misses an available element.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        var queues = new SortedDictionary<string, QueueHistory>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations)
        {
            string key = operation.Key ?? throw new HistoryException(operation.Invoke.Line, "\"key\" is missing; it names the queue.");
            if (!queues.TryGetValue(key, out QueueHistory? queue))
            {
                queues.Add(key, queue = new QueueHistory(key, findings));
            }

            queue.Add(operation);
        }

        foreach (QueueHistory queue in queues.Values) { queue.Check(); }
        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = queues.Count,
            Statistics = [$"{queues.Values.Sum(static queue => queue.PoppedCount):N0} popped"],
            Violations = findings.Violations,
        };
    }
}

/// <summary>The operations on one queue.</summary>
internal sealed class QueueHistory(string name, Findings findings)
{
    private readonly Dictionary<string, Element> _elements = [];
    private readonly List<(HistoryOperation Operation, string? Value)> _pops = [];
    private readonly List<(HistoryOperation Operation, string[] Values)> _contentReads = [];
    private readonly List<HistoryOperation> _unknownPops = []; // The pops of unknown outcome.

    /// <summary>The number of pops that returned an element.</summary>
    public int PoppedCount => _pops.Count(static pop => pop.Value is not null);

    /// <summary>Adds the next operation.</summary>
    public void Add(HistoryOperation operation)
    {
        bool isOk = operation.Outcome == HistoryOutcome.Ok;
        switch (operation.Function)
        {
            case "push":
                string value = Values.CanonicalText(operation.Invoke.Value) ?? throw Invalid("push has no \"value\"; it is the element");
                if (!_elements.TryAdd(value, new Element(value, operation))) { throw Invalid($"{value} is pushed a second time; give every element a value of its own"); }
                break;
            case "pop" when isOk:
                _pops.Add((operation, Values.CanonicalText(operation.Completion!.Value)));
                break;
            case "pop":
                if (operation.IsUnknown) { _unknownPops.Add(operation); }
                break;
            case "rest":
                if (!isOk) { break; }
                if (operation.Completion!.Value.ValueKind != JsonValueKind.Array)
                {
                    throw Invalid("rest answers no list");
                }

                _contentReads.Add((operation, [.. operation.Completion.Value.EnumerateArray().Select(static item => Values.CanonicalText(item) ?? Values.None)]));
                break;
            default:
                throw Invalid($"the queue model knows push, pop and rest, and this is \"{operation.Function}\"");
        }

        HistoryException Invalid(string problem) => new(operation.Invoke.Line, problem + ".");
    }

    /// <summary>Checks the pops and the remaining elements against the pushes.</summary>
    public void Check()
    {
        int before = findings.Violations.Count;
        foreach ((HistoryOperation pop, string? value) in _pops)
        {
            if (value is null || FindPushed(value, pop) is not { } element) { continue; }
            if (element.Pop is { } first) { findings.Add("popped twice", $"{value} was pushed once to the queue {name}, and popped twice.", Labeled(element.Push), Labeled(first), Labeled(pop)); }
            element.Pop = pop;
            element.RecordObservation(pop);
        }

        foreach ((HistoryOperation contentRead, string[] values) in _contentReads)
        {
            foreach (string value in values)
            {
                if (FindPushed(value, contentRead) is not { } element) { continue; }
                if (element.Pop?.Returned < contentRead.Invoked) { findings.Add("came back", $"{value} was popped from the queue {name}, and is in it again.", Labeled(element.Pop!), Labeled(contentRead)); }
                element.RecordObservation(contentRead);
            }
        }

        if (findings.Violations.Count > before) { return; }
        long firstUnknown = _unknownPops.Count == 0 ? long.MaxValue : _unknownPops.Min(static pop => pop.Invoked);
        foreach (Element element in _elements.Values.Where(static element => element.Pop is null)) { element.ExtendPresence(firstUnknown); }
        foreach ((HistoryOperation contentRead, string[] values) in _contentReads)
        {
            CheckContents(contentRead, values);
        }

        CheckFifoOrder();
        CheckEmptyPops();
    }

    private Element? FindPushed(string value, HistoryOperation observer)
    {
        if (_elements.TryGetValue(value, out Element? element) && element.Push.Outcome != HistoryOutcome.Failed && element.Push.Invoked <= observer.Returned) { return element; }
        string why = element is null ? "no client pushed it"
            : element.Push.Outcome == HistoryOutcome.Failed ? "its push was reported to have had no effect"
            : "it was pushed only later";
        findings.Add("invented element", $"{value} came out of the queue {name}, and {why}.", element is null ? [Labeled(observer)] : [Labeled(element.Push), Labeled(observer)]);
        return null;
    }

    private void CheckContents(HistoryOperation contentRead, string[] values)
    {
        HashSet<string> present = [.. values];
        if (present.Count < values.Length) { findings.Add("doubled element", $"An element is in the queue {name} twice.", Labeled(contentRead)); }
        Element[] missing =
        [
            .. _elements.Values.Where(element =>
                element.Push.Outcome == HistoryOutcome.Ok && element.Push.Returned < contentRead.Invoked && !present.Contains(element.Value) && !(element.Pop?.Invoked <= contentRead.Returned)),
        ];
        int unknownPops = _unknownPops.Count(pop => pop.Invoked <= contentRead.Returned);
        if (missing.Length > unknownPops)
        {
            findings.Add(
                "lost element",
                $"{Values.FormatList([.. missing.Select(static element => element.Value)])}: pushed to the queue {name}, not in it and never popped; pops of unknown outcome explain {unknownPops} of {missing.Length}.",
                Labeled(missing[0].Push),
                Labeled(contentRead));
        }

        Element? latest = null; // The preceding element whose push started last.
        foreach (string value in values)
        {
            if (!_elements.TryGetValue(value, out Element? element)) { continue; }
            if (latest is not null && element.LatestPushTime < latest.Push.Invoked)
            {
                findings.Add("out of order", $"{element.Value} was in the queue {name} before {latest.Value} was pushed, and stands behind it.", Labeled(element.Push), Labeled(latest.Push), Labeled(contentRead));
            }

            if (latest is null || element.Push.Invoked > latest.Push.Invoked) { latest = element; }
        }
    }

    // When an element is popped, all elements that were pushed before it must already have been removed.
    private void CheckFifoOrder()
    {
        Element[] byPush = [.. _elements.Values.OrderBy(static element => element.LatestPushTime)];
        Element? lastPresent = null; // The earlier-pushed element with the highest PresentUntil.
        int next = 0;
        foreach (Element element in _elements.Values.Where(static element => element.Pop is not null).OrderBy(static element => element.Push.Invoked))
        {
            for (; byPush[next].LatestPushTime < element.Push.Invoked; next++)
            {
                if (lastPresent is null || byPush[next].PresentUntil > lastPresent.PresentUntil)
                {
                    lastPresent = byPush[next];
                }
            }

            if (lastPresent?.PresentUntil > element.Pop!.Returned)
            {
                findings.Add(
                    "overtaken", $"{element.Value} was popped from the queue {name} while {lastPresent.Value}, which had been pushed before it, was still there.",
                    Labeled(lastPresent.Push), Labeled(element.Push), Labeled(element.Pop));
            }
        }
    }

    // A pop may return null only if there is an instant between its request and its response at which no element was
    // certainly in the queue.
    private void CheckEmptyPops()
    {
        Element[] certain = [.. _elements.Values.Where(static element => element.LatestPushTime < element.PresentUntil).OrderBy(static element => element.LatestPushTime)];
        foreach ((HistoryOperation pop, string? value) in _pops)
        {
            if (value is not null) { continue; }
            long moment = pop.Invoked;
            Element? first = null;
            foreach (Element element in certain)
            {
                if (element.LatestPushTime >= moment || moment > pop.Returned) { break; }
                if (element.PresentUntil <= moment) { continue; }
                (moment, first) = (element.PresentUntil, first ?? element);
            }

            if (moment > pop.Returned) { findings.Add("missed element", $"A pop found nothing in the queue {name}, in which {first!.Value} was all the time, or others after it.", Labeled(first.Push), Labeled(pop)); }
        }
    }

    private static (HistoryOperation Operation, string Label) Labeled(HistoryOperation operation) => (operation, operation.Function switch
    {
        "push" => $"push {Values.CanonicalText(operation.Invoke.Value)}",
        "pop" => $"pop -> {Values.CanonicalText(operation.Completion!.Value) ?? Values.None}",
        _ => "rest",
    });

    private sealed class Element(string value, HistoryOperation push)
    {
        public string Value { get; } = value;

        public HistoryOperation Push { get; } = push;

        public HistoryOperation? Pop { get; set; }

        /// <summary>
        /// The time by which the element was certainly pushed: its push was acknowledged, or a client observed it.
        /// </summary>
        public long LatestPushTime { get; private set; } =
            push.Outcome == HistoryOutcome.Ok ? push.Returned : long.MaxValue;

        /// <summary>The time before which the element was certainly not removed.</summary>
        public long PresentUntil { get; private set; } = long.MinValue;

        /// <summary>
        /// Records that only a pop of unknown outcome can have removed the element, and not before the given time.
        /// </summary>
        public void ExtendPresence(long time) => PresentUntil = Math.Max(PresentUntil, time);

        /// <summary>
        /// Updates <see cref="LatestPushTime"/> and <see cref="PresentUntil"/> from an operation that returned this
        /// element.
        /// </summary>
        public void RecordObservation(HistoryOperation operation)
        {
            LatestPushTime = Math.Min(LatestPushTime, operation.Returned);
            PresentUntil = Math.Max(PresentUntil, operation.Invoked);
        }
    }
}
