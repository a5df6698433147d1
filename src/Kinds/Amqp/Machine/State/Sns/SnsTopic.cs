using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>An SNS topic. It is an internal exchange whose arguments are its attributes and tags.</summary>
public sealed class SnsTopic(ExchangeDefinition exchange)
{
    /// <summary>The type of its exchange, which AMQP clients cannot declare.</summary>
    public const string ExchangeType = "x-sns";

    /// <summary>The attribute with the ARN that its creator got. Messages from transactions carry it.</summary>
    public const string Arn = "TopicArn";

    /// <summary>
    /// The attribute of a topic that an SNS client has created, from <see cref="FeatureLevel.RegionalTopics"/>.
    /// </summary>
    public const string Regional = "Regional";

    /// <summary>The longest name.</summary>
    public const int MaxNameLength = 256;

    /// <summary>Its name.</summary>
    public string Name => exchange.Name;

    /// <summary>True for a FIFO topic.</summary>
    public bool IsFifo => IsFifoName(Name);

    /// <summary>The attributes that were set.</summary>
    public IEnumerable<(string Name, string Value)> Attributes =>
        from one in exchange.Arguments.Fields()
        where one is { Value.Type: 'S', Name: not Regional }
        select (one.Name, one.Value.Text!);

    /// <summary>Its tags.</summary>
    public SortedDictionary<string, string> Tags => SqsAttributes.TagsIn(exchange.Arguments);

    /// <summary>The value of an attribute, or its default. It is empty if there is neither.</summary>
    public string this[string name] => exchange.Arguments[name]?.Text ?? name switch
    {
        "MaximumMessageSize" => "262144",
        "TracingConfig" => "PassThrough",
        "ContentBasedDeduplication" when IsFifo => "false",
        "FifoThroughputScope" when IsFifo => "Topic",
        _ => "",
    };

    /// <summary>True for the name of a FIFO topic or a FIFO queue.</summary>
    public static bool IsFifoName(string name) => name.EndsWith(".fifo", StringComparison.Ordinal);

    /// <summary>Returns a topic, or null.</summary>
    public static SnsTopic? Find(IStoreReader view, string name) =>
        QueueQueries.Exchange(view, QueueQueries.DefaultHost, name) is { IsSns: true } found ? new(found) : null;

    /// <summary>Returns the topics from a name on, in the order of their names.</summary>
    public static IEnumerable<SnsTopic> All(IStoreReader view, string from = "") => Rows
        .Scan(
            view, Rows.Named(RowKind.Exchange, QueueQueries.DefaultHost, from),
            Rows.EndOf(Rows.Named(RowKind.Exchange, QueueQueries.DefaultHost)), ExchangeDefinition.Read)
        .Where(static one => one.IsSns).Select(static one => new SnsTopic(one));

    /// <summary>Returns attributes with changes. An empty value removes its attribute.</summary>
    internal static FieldTable Changed(FieldTable attributes, FieldTable changes) => changes.Fields().Aggregate(
        attributes,
        static (all, one) => one.Value.Data.IsEmpty ? all.Without(one.Name) : all.With(one.Name, one.Value));
}
