using System.Text.Json;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on the subscriptions of SNS topics. They need the rights of a binding.</summary>
public static class SubscriptionOperations
{
    private const int MaxSubscriptions = 1000;
    private const int MaxFilters = 200;

    /// <summary>Subscribes a queue, or checks that its subscription has these attributes. Returns the id.</summary>
    public static void Subscribe(this BatchWriter batch, string topic, string queue, FieldTable attributes)
    {
        ByteWriter to = batch.Add(Op.Subscribe);
        to.Text(topic);
        to.Text(queue);
        to.Table(attributes);
    }

    /// <summary>Sets attributes of a subscription. An empty one is removed.</summary>
    public static void ChangeSubscription(this BatchWriter batch, string topic, long id, FieldTable attributes)
    {
        ByteWriter to = batch.Add(Op.ChangeSubscription);
        to.Text(topic);
        to.VarInt(id);
        to.Table(attributes);
    }

    /// <summary>Deletes a subscription, if it exists.</summary>
    public static void Unsubscribe(this BatchWriter batch, string topic, long id)
    {
        ByteWriter to = batch.Add(Op.Unsubscribe);
        to.Text(topic);
        to.VarInt(id);
    }

    internal static OpResult Subscribe(QueueState state, string name, ref ByteReader from)
    {
        (string queue, FieldTable wanted) = (from.CleanName(), from.Table());
        if (!from.AtEnd || queue.Length == 0 || !TopicOperations.AreTexts(wanted)) { return Refusals.Malformed; }
        OpResult? refusal = TopicOperations.Find(state, name, Need.Any, out Exchange topic)
            ?? Guards.CheckQueue(state, queue, Need.Any);
        if (refusal is not null) { return refusal.Value; }
        if (topic.Bindings.GetValueOrDefault(queue) is not { } current) { return Save(state, topic, queue, wanted); }
        SnsSubscription old = current.Subscription;
        wanted = wanted.Without(SnsSubscription.Endpoint);
        if (!wanted.Fields().TrueForAll(one => IsSame(old[one.Name], one.Value.Text!)))
        {
            return SqsFault.InvalidParameter.Because(
                "Attributes Reason: Subscription already exists with different attributes");
        }

        bool isPaused = old.Routes.Any(state.IsPaused);
        return isPaused ? Save(state, topic, queue, default) : OpResult.Done(current.Definition.Id);
    }

    internal static OpResult Change(QueueState state, string name, ref ByteReader from)
    {
        (long id, FieldTable changes) = (from.VarInt(), from.Table());
        if (!from.AtEnd || !TopicOperations.AreTexts(changes)) { return Refusals.Malformed; }
        return Guards.CheckTopic(state, name, Need.Read) ?? (Find(state, name, id) is { } found
            ? Save(state, found.Source, found.Definition.Destination, changes)
            : SqsFault.NotFound.Because("Subscription does not exist"));
    }

    // Either end can give a subscription up.
    internal static OpResult Unsubscribe(QueueState state, string name, ref ByteReader from)
    {
        long id = from.VarInt();
        if (!from.AtEnd) { return Refusals.Malformed; }
        Binding? found = Find(state, name, id);
        if (found is null) { return Guards.CheckTopic(state, name, Need.Any) ?? default; }
        if (!state.Rights.MayManage(state.Host.Name, found.Definition.Destination)
            && Guards.CheckTopic(state, name, Need.Manage) is { } refusal)
        {
            return refusal;
        }

        state.Topology.RemoveBindings([found]);
        return default;
    }

    private static Binding? Find(QueueState state, string topic, long id) =>
        TopicOperations.Find(state, topic)?.Bindings.Values.FirstOrDefault(one => one.Definition.Id == id);

    private static bool IsSame(string one, string other)
    {
        try
        {
            return one == other || JsonElement.DeepEquals(JsonElement.Parse(one), JsonElement.Parse(other));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return false;
        }
    }

    private static OpResult Save(QueueState state, Exchange topic, string queue, FieldTable changes)
    {
        Binding? current = topic.Bindings.GetValueOrDefault(queue);
        var next = new BindingDefinition(
            0, state.Host.Name, topic.Definition.Name, queue, IsToExchange: false, RoutingKey: "",
            SnsTopic.Changed(current?.Definition.Arguments ?? default, changes));
        var subscription = new SnsSubscription(next);
        OpResult? refusal = Guards.CheckTopic(state, next.Source, Need.Read)
            ?? Guards.CheckQueue(state, queue, Need.Manage)
            ?? CheckTarget(state, next.Source, queue)
            ?? CheckTarget(state, next.Source, subscription[SnsSubscription.DeadLetterQueue])
            ?? CheckDeadLetterType(state, queue, changes[SnsSubscription.DeadLetterQueue]?.Text)
            ?? CheckLimits(subscription, [.. topic.Bindings.Values.Where(one => one != current)])
            ?? Guards.CheckDeclare(state, next.Weight - (current?.Definition.Weight ?? 0));
        if (refusal is not null) { return refusal.Value; }
        long id = current?.Definition.Id ?? state.NextId();
        if (current is not null) { state.Topology.RemoveBindings([current]); }
        state.Topology.Add(next with { Id = id, Author = state.Author });
        return OpResult.Done(id);
    }

    private static OpResult? CheckTarget(QueueState state, string topic, string queue) => queue.Length == 0 ? null
        : Guards.IsReserved(queue) ? SqsFault.InvalidParameter.Because("A server-named queue cannot subscribe.")
        : SnsTopic.IsFifoName(queue) && !SnsTopic.IsFifoName(topic)
            ? SqsFault.InvalidParameter.Because("FIFO SQS Queues can not be subscribed to standard SNS topics.")
        : Guards.CheckQueue(state, queue, Need.Write);

    private static OpResult? CheckDeadLetterType(QueueState state, string queue, string? target) =>
        state.Has(FeatureLevel.AmazonQueueRules) && SnsTopic.IsFifoName(queue) && target is { Length: > 0 }
        && !SnsTopic.IsFifoName(target)
            ? SqsFault.InvalidParameter.Because(
                "RedrivePolicy: must use a FIFO queue as DLQ for a FIFO Subscription to a FIFO Topic.")
            : null;

    private static OpResult? CheckLimits(SnsSubscription next, Binding[] others) =>
        others.Length >= MaxSubscriptions
            ? SqsFault.SubscriptionLimitExceeded.Because($"A topic can have at most {MaxSubscriptions} subscriptions.")
        : !next.HasFilter ? null
        : next.ParseFilter(out string problem) is null ? SqsFault.InvalidParameter.Because($"FilterPolicy: {problem}")
        : others.Count(static one => one.Subscription.HasFilter) >= MaxFilters
            ? SqsFault.FilterPolicyLimitExceeded.Because($"A topic can have at most {MaxFilters} filter policies.")
        : null;
}
