using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on SNS topics. The door checks the form of each value.</summary>
public static class TopicOperations
{
    /// <summary>Creates a topic, or checks that the existing one has these attributes and tags.</summary>
    public static void CreateTopic(
        this BatchWriter batch, string name, FieldTable attributes, params IEnumerable<(string, string?)> tags) =>
        SqsQueueOperations.Write(batch.Add(Op.CreateTopic), name, attributes, tags);

    /// <summary>Sets attributes and tags. An empty attribute and a null tag are removed.</summary>
    public static void ChangeTopic(
        this BatchWriter batch, string name, FieldTable attributes, params IEnumerable<(string, string?)> tags) =>
        SqsQueueOperations.Write(batch.Add(Op.ChangeTopic), name, attributes, tags);

    /// <summary>Deletes a topic and its subscriptions, if it exists.</summary>
    public static void DeleteTopic(this BatchWriter batch, string name) => batch.Add(Op.DeleteTopic).Text(name);

    /// <summary>Publishes messages. If one does not fit the attributes of the topic, none is published.</summary>
    public static void PublishToTopic(
        this BatchWriter batch, string topic, bool isBatch, params IEnumerable<TopicMessage> messages)
    {
        ByteWriter to = batch.Add(Op.PublishToTopic);
        to.Text(topic);
        to.Bool(isBatch);
        foreach (TopicMessage message in messages) { message.Write(to); }
    }

    /// <summary>Divides the result of a publish. Each message has a failure, or its time and its number.</summary>
    public static IEnumerable<OpResult> Published(OpResult result) => result.Numbers.Chunk(2).Zip(
        result.Text.Split('\n'),
        static (numbers, text) => text.Length == 0 ? OpResult.Done(numbers) : ((SqsFault)numbers[0]).Because(text));

    internal static Exchange? Find(QueueState state, string name) =>
        state.Topology.Host(QueueQueries.DefaultHost)!.Exchanges.GetValueOrDefault(name) is { IsSns: true } topic
            ? topic
            : null;

    /// <summary>Finds a topic that the sender may use.</summary>
    internal static OpResult? Find(QueueState state, string name, Need need, out Exchange topic)
    {
        topic = Find(state, name)!;
        return Guards.CheckTopic(state, name, need)
            ?? (topic is null ? SqsFault.NotFound.Because("Topic does not exist") : null);
    }

    internal static bool AreTexts(FieldTable attributes) =>
        attributes.Fields().TrueForAll(static one => Ascii.IsValid(one.Name) && one.Value.Type == 'S');

    internal static OpResult Run(QueueState state, Op operation, ref ByteReader from)
    {
        string name = from.Text();
        bool isValid = name.Length is > 0 and <= SnsTopic.MaxNameLength && state.Host.Name == QueueQueries.DefaultHost;
        return !isValid ? Refusals.Malformed : operation switch
        {
            Op.CreateTopic or Op.ChangeTopic => Define(state, name, ref from, creates: operation == Op.CreateTopic),
            Op.DeleteTopic => from.AtEnd ? Delete(state, name) : Refusals.Malformed,
            Op.Subscribe => SubscriptionOperations.Subscribe(state, name, ref from),
            Op.ChangeSubscription => SubscriptionOperations.Change(state, name, ref from),
            Op.Unsubscribe => SubscriptionOperations.Unsubscribe(state, name, ref from),
            _ => Publish(state, name, ref from),
        };
    }

    private static OpResult Define(QueueState state, string name, ref ByteReader from, bool creates)
    {
        (FieldTable changes, Exchange? current) = (from.Table(), Find(state, name));
        SortedDictionary<string, string> tags = SqsAttributes.TagsIn(current?.Definition.Arguments ?? default);
        while (from.Remaining > 0)
        {
            string key = from.Text();
            if (from.Bool()) { tags[key] = from.Text(); }
            else { tags.Remove(key); }
        }

        if (!from.AtEnd || !AreTexts(changes)) { return Refusals.Malformed; }
        if (creates && current is not null)
        {
            return Guards.CheckTopic(state, name, Need.Any) ?? Compare(new(current.Definition), changes, tags);
        }

        OpResult? refusal =
            creates ? Guards.CheckTopic(state, name, Need.Manage) : Find(state, name, Need.Manage, out _);
        if (refusal is not null) { return refusal.Value; }
        if (creates && (state.Host.Exchanges.ContainsKey(name) || Guards.IsReserved(name)))
        {
            return SqsFault.InvalidParameter.Because("The name belongs to an AMQP exchange. Choose another one.");
        }

        if (tags.Count > SqsQueueOperations.MaxTags)
        {
            return SqsFault.TagLimitExceeded.Because($"A topic can have at most {SqsQueueOperations.MaxTags} tags.");
        }

        var next = new ExchangeDefinition(
            current?.Id ?? 0, state.Host.Name, name, SnsTopic.ExchangeType, Traits.Durable | Traits.Internal,
            SqsAttributes.WithTags(SnsTopic.Changed(current?.Definition.Arguments ?? default, changes), tags), default);
        if (Guards.CheckDeclare(state, next.Weight - (current?.Definition.Weight ?? 0)) is { } full) { return full; }
        if (current is null) { state.Topology.Add(next with { Id = state.NextId() }); }
        else { state.Topology.Redefine(current, next); }
        return default;
    }

    // All regions and accounts name the same topics.
    private static OpResult Compare(SnsTopic topic, FieldTable wanted, SortedDictionary<string, string> tags) =>
        wanted.Without(SnsTopic.Arn).Without(SnsTopic.Regional).Fields()
            .Exists(one => topic[one.Name] != one.Value.Text)
            ? SqsFault.InvalidParameter.Because("Attributes Reason: Topic already exists with different attributes")
        : !tags.SequenceEqual(topic.Tags)
            ? SqsFault.InvalidParameter.Because("Tags Reason: Topic already exists with different tags")
        : default;

    private static OpResult Delete(QueueState state, string name)
    {
        if (Guards.CheckTopic(state, name, Need.Manage) is { } refusal) { return refusal; }
        if (Find(state, name) is { } topic) { state.Topology.Delete(topic); }
        return default;
    }

    private static OpResult Publish(QueueState state, string name, ref ByteReader from)
    {
        (bool isBatch, List<TopicMessage> messages) = (from.Bool(), []);
        while (from.Remaining > 0 && messages.Count < SqsMessageOperations.MaxBatch)
        {
            messages.Add(TopicMessage.Read(ref from));
        }

        if (!from.AtEnd) { return Refusals.Malformed; }
        OpResult? refusal = Find(state, name, Need.Write, out Exchange topic)
            ?? FanOut.Check(new(topic.Definition), isBatch, messages);
        if (refusal is not null) { return refusal.Value; }
        if (state.IsShort) { return new(Outcome.NoSpace); }
        (List<long> numbers, List<string> problems, var budget) = ([], [], new FilterBudget());
        foreach (TopicMessage message in messages)
        {
            var fanOut = new FanOut(state, topic, message);
            OpResult? failure = fanOut.Plan(budget);
            long[] pair = failure is { Numbers: [long fault] } ? [fault, 0] : fanOut.Deliver();
            numbers.AddRange(pair);
            problems.Add(failure?.Text ?? "");
        }

        return new() { Numbers = [.. numbers], Text = string.Join('\n', problems) };
    }
}
