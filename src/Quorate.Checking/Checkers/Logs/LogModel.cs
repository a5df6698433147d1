using System.Text.Json;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of a partitioned log. An operation's key names a partition. <c>send</c> appends a value and returns its
/// offset. <c>assign</c> positions a consumer at an optional offset. <c>poll</c> returns the next records as offset and
/// value pairs. <c>drain</c> returns the whole partition.
/// </summary>
/// <remarks>
/// Each value is sent once in a history. Offsets may have gaps, and no record is deleted. A send of unknown outcome may
/// or may not take effect. A <c>send</c> may name its producer and the producer's sequence number (<c>by</c>,
/// <c>number</c>), and a transaction (<c>txn</c>; see <see cref="LogTransactions"/>). <see cref="ConsumerGroupRules"/>
/// checks consumer groups.
/// </remarks>
internal sealed class LogModel : IModel
{
    public string Name => "log";

    public string Description =>
        "A partitioned log never loses, duplicates or reorders acknowledged records. "
        + "It returns only records that were sent, and consumers skip none.";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new Findings(history, options);
        var partitions = new SortedDictionary<string, LogPartition>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations)
        {
            string key = operation.Key ?? throw new HistoryException(operation.Invoke.Line, "\"key\" is missing; it names the partition.");
            if (!partitions.TryGetValue(key, out LogPartition? partition)) { partitions.Add(key, partition = new LogPartition(key, findings)); }
            partition.Add(operation);
        }

        foreach (LogPartition partition in partitions.Values) { partition.Check(); }
        if (findings.Violations.Count == 0) { LogTransactions.Check(partitions.Values, findings); }
        if (findings.Violations.Count == 0) { new ConsumerGroupRules(partitions.Values, findings).Check(); }
        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = partitions.Count,
            Statistics = [Values.FormatCount(partitions.Values.Sum(p => p.AcknowledgedCount), "acknowledged record"), $"{partitions.Values.Sum(p => p.ReadCount)} read"],
            Violations = findings.Violations,
        };
    }
}

/// <summary>
/// Collects and checks the operations on one partition. A record is known to exist once its send is acknowledged or a
/// read returns it. That send or read is called the record's witness, and is stored with the record.
/// </summary>
internal sealed class LogPartition(string name, Findings findings)
{
    private readonly Dictionary<string, HistoryOperation> _sends = [];
    private readonly List<(HistoryOperation Operation, long Offset, string Value)> _acknowledged = [];
    private readonly List<LogRead> _reads = [];
    private readonly SortedDictionary<long, (string Value, HistoryOperation By)> _records = [];
    private readonly Dictionary<string, (long Offset, HistoryOperation By)> _offsets = [];

    /// <summary>The partition's name.</summary>
    public string Name => name;

    /// <summary>The records known to exist, sorted by offset.</summary>
    public IEnumerable<(long Offset, string Value, HistoryOperation By)> KnownRecords => _records.Select(static record => (record.Key, record.Value.Value, record.Value.By));

    /// <summary>The offsets that polls returned.</summary>
    public HashSet<long> PolledOffsets => [.. _reads.Where(static read => read.Operation.Function == "poll").SelectMany(static read => read.Records.Select(static record => record.Offset))];

    /// <summary>The assignments of this partition to consumer group members.</summary>
    public List<LogAssignment> Assignments { get; } = [];

    /// <summary>The consumer group's offset commits.</summary>
    public List<LogCommit> Commits { get; } = [];

    /// <summary>All sends, by value.</summary>
    public IReadOnlyDictionary<string, HistoryOperation> Sends => _sends;

    /// <summary>The reads of the whole partition, with the values that each returned.</summary>
    public IEnumerable<(HistoryOperation Operation, HashSet<string> Values)> Drains =>
        _reads.Where(static read => read.Operation.Function == "drain").Select(static read => (read.Operation, read.Records.Select(static record => record.Value).ToHashSet()));

    /// <summary>
    /// Returns, for each value, the first operation to complete that proved that the record exists: the acknowledged
    /// send, or a read.
    /// </summary>
    public Dictionary<string, HistoryOperation> FirstConfirmations()
    {
        var first = new Dictionary<string, HistoryOperation>();
        IEnumerable<(HistoryOperation Operation, string Value)> confirmations = _acknowledged.Select(static send => (send.Operation, send.Value))
            .Concat(_reads.SelectMany(static read => read.Records.Select(record => (read.Operation, record.Value))));
        foreach ((HistoryOperation operation, string value) in confirmations)
        {
            if (!first.TryGetValue(value, out HistoryOperation? known) || operation.Returned < known.Returned) { first[value] = operation; }
        }

        return first;
    }

    /// <summary>The number of acknowledged sends.</summary>
    public int AcknowledgedCount => _acknowledged.Count;

    /// <summary>The number of records in all polls and drains.</summary>
    public int ReadCount => _reads.Sum(r => r.Records.Length);

    /// <summary>Adds the next operation. The operations of each process must be in request order.</summary>
    public void Add(HistoryOperation operation)
    {
        var request = new JsonFields(operation.Invoke.Line, operation.Invoke.Json);
        switch (operation.Function)
        {
            case "send":
                string value = Values.CanonicalText(operation.Invoke.Value) ?? throw request.Error("send has no \"value\"; it is the record");
                if (!_sends.TryAdd(value, operation)) { throw request.Error($"{value} is sent a second time; give every record a value of its own"); }
                if (operation.Outcome == HistoryOutcome.Ok)
                {
                    _acknowledged.Add((operation, new JsonFields(operation.Completion!.Line, operation.Completion.Json).GetInt64("offset"), value));
                }

                break;
            case "poll" or "drain":
                if (operation.Outcome == HistoryOutcome.Ok) { _reads.Add(new LogRead(operation, Records(operation.Completion!), null)); }
                break;
            case "assign":
                if (operation.Outcome != HistoryOutcome.Ok) { break; }
                _reads.Add(new LogRead(operation, [], request.Has("offset") ? request.GetInt64("offset") : null));
                if (!request.Has("generation")) { break; }
                Assignments.Add(new LogAssignment(
                    operation, request.GetInt64("generation"), request.GetString("by"), request.GetInt64("offset"),
                    request.Has("asked") ? request.GetInt64("asked") : operation.Invoked));
                break;
            case "commit":
                long offset = operation.Invoke.Value is { ValueKind: JsonValueKind.Number } json && json.TryGetInt64(out long number) ? number : throw request.Error("commit has no \"value\"; it is the next offset to be read");
                string? memberId = request.Has("by") ? request.GetString("by") : null;
                Commits.Add(new LogCommit(operation, request.GetInt64("generation"), offset, memberId));
                break;
            default:
                throw request.Error($"the log model knows send, poll, drain, assign and commit, and this is \"{operation.Function}\"");
        }
    }

    /// <summary>Compares what was read with what was sent.</summary>
    public void Check()
    {
        foreach ((HistoryOperation operation, long offset, string value) in _acknowledged) { AddRecord(offset, value, operation); }
        foreach (LogRead read in _reads)
        {
            foreach ((long offset, string value) in read.Records)
            {
                CheckSent(read.Operation, value);
                AddRecord(offset, value, read.Operation);
            }
        }

        if (findings.Violations.Count > 0) { return; }
        CheckSendOrder();
        CheckProducers();
        CheckDrains();
        CheckConsumers();
    }

    private void AddRecord(long offset, string value, HistoryOperation witness)
    {
        if (!_records.TryAdd(offset, (value, witness)) && _records[offset].Value != value)
        {
            findings.Add(
                "two values at one offset",
                $"Offset {offset} of the log {name} was {_records[offset].Value} for one client and {value} for another.",
                Labeled(_records[offset].By),
                Labeled(witness));
        }

        if (!_offsets.TryAdd(value, (offset, witness)) && _offsets[value].Offset != offset)
        {
            findings.Add(
                "doubled record",
                $"{value} was sent once to the log {name}, and stands at offset {_offsets[value].Offset} and at offset {offset}.",
                Labeled(_offsets[value].By),
                Labeled(witness));
        }
    }

    private void CheckSent(HistoryOperation read, string value)
    {
        if (!_sends.TryGetValue(value, out HistoryOperation? send))
        {
            findings.Add(
                "invented record", $"{value} was read from the log {name}, but no client sent it.", Labeled(read));
        }
        else if (send.Outcome == HistoryOutcome.Failed)
        {
            findings.Add("refused record", $"{value} was read from the log {name}, and its send was refused as without effect.", Labeled(send), Labeled(read));
        }
        else if (send.Invoked > read.Returned)
        {
            findings.Add("record of the future", $"{value} was read from the log {name} before it was sent.", Labeled(read), Labeled(send));
        }
    }

    // A record that is sent after another was acknowledged must have a higher offset.
    private void CheckSendOrder()
    {
        (HistoryOperation Operation, long Offset, string Value)[] byReturn = [.. _acknowledged.OrderBy(a => a.Operation.Returned)];
        (HistoryOperation? Operation, long Offset, string Value) highest = (null, -1, "");
        int next = 0;
        foreach ((string value, (long offset, _)) in _offsets.OrderBy(o => _sends[o.Key].Invoked))
        {
            HistoryOperation send = _sends[value];
            for (; next < byReturn.Length && byReturn[next].Operation.Returned < send.Invoked; next++)
            {
                if (byReturn[next].Offset > highest.Offset) { highest = byReturn[next]; }
            }

            if (highest.Operation is { } earlier && offset < highest.Offset)
            {
                findings.Add(
                    "records reordered",
                    $"{value} was sent to the log {name} after {highest.Value} had been acknowledged, and stands before it, at offset {offset} and {highest.Offset}.",
                    Labeled(earlier),
                    Labeled(send));
            }
        }
    }

    // A producer's records must appear in the order of their sequence numbers, even after retries.
    private void CheckProducers()
    {
        var last = new Dictionary<string, (long Number, string Value)>();
        foreach ((long offset, (string value, _)) in _records)
        {
            HistoryOperation send = _sends[value];
            var request = new JsonFields(send.Invoke.Line, send.Invoke.Json);
            if (!request.Has("by")) { continue; }
            string producer = Values.CanonicalText(send.Invoke.GetField("by"))!;
            long number = request.GetInt64("number");
            if (last.TryGetValue(producer, out (long Number, string Value) before) && number < before.Number)
            {
                findings.Add(
                    "producer's order lost",
                    $"Producer {producer} sent {value} to the log {name} before {before.Value}, and it stands behind it, at offset {offset}.",
                    Labeled(send),
                    Labeled(_sends[before.Value]));
            }

            last[producer] = (number, value);
        }
    }

    private void CheckDrains()
    {
        foreach (LogRead drain in _reads.Where(r => r.Operation.Function == "drain"))
        {
            HashSet<string> read = [.. drain.Records.Select(r => r.Value)];
            foreach ((HistoryOperation send, long offset, string value) in _acknowledged)
            {
                if (send.Returned < drain.Operation.Invoked && !read.Contains(value))
                {
                    findings.Add(
                        "lost record",
                        $"{value} was acknowledged at offset {offset} of the log {name}, and a later read of the whole log does not show it.",
                        Labeled(send),
                        Labeled(drain.Operation));
                }
            }
        }
    }

    // If a consumer read offset 5 and then 8, no record may exist at 6 or 7, because no record can be added below an
    // offset that a consumer has already read.
    private void CheckConsumers()
    {
        long[] known = [.. _records.Keys];
        foreach (IGrouping<int, LogRead> consumer in _reads.GroupBy(r => r.Operation.Process))
        {
            long? last = null;
            HistoryOperation? before = null;
            foreach (LogRead read in consumer.OrderBy(r => r.Operation.Index))
            {
                if (read.Operation.Function == "assign")
                {
                    (last, before) = (read.StartOffset - 1, null);
                    continue;
                }

                // A drain starts at the first record, independently of the consumer's position.
                bool isDrain = read.Operation.Function == "drain";
                long? position = isDrain ? -1 : last;
                foreach ((long offset, string value) in read.Records)
                {
                    if (position is { } previous && !CheckNextOffset(read.Operation, before, previous, offset, value, known)) { return; }
                    (position, before) = (offset, read.Operation);
                }

                if (!isDrain) { last = position; }
            }
        }
    }

    private bool CheckNextOffset(HistoryOperation read, HistoryOperation? before, long previous, long offset, string value, long[] known)
    {
        if (offset <= previous)
        {
            findings.Add("reading goes back", $"A consumer of the log {name} had read up to offset {previous}, and was given {value} at offset {offset}.", LabeledReads());
            return false;
        }

        int found = Array.BinarySearch(known, previous + 1);
        int next = found >= 0 ? found : ~found;
        if (known[next] >= offset) { return true; }
        (string skipped, HistoryOperation witness) = _records[known[next]];
        findings.Add(
            witness.Function == "send" ? "lost record" : "skipped record",
            $"A consumer of the log {name} went from offset {previous} to {offset}, past {skipped} at offset {known[next]}.",
            [Labeled(witness), .. LabeledReads()]);
        return false;

        (HistoryOperation, string)[] LabeledReads() =>
            before is null ? [Labeled(read)] : [Labeled(before), Labeled(read)];
    }

    private static (long Offset, string Value)[] Records(HistoryEvent answer)
    {
        JsonElement list = answer.GetField("records");
        if (list.ValueKind != JsonValueKind.Array) { throw InvalidRecords(); }
        return [.. list.EnumerateArray().Select(record =>
            record.ValueKind == JsonValueKind.Array && record.GetArrayLength() == 2 && record[0].ValueKind == JsonValueKind.Number
            && record[0].TryGetInt64(out long offset) && offset >= 0 && Values.CanonicalText(record[1]) is { } value
                ? (offset, value)
                : throw InvalidRecords())];

        HistoryException InvalidRecords() => new(answer.Line, "\"records\" must be a list of [offset, value].");
    }

    /// <summary>Returns an operation with its label for diagrams.</summary>
    public static (HistoryOperation Operation, string Label) Labeled(HistoryOperation operation) => (operation, operation.Function switch
    {
        "send" when operation.Outcome == HistoryOutcome.Ok =>
            $"send {Values.CanonicalText(operation.Invoke.Value)}: offset {operation.Completion!.GetField("offset").GetRawText()}",
        "send" =>
            $"send {Values.CanonicalText(operation.Invoke.Value)}: {(operation.IsUnknown ? "no answer" : "failed")}",
        "assign" => $"assign: generation {operation.Invoke.GetField("generation")}, from {operation.Invoke.GetField("offset")}",
        "commit" => $"commit {operation.Invoke.Value} in generation {operation.Invoke.GetField("generation")}{(operation.IsUnknown ? ": no answer" : "")}",
        _ => $"{operation.Function}: {Values.FormatList([.. Records(operation.Completion!).Select(r => $"{r.Offset}={r.Value}")], maxItems: 5)}",
    });

    // A poll or drain with its records, or an assign with the offset at which the consumer starts.
    private sealed record LogRead(HistoryOperation Operation, (long Offset, string Value)[] Records, long? StartOffset);
}
