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
            locks.Add(OffsetLocks.NameOf(step.Group, step.Topic, step.Partition), step.Action == CommitAction.Commit);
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
        foreach ((int position, CommitStep condition) in steps[true].Index())
        {
            if ((Committed(condition)?.Offset ?? -1) != condition.Offset) { FailedConditions.Add(results, position); }
        }

        if (results.Length > 0 && run.Mode != PartMode.Settle) { return TransactionStatus.ConditionFailed; }
        var batches = new Queue<ByteWriter>();
        foreach (CommitStep step in steps[false].Where(static step => step.Record is not null))
        {
            var batch = new ByteWriter();
            RecordBatch.Write(batch, [step.Record! with { Time = state.Time }]);
            string? problem =
                run.Mode == PartMode.Decide ? ProblemOf(step, batch.Length) : "Only a coordinator appends.";
            if (problem is not null) { return Refuse(results, TransactionStatus.Invalid, problem); }
            batches.Enqueue(batch);
        }

        var written = new Dictionary<(string, string, int), long>();
        foreach (CommitStep step in steps[false])
        {
            long offset = -1;
            if (step.Action == CommitAction.Produce)
            {
                offset = Append(step, batches.Dequeue().Written);
            }
            else if (step.Action == CommitAction.Commit)
            {
                written[(step.Group, step.Topic, step.Partition)] = step.Offset;
                if (run.Mode != PartMode.Trial) { Commit(step); }
            }
            else if (!written.TryGetValue((step.Group, step.Topic, step.Partition), out offset))
            {
                offset = Committed(step)?.Offset ?? -1;
            }

            new CommitResult(step.Action, step.Topic, step.Partition, offset).Write(results);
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
        state.Begin(store, command.Index, command.Clock, command.StampedAt.UnixMilliseconds);
        (state.IsFull, state.Level) = (isFull(), command.Level);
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
        OffsetBook.Commit(state, step.Group, new(step.Topic, step.Partition, step.Offset, Epoch: -1, Metadata: ""));
    }

    private string? ProblemOf(CommitStep step, int batchBytes)
    {
        TopicRules rules = TopicOf(step)!.Rules;
        return batchBytes > rules.MostBatchBytes ? $"The record exceeds max.message.bytes of the topic '{step.Topic}'."
            : rules.Compacts && step.Record!.Key is null ? $"The topic '{step.Topic}' is compacted, so it needs keys."
            : null;
    }

    private long Append(CommitStep step, ReadOnlySpan<byte> batch)
    {
        Topic topic = TopicOf(step)!;
        AppendResult appended = Produce.Append(
            state, topic, state.Partitions.Of(state.Store, topic.Partitions[step.Partition]),
            new() { Bytes = batch, Summary = new(state.Time, HasAllKeys: step.Record!.Key is not null) });
        Invariant.Holds(appended.Error == StreamError.None, $"{appended.Error} after the checks");
        return appended.Offset;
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
            CommitAction.Commit => AclOperation.Read,
            _ => AclOperation.Describe,
        };
        return !allows(needed, AclResource.Topic, step.Topic)
            ? $"The user lacks the permission {needed} on the topic '{step.Topic}'."
            : step.Action != CommitAction.Produce && !allows(needed, AclResource.Group, step.Group)
            ? $"The user lacks the permission {needed} on the group '{step.Group}'."
            : null;
    }
}
