using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>Runs the <see cref="CommitPart"/> of a Kafka shard.</summary>
/// <param name="state">The machine's state.</param>
/// <param name="isFull">True while an alarm forbids commands that take more space.</param>
internal sealed class CommitRunner(StreamState state, Func<bool> isFull) : ITransactionParts
{
    /// <inheritdoc/>
    public byte[] OutcomePrefix(int slot) => StreamRows.Outcomes(slot);

    /// <inheritdoc/>
    /// <remarks>Consumers continue at the quota, so only records need it.</remarks>
    public bool NeedsQuota(ReadOnlyMemory<byte> part) =>
        CommitPart.Decode(part.Span)?.Steps.Any(static step => step.Record is not null) != false;

    /// <inheritdoc/>
    public byte[]? LockOfCondition(ReadOnlyMemory<byte> part, int position) =>
        CommitPart.Decode(part.Span)?.Steps.Where(static one => one.Action == CommitAction.Expect).Skip(position)
            .Select(static one => OffsetLocks.NameOf(one.Group, one.Topic, one.Partition).ToArray()).FirstOrDefault();

    /// <inheritdoc/>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        if (CommitPart.Decode(part.Span) is not { } decoded || !decoded.Steps.All(IsWellFormed))
        {
            return Refuse(results, TransactionStatus.Invalid, "The part is malformed.");
        }

        Begin(command, store);
        if (!decoded.Steps.All(IsHere)) { return TransactionStatus.Moved; }
        state.Access.Be(store, decoded.Caller);
        if (decoded.Steps.Select(step => CommitRights.DenialOf(step, Allows)).OfType<string>().FirstOrDefault()
            is { } denial)
        {
            return Refuse(results, TransactionStatus.Denied, denial);
        }

        if (state.IsFull && decoded.Steps.Any(static step => step.Record is not null))
        {
            return TransactionStatus.NoSpace;
        }

        foreach (CommitStep step in decoded.Steps.Where(static step => step.Record is null))
        {
            // An open transaction of Kafka's own will change the offset when it ends, and its end cannot wait.
            if (Committed(step) is { Pending: > 0 }) { return TransactionStatus.Conflict; }
            locks.Add(OffsetLocks.NameOf(step.Group, step.Topic, step.Partition), step.WritesOffset);
        }

        foreach ((uint number, int count) in decoded.Steps.Where(static step => step.Record is not null)
            .CountBy(step => TopicOf(step)!.Partitions[step.Partition]))
        {
            new Reservation(state.Partitions.Of(store, number).Extent.Next, count).AddTo(locks, number);
        }

        return TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        Begin(command, store);
        state.Access.BeNode();
        ILookup<bool, CommitStep> steps =
            CommitPart.Decode(part.Span)!.Steps.ToLookup(static step => step.Action == CommitAction.Expect);
        if (run.Mode != PartMode.Settle
            && steps[true].Select(one => SkipWarning(one, steps[false])).OfType<string>().FirstOrDefault() is { } skip)
        {
            return Refuse(results, TransactionStatus.Invalid, skip);
        }

        foreach ((int position, CommitStep condition) in steps[true].Index())
        {
            if ((Committed(condition)?.Offset ?? -1) != condition.Offset) { FailedConditions.Add(results, position); }
        }

        if (results.Length > 0 && run.Mode != PartMode.Settle) { return TransactionStatus.ConditionFailed; }
        var batches = new Queue<ByteWriter>();
        foreach (CommitStep step in steps[false].Where(static step => step.Record is not null))
        {
            // An entry's level can fall for a moment after an election, so the driver tries again.
            if (run.Mode == PartMode.Trial && command.Level < FeatureLevel.TransactionPartitions)
            {
                return TransactionStatus.Conflict;
            }

            var batch = new ByteWriter();
            RecordBatch.Write(batch, [step.Record! with { Time = run.StampedAt.UnixMilliseconds }]);
            string? problem = run.Mode == PartMode.Settle ? null : ProblemOf(step, batch.Length);
            if (problem is not null) { return Refuse(results, TransactionStatus.Invalid, problem); }
            batches.Enqueue(batch);
        }

        List<CommitResult> trial = CommitResult.ReadAll(run.TrialResults.Span);
        var ends = new Dictionary<uint, long>();
        var written = new Dictionary<(string, string, int), long>();
        foreach ((int position, CommitStep step) in steps[false].Index())
        {
            long offset = -1;
            if (step.Action == CommitAction.Produce)
            {
                offset = run.Mode == PartMode.Settle ? trial[position].Offset : TakeOffset(step, ends);
                if (run.Mode != PartMode.Trial) { offset = Append(step, batches.Dequeue().Written, offset); }
            }
            else if (step.Action == CommitAction.Commit)
            {
                written[(step.Group, step.Topic, step.Partition)] = step.Offset;
                if (run.Mode != PartMode.Trial) { Commit(step); }
            }
            else if (step.Action == CommitAction.Attempt)
            {
                if (run.Mode != PartMode.Trial) { CountAttempt(step); }
            }
            else if (!written.TryGetValue((step.Group, step.Topic, step.Partition), out offset))
            {
                offset = Committed(step)?.Offset ?? -1;
            }

            new CommitResult(step.Action, step.Topic, step.Partition, offset).Write(results);
        }

        if (run.Mode == PartMode.Trial) { return TransactionStatus.Done; }
        foreach (CommitStep step in steps[true].Concat(steps[false]).Where(static step => step.Record is null))
        {
            OffsetBook.Retain(state, step.Group, step.Topic, step.Partition);
        }

        return TransactionStatus.Done;
    }

    private static bool IsWellFormed(CommitStep step) =>
        TopicNames.IsLegal(step.Topic) && step.Partition >= 0 && step.Group.Length <= GroupBook.MostNameCharacters;

    private static TransactionStatus Refuse(ByteWriter results, TransactionStatus status, string reason)
    {
        results.Raw(Encoding.UTF8.GetBytes(reason));
        return status;
    }

    private void Begin(in CommittedCommand command, IStoreWriter store)
    {
        state.Level = command.Level;
        state.Begin(store, command.Index, command.Clock, command.StampedAt.UnixMilliseconds);
        state.IsFull = isFull();
    }

    private bool Allows(AclOperation operation, AclResource resource, string name) =>
        state.Access.Judge(operation, resource, name) == StreamError.None;

    private Topic? TopicOf(CommitStep step) => state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(step.Topic));

    // If a topic has been deleted since the part was planned, the next plan reports that.
    private bool IsHere(CommitStep step) => step.Record is null
        ? !state.IsPartitionShard && OffsetBook.TopicOf(state, step.Topic, step.Partition) == step.TopicId
        : TopicOf(step) is { } topic && topic.Id == step.TopicId && step.Partition < topic.Partitions.Length
            && state.Holds(topic.Partitions[step.Partition]) && !state.Sync.IsStale;

    // A locked offset outlives its topic, so Settle reads what the trial has read.
    private GroupOffset? Committed(CommitStep step) => state.Groups.Find(state.Store, step.Group) is { } group
        ? OffsetBook.Find(state.Store, group, step.Topic, step.Partition, step.TopicId)
        : null;

    private void Commit(CommitStep step)
    {
        if (OffsetBook.TopicOf(state, step.Topic, step.Partition) != step.TopicId) { return; }
        var told = new ToldOffset(step.Topic, step.Partition, step.Offset, Epoch: -1, Metadata: "");
        OffsetBook.Commit(state, step.Group, told, writer: OffsetWriter.Transaction);
    }

    private void CountAttempt(CommitStep step)
    {
        if (Committed(step) is not { } known) { return; }
        OffsetBook.Replace(state, step.Group, step.Topic, step.Partition, known with { Attempts = known.Attempts + 1 });
    }

    // Only a transaction that requires an offset and also moves it continues from there.
    private string? SkipWarning(CommitStep condition, IEnumerable<CommitStep> operations) =>
        operations.Any(step => step.WritesOffset
            && (step.Group, step.Topic, step.Partition) == (condition.Group, condition.Topic, condition.Partition))
            ? SkipGuard.ProblemOf(state, condition, Committed(condition))
            : null;

    private string? ProblemOf(CommitStep step, int batchBytes)
    {
        TopicRules rules = TopicOf(step)!.Rules;
        return batchBytes > rules.MostBatchBytes ? $"The record exceeds max.message.bytes of the topic '{step.Topic}'."
            : rules.Compacts && step.Record!.Key is null ? $"The topic '{step.Topic}' is compacted, so it needs keys."
            : null;
    }

    private long TakeOffset(CommitStep step, Dictionary<uint, long> ends)
    {
        uint number = TopicOf(step)!.Partitions[step.Partition];
        if (!ends.TryGetValue(number, out long offset))
        {
            offset = state.Partitions.Of(state.Store, number).Extent.Next;
        }

        ends[number] = offset + 1;
        return offset;
    }

    // Since the trial, the topic may have been deleted. Retention of earlier releases may have passed the offset.
    private long Append(CommitStep step, ReadOnlySpan<byte> batch, long offset)
    {
        if (TopicOf(step) is not { } topic || topic.Id != step.TopicId || step.Partition >= topic.Partitions.Length)
        {
            return offset;
        }

        Partition partition = state.Partitions.Of(state.Store, topic.Partitions[step.Partition]);
        if (offset < partition.Extent.Start) { return offset; }

        // The first command of an epoch writes markers. If that is this Settle, they did not see the reservation.
        if (offset < partition.Extent.Next && state.Store.TryGet(StreamRows.Batch(partition.Number, offset), out _))
        {
            offset = partition.Extent.Next;
        }

        Invariant.Holds(BatchHeader.TryRead(batch, out BatchHeader header), $"a written batch has no header");
        Produce.Store(state, topic, partition, batch, header, offset);
        return offset;
    }
}

/// <summary>
/// The permissions that the steps of a <see cref="CommitPart"/> need: the same as Kafka's own requests.
/// </summary>
public static class CommitRights
{
    /// <summary>Says which permission the sender lacks for a step; null if it has all.</summary>
    public static string? DenialOf(CommitStep step, Func<AclOperation, AclResource, string, bool> allows)
    {
        AclOperation needed = step.Action switch
        {
            CommitAction.Produce => AclOperation.Write,
            CommitAction.Commit or CommitAction.Attempt => AclOperation.Read,
            _ => AclOperation.Describe,
        };
        return !allows(needed, AclResource.Topic, step.Topic)
            ? $"The user lacks the permission {needed} on the topic '{step.Topic}'."
            : step.Action != CommitAction.Produce && !allows(needed, AclResource.Group, step.Group)
            ? $"The user lacks the permission {needed} on the group '{step.Group}'."
            : null;
    }
}
