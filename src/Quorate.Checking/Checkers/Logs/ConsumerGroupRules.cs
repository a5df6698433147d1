namespace Quorate.Checking.Checkers;

/// <summary>
/// The assignment of a partition to a member of a consumer group: an <c>assign</c> with <c>generation</c> and
/// <c>by</c>.
/// </summary>
/// <param name="Operation">The operation.</param>
/// <param name="Generation">The generation of the group.</param>
/// <param name="MemberId">The member's id.</param>
/// <param name="Offset">The committed offset that the member fetched. The member starts reading at this offset.</param>
/// <param name="FetchedAt">
/// The time at which the member requested the committed offset. The response need not reflect a commit that completed
/// later.
/// </param>
internal sealed record LogAssignment(
    HistoryOperation Operation, long Generation, string MemberId, long Offset, long FetchedAt);

/// <summary>
/// An offset commit by a group member. The history records it under a different process number than the member's polls.
/// </summary>
/// <param name="Operation">The operation.</param>
/// <param name="Generation">The last generation that the member knew.</param>
/// <param name="Offset">The next offset to be read.</param>
/// <param name="MemberId">
/// The member's id if each member has its own generation, as in Kafka's KIP-848 protocol; otherwise null.
/// </param>
internal sealed record LogCommit(HistoryOperation Operation, long Generation, long Offset, string? MemberId);

/// <summary>
/// Checks the single consumer group of a history. A partition has one owner per generation, and the owner starts
/// reading at the committed offset. Every record below the group's committed offset must have been delivered to some
/// member. In a consume-transform-produce workload, each output record names its input in the field <c>of</c>, and each
/// consumed record must have exactly one output.
/// </summary>
internal sealed class ConsumerGroupRules(IReadOnlyCollection<LogPartition> partitions, Findings findings)
{
    /// <summary>Runs all checks.</summary>
    public void Check()
    {
        foreach (LogPartition partition in partitions.Where(static partition => partition.Assignments.Count > 0))
        {
            CheckOwners(partition);
            CheckGenerations(partition);
            foreach (LogAssignment assignment in partition.Assignments) { CheckStartOffset(partition, assignment); }
            CheckNoneSkipped(partition);
        }

        CheckOutputs();
    }

    private void CheckOwners(LogPartition partition)
    {
        foreach (IGrouping<long, LogAssignment> generation in partition.Assignments.GroupBy(
            static assignment => assignment.Generation))
        {
            LogAssignment first = generation.First();
            if (generation.FirstOrDefault(assignment => assignment.MemberId != first.MemberId) is not { } other)
            {
                continue;
            }

            findings.Add(
                "two owners", $"In generation {generation.Key} the partition {partition.Name} belonged to {first.MemberId} and to {other.MemberId}.", LogPartition.Labeled(first.Operation), LogPartition.Labeled(other.Operation));
        }
    }

    // Once any member has entered a generation, commits from earlier generations must be rejected. If each member has
    // its own generation, a member's commits for a partition must be rejected only after that partition has been
    // assigned to another member.
    private void CheckGenerations(LogPartition partition)
    {
        foreach (LogCommit commit in partition.Commits.Where(static commit => commit.Operation.Outcome == HistoryOutcome.Ok))
        {
            IEnumerable<LogAssignment> successors = commit.MemberId is null
                ? partitions.SelectMany(static other => other.Assignments).Where(
                    other => other.Generation > commit.Generation)
                : partition.Assignments.Where(
                    other => other.Generation >= commit.Generation && other.MemberId != commit.MemberId);
            LogAssignment? newer =
                successors.FirstOrDefault(assignment => assignment.Operation.Returned < commit.Operation.Invoked);
            if (newer is null) { continue; }
            findings.Add(
                "commit of an old generation", $"The group was in generation {newer.Generation}, and took offset {commit.Offset} of {partition.Name} from a member of generation {commit.Generation}.",
                LogPartition.Labeled(newer.Operation), LogPartition.Labeled(commit.Operation));
        }
    }

    // A member must start at an offset that was committed, and not before the last acknowledged commit that precedes
    // its assignment. The exception is a commit of unknown outcome, which may take effect late and lower the offset.
    // Such a commit cannot take effect after another member's commit in a later generation.
    private void CheckStartOffset(LogPartition partition, LogAssignment assignment)
    {
        LogCommit? last = partition.Commits
            .Where(commit => commit.Operation.Outcome == HistoryOutcome.Ok
                && (commit.Generation < assignment.Generation || (commit.Generation == assignment.Generation && commit.Operation.Returned < assignment.FetchedAt)))
            .MaxBy(static commit => (commit.Generation, commit.Operation.Invoked));
        LogCommit[] matching = [.. partition.Commits.Where(commit => commit.Offset == assignment.Offset && commit.Operation.Outcome != HistoryOutcome.Failed)];
        if (last is not null && assignment.Offset < last.Offset && !matching.Any(commit => commit.Operation.IsUnknown
            && (commit.Generation >= last.Generation
                || (commit.MemberId is not null && commit.MemberId == last.MemberId))))
        {
            findings.Add(
                "commit lost", $"The group was at offset {last.Offset} of {partition.Name}, and a later member began at offset {assignment.Offset}.",
                LogPartition.Labeled(last.Operation), LogPartition.Labeled(assignment.Operation));
        }
        else if (assignment.Offset > 0 && matching.Length == 0)
        {
            findings.Add(
                "invented commit",
                $"A member began at offset {assignment.Offset} of {partition.Name}, which no member had committed.",
                LogPartition.Labeled(assignment.Operation));
        }
    }

    private void CheckNoneSkipped(LogPartition partition)
    {
        LogAssignment furthest = partition.Assignments.MaxBy(static assignment => assignment.Offset)!;
        HashSet<long> polled = partition.PolledOffsets;
        (long offset, string value, HistoryOperation witness) = partition.KnownRecords.FirstOrDefault(record => record.Offset < furthest.Offset && !polled.Contains(record.Offset));
        if (witness is null) { return; }
        findings.Add(
            "record passed by", $"The group is at offset {furthest.Offset} of {partition.Name}, and none of its members was given {value} at offset {offset}.",
            LogPartition.Labeled(witness), LogPartition.Labeled(furthest.Operation));
    }

    private void CheckOutputs()
    {
        var outputs = new Dictionary<string, HistoryOperation>(); // Keyed by the input record.
        bool hasOutputs = false;
        foreach (LogPartition partition in partitions)
        {
            hasOutputs |= partition.Sends.Values.Any(static send => InputOf(send) is not null);
            foreach ((_, string value, _) in partition.KnownRecords)
            {
                HistoryOperation send = partition.Sends[value];
                if (InputOf(send) is not { } input || outputs.TryAdd(input, send)) { continue; }
                findings.Add("work done twice", $"{Values.CanonicalText(outputs[input].Invoke.Value)} and {value} are both there, and were both written for {input}.", LogPartition.Labeled(outputs[input]), LogPartition.Labeled(send));
            }
        }

        if (!hasOutputs) { return; }
        foreach (LogPartition partition in partitions.Where(static partition => partition.Assignments.Count > 0))
        {
            LogAssignment furthest = partition.Assignments.MaxBy(static assignment => assignment.Offset)!;
            (long offset, string value, HistoryOperation witness) = partition.KnownRecords.FirstOrDefault(record => record.Offset < furthest.Offset && !outputs.ContainsKey(record.Value));
            if (witness is null) { continue; }
            findings.Add(
                "work lost", $"The group is at offset {furthest.Offset} of {partition.Name}, and what was written for {value} at offset {offset} is not there.",
                LogPartition.Labeled(witness), LogPartition.Labeled(furthest.Operation));
        }
    }

    private static string? InputOf(HistoryOperation send) => Values.CanonicalText(send.Invoke.GetField("of"));
}
