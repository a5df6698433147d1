using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on attributes, tags and access keys. The door checks the form of each value.</summary>
public static class SqsQueueOperations
{
    /// <summary>The maximum number of tags of a queue.</summary>
    public const int MaxTags = 50;

    private const string RetentionSeconds = "345600"; // Four days.

    /// <summary>Creates a queue, or checks that the existing one has these attributes.</summary>
    public static void CreateQueue(
        this BatchWriter batch, string name, FieldTable attributes, params IEnumerable<(string, string?)> tags) =>
        Write(batch.Add(Op.CreateQueue), name, attributes, tags);

    /// <summary>Sets attributes and tags. An empty attribute and a null tag are removed.</summary>
    public static void ChangeQueue(
        this BatchWriter batch, string name, FieldTable attributes, params IEnumerable<(string, string?)> tags) =>
        Write(batch.Add(Op.ChangeQueue), name, attributes, tags);

    /// <summary>Changes an access key. Returns a <see cref="KeyChangeResult"/> and the time.</summary>
    public static void ChangeAccessKey(this BatchWriter batch, AccessKeyChange change) =>
        change.Write(batch.Add(Op.ChangeAccessKey));

    internal static OpResult ChangeAccessKey(QueueState state, ref ByteReader from)
    {
        var change = AccessKeyChange.Read(ref from);
        return !from.AtEnd ? Refusals.Malformed
            : !state.Rights.IsRoot ? Refusals.Denied(state, "write", "the access keys")
            : OpResult.Done((long)QueueQueries.AccessKeys.Apply(state.Store, change, state.Now), state.Now);
    }

    internal static OpResult Define(QueueState state, ref ByteReader from, bool creates)
    {
        (string name, FieldTable changes) = (from.CleanName(), from.Table());
        var tagChanges = new List<(string Key, string? Value)>();
        while (from.Remaining > 0) { tagChanges.Add((from.Text(), from.Bool() ? from.Text() : null)); }
        if (!from.AtEnd || changes.Fields().Exists(static one => !System.Text.Ascii.IsValid(one.Name)))
        {
            return Refusals.Malformed;
        }

        OpResult? refusal = Guards.FindQueue(state, name, creates ? Need.Any : Need.Manage, out LiveQueue queue);
        if (refusal is { } failure && !(creates && failure.Code == ReplyCode.NotFound)) { return failure; }
        if (creates && refusal is null)
        {
            var current = new SqsAttributes(queue.Definition);
            bool takesEither = state.Has(FeatureLevel.AmazonQueueRules) && !current.IsSet(SqsAttributes.Encryption);
            return Compare(current, Compared(state, takesEither ? changes.Without(SqsAttributes.Encryption) : changes));
        }

        QueueDefinition old = !creates ? queue.Definition : new(
            0, state.Host.Name, name, Traits.Durable, 0, state.Now, default,
            SqsAttributes.WithChanges(
                FieldTable.Of((QueueSettings.Sqs, FieldValue.Of(true))),
                SqsAttributes.Table((SqsAttributes.Retention, RetentionSeconds)), state.Now));
        SortedDictionary<string, string> tags = new SqsAttributes(old).Tags();
        foreach ((string key, string? value) in tagChanges)
        {
            if (value is null) { tags.Remove(key); }
            else { tags[key] = value; }
        }

        if (tags.Count > MaxTags)
        {
            return SqsFault.InvalidParameterValue.Because($"Too many tags added for queue {name}.");
        }

        FieldTable policy = changes.IsEmpty ? old.Policy : SqsAttributes.WithChanges(old.Policy, changes, state.Now);
        QueueDefinition next = old with { Policy = SqsAttributes.WithTags(policy, tags) };
        return !creates && new SqsAttributes(old).IsFifo != new SqsAttributes(next).IsFifo
            ? SqsFault.InvalidAttributeValue.Because(
                "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.")
            : Check(state, next, changes)
                ?? QueueOperations.Declare(state, name, old.Traits, old.Arguments, next.Policy);
    }

    internal static void Write(ByteWriter to, string name, FieldTable attributes, IEnumerable<(string, string?)> tags)
    {
        to.Text(name);
        to.Table(attributes);
        foreach ((string key, string? value) in tags)
        {
            to.Text(key);
            to.Bool(value is not null);
            if (value is not null) { to.Text(value); }
        }
    }

    // All regions and accounts name the same queues.
    private static FieldTable Compared(QueueState state, FieldTable attributes) =>
        !state.Has(FeatureLevel.SqsDetails) ? attributes
        : attributes.Without(SqsAttributes.RedrivePolicy + SqsAttributes.Arns)
            .Without(SqsAttributes.RedriveAllowPolicy + SqsAttributes.Arns);

    private static OpResult Compare(SqsAttributes current, FieldTable wanted) =>
        wanted.Fields().Find(one => current[one.Name] != one.Value.Text).Name is not { } name
            ? default
            : SqsFault.QueueNameExists.Because(
                $"A queue already exists with the same name and a different value for attribute {name}");

    private static OpResult? Check(QueueState state, QueueDefinition queue, FieldTable changes)
    {
        var attributes = new SqsAttributes(queue);
        if (!attributes.IsFifo
            && changes.Fields().Find(static one => SqsAttributes.IsOfFifo(one.Name)).Name is { } name)
        {
            return SqsFault.InvalidAttributeName.Because($"Unknown Attribute {name}.");
        }

        if (attributes["FifoThroughputLimit"] == "perMessageGroupId" && attributes["DeduplicationScope"] == "queue")
        {
            return SqsFault.InvalidAttributeValue.Because(
                "Invalid value for the parameter FifoThroughputLimit. Reason: To set FifoThroughputLimit to "
                + "perMessageGroupId, the DeduplicationScope must be messageGroup.");
        }

        if (changes[SqsAttributes.RedrivePolicy]?.Text?.Split('\n') is not [_, var target]) { return null; }
        return Guards.CheckQueue(state, target, Need.Write) ?? (RedriveProblem(state, queue, target) is { } problem
            ? SqsFault.InvalidParameterValue.Because($"The parameter RedrivePolicy is invalid. Reason: {problem}")
            : null);
    }

    private static string? RedriveProblem(QueueState state, QueueDefinition source, string name)
    {
        if (name == source.Name && !state.Has(FeatureLevel.AmazonQueueRules))
        {
            return "A queue cannot be its own dead-letter queue.";
        }

        if (state.Host.Queues.GetValueOrDefault(name) is not { } target)
        {
            return "Dead letter target does not exist.";
        }

        string[] allowed = new SqsAttributes(target.Definition)[SqsAttributes.RedriveAllowPolicy].Split('\n');
        return source.Arguments["x-dead-letter-exchange"] is not null
            || source.Arguments["x-delivery-limit"] is not null
                ? "An AMQP client has declared the queue with a dead-letter exchange or a delivery limit."
            : target.Settings.IsFifo != new SqsAttributes(source).IsFifo
                ? "Dead-letter queue must be same type of queue as the source."
            : allowed[0] == "denyAll" || (allowed[0] == "byQueue" && !allowed.Skip(1).Contains(source.Name))
                ? "The RedriveAllowPolicy of the dead-letter queue does not permit this source queue."
            : null;
    }
}
