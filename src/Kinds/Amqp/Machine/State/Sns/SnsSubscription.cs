using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A queue's subscription to an SNS topic. It is a binding whose arguments are its attributes.</summary>
public sealed class SnsSubscription(BindingDefinition binding)
{
    /// <summary>The attribute with the queue's ARN, as the client wrote it.</summary>
    public const string Endpoint = "Endpoint";

    /// <summary>The attribute with the name of the queue in the RedrivePolicy.</summary>
    public const string DeadLetterQueue = "DeadLetterQueue";

    /// <summary>Its binding. The source is the topic, and the destination is the queue.</summary>
    public BindingDefinition Definition => binding;

    /// <summary>The user that has created or last changed it; null without authentication.</summary>
    public string? Author => binding.Route()?.Author;

    internal bool IsRaw { get; } = binding.Arguments["RawMessageDelivery"]?.Text == "true";

    internal bool HasFilter { get; } = binding.Arguments["FilterPolicy"] is not null;

    internal FilterPolicy? Filter => HasFilter ? field ??= ParseFilter(out _) ?? throw Rows.Malformed() : null;

    internal Route? DeadLetterRoute => field ??= (binding with { Destination = this[DeadLetterQueue] }).Route();

    /// <summary>The routes to its queue and to its dead-letter queue, if they depend on an author.</summary>
    public IEnumerable<Route> Routes =>
        binding.Route() is not { } route ? [] : this[DeadLetterQueue].Length > 0 ? [route, DeadLetterRoute!] : [route];

    /// <summary>The value of an attribute, or its default. It is empty if there is neither.</summary>
    public string this[string name] => binding.Arguments[name]?.Text ?? name switch
    {
        "RawMessageDelivery" => "false",
        "FilterPolicyScope" => "MessageAttributes",
        _ => "",
    };

    /// <summary>Returns an id as a UUID. Its halves are at the two ends, which have no fixed bits.</summary>
    public static string TextOf(long id) => SqsIds.TextOf(new((ulong)id >> 32 << 32, (ulong)id & uint.MaxValue));

    /// <summary>Returns why a filter policy is invalid in any scope, or null.</summary>
    public static string? FilterProblem(string policy) =>
        FilterPolicy.Parse(policy, isOfBody: true, out string problem) is null ? problem : null;

    /// <summary>Returns a subscription of a topic by its id, or null.</summary>
    public static SnsSubscription? Find(IStoreReader view, string topic, long id) =>
        Rows.Find(view, KeyOf(id), BindingDefinition.Read) is { } found && found.Source == topic
        && SnsTopic.Find(view, topic) is not null
            ? new(found)
            : null;

    /// <summary>Returns the subscriptions of a topic, or of all topics, in the order of their ids.</summary>
    public static IEnumerable<SnsSubscription> All(IStoreReader view, SnsTopic? topic = null, long from = 0) => Rows
        .Scan(view, KeyOf(from), KeyOf(-1), BindingDefinition.Read)
        .Where(one => (topic ?? SnsTopic.Find(view, one.Source))?.Name == one.Source)
        .Select(static one => new SnsSubscription(one));

    internal string ArnIn(SnsTopic topic) => $"{topic[SnsTopic.Arn]}:{TextOf(binding.Id)}";

    internal FilterPolicy? ParseFilter(out string problem) =>
        FilterPolicy.Parse(this["FilterPolicy"], isOfBody: this["FilterPolicyScope"] == "MessageBody", out problem);

    private static byte[] KeyOf(long id) =>
        new BindingDefinition(id, QueueQueries.DefaultHost, "", "", IsToExchange: false, "", default).Key;
}
