namespace Quorate.Checking.Checkers;

/// <summary>A member of a consumer group gets a partition: <c>assign</c> with <c>generation</c>, and <c>by</c>, who it is for the group.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Generation">The generation of the group.</param>
/// <param name="By">Who.</param>
/// <param name="Offset">Where it begins: it was told that the group is there.</param>
/// <param name="Asked">When it asked for that offset. The answer need not show a commit that ended later.</param>
internal sealed record LogMember(HistoryOperation Operation, long Generation, string By, long Offset, long Asked);

/// <summary>A member tells how far the group is: <c>commit</c> key, value (the next offset), <c>generation</c>; by a process of its own.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Generation">The last generation that the member knew.</param>
/// <param name="Offset">The next offset to be read.</param>
/// <param name="By">The member, if each member has its own generation, as in KIP-848; otherwise null.</param>
internal sealed record LogCommit(HistoryOperation Operation, long Generation, long Offset, string? By);

/// <summary>
/// The one consumer group of a history: a partition has one owner in a generation, who begins where the last one was; nobody passes a record that no member was given; and a record that
/// was sent for another one (<c>of</c>) is there once for each that the group is through with.
/// </summary>
internal sealed class LogGroup(IReadOnlyCollection<LogPartition> partitions, Findings findings)
{
    /// <summary>Compares what members did and heard.</summary>
    public void Check()
    {
        foreach (LogPartition partition in partitions.Where(static partition => partition.Members.Count > 0))
        {
            CheckOwners(partition);
            CheckGenerations(partition);
            foreach (LogMember member in partition.Members) { CheckBegin(partition, member); }
            CheckGiven(partition);
        }

        CheckWork();
    }

    private void CheckOwners(LogPartition partition)
    {
        foreach (IGrouping<long, LogMember> generation in partition.Members.GroupBy(static member => member.Generation))
        {
            LogMember first = generation.First();
            if (generation.FirstOrDefault(member => member.By != first.By) is not { } other) { continue; }
            findings.Add(
                "two owners", $"In generation {generation.Key} the partition {partition.Name} belonged to {first.By} and to {other.By}.", LogPartition.Shown(first.Operation), LogPartition.Shown(other.Operation));
        }
    }

    // Once anybody is in a generation, nobody of an earlier one is heard.
    // If each member has its own generation, only the next owner of the partition fences a member.
    private void CheckGenerations(LogPartition partition)
    {
        foreach (LogCommit commit in partition.Commits.Where(static commit => commit.Operation.Outcome == HistoryOutcome.Ok))
        {
            IEnumerable<LogMember> successors = commit.By is null
                ? partitions.SelectMany(static each => each.Members).Where(each => each.Generation > commit.Generation)
                : partition.Members.Where(each => each.Generation >= commit.Generation && each.By != commit.By);
            LogMember? newer =
                successors.FirstOrDefault(member => member.Operation.Returned < commit.Operation.Invoked);
            if (newer is null) { continue; }
            findings.Add(
                "commit of an old generation", $"The group was in generation {newer.Generation}, and took offset {commit.Offset} of {partition.Name} from a member of generation {commit.Generation}.",
                LogPartition.Shown(newer.Operation), LogPartition.Shown(commit.Operation));
        }
    }

    // All that was told in earlier generations was told before this one. What had no answer may have come late, but not from an earlier generation than what it came after.
    private void CheckBegin(LogPartition partition, LogMember member)
    {
        LogCommit? last = partition.Commits
            .Where(commit => commit.Operation.Outcome == HistoryOutcome.Ok
                && (commit.Generation < member.Generation || (commit.Generation == member.Generation && commit.Operation.Returned < member.Asked)))
            .MaxBy(static commit => (commit.Generation, commit.Operation.Invoked));
        LogCommit[] told = [.. partition.Commits.Where(commit => commit.Offset == member.Offset && commit.Operation.Outcome != HistoryOutcome.Failed)];
        if (last is not null && member.Offset < last.Offset && !told.Any(commit => commit.Operation.IsUnknown
            && (commit.Generation >= last.Generation || (commit.By is not null && commit.By == last.By))))
        {
            findings.Add(
                "commit lost", $"The group was at offset {last.Offset} of {partition.Name}, and a later member began at offset {member.Offset}.",
                LogPartition.Shown(last.Operation), LogPartition.Shown(member.Operation));
        }
        else if (member.Offset > 0 && told.Length == 0)
        {
            findings.Add(
                "invented commit",
                $"A member began at offset {member.Offset} of {partition.Name}, which no member had committed.",
                LogPartition.Shown(member.Operation));
        }
    }

    private void CheckGiven(LogPartition partition)
    {
        LogMember furthest = partition.Members.MaxBy(static member => member.Offset)!;
        HashSet<long> given = partition.Given;
        (long offset, string value, HistoryOperation by) = partition.Known.FirstOrDefault(record => record.Offset < furthest.Offset && !given.Contains(record.Offset));
        if (by is null) { return; }
        findings.Add(
            "record passed by", $"The group is at offset {furthest.Offset} of {partition.Name}, and none of its members was given {value} at offset {offset}.",
            LogPartition.Shown(by), LogPartition.Shown(furthest.Operation));
    }

    private void CheckWork()
    {
        var done = new Dictionary<string, HistoryOperation>(); // By what it was done for.
        bool isAny = false;
        foreach (LogPartition partition in partitions)
        {
            isAny |= partition.Sends.Values.Any(static send => OriginOf(send) is not null);
            foreach ((_, string value, _) in partition.Known)
            {
                HistoryOperation send = partition.Sends[value];
                if (OriginOf(send) is not { } origin || done.TryAdd(origin, send)) { continue; }
                findings.Add("work done twice", $"{Values.TextOf(done[origin].Invoke.Value)} and {value} are both there, and were both written for {origin}.", LogPartition.Shown(done[origin]), LogPartition.Shown(send));
            }
        }

        if (!isAny) { return; }
        foreach (LogPartition partition in partitions.Where(static partition => partition.Members.Count > 0))
        {
            LogMember furthest = partition.Members.MaxBy(static member => member.Offset)!;
            (long offset, string value, HistoryOperation by) = partition.Known.FirstOrDefault(record => record.Offset < furthest.Offset && !done.ContainsKey(record.Value));
            if (by is null) { continue; }
            findings.Add(
                "work lost", $"The group is at offset {furthest.Offset} of {partition.Name}, and what was written for {value} at offset {offset} is not there.",
                LogPartition.Shown(by), LogPartition.Shown(furthest.Operation));
        }
    }

    private static string? OriginOf(HistoryOperation send) => Values.TextOf(send.Invoke.Member("of"));
}
