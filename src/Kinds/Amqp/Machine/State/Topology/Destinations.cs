namespace Quorate.Amqp.Machine;

/// <summary>A namespace of exchanges and queues.</summary>
internal sealed class VirtualHost(string name)
{
    public string Name { get; } = name;

    public Dictionary<string, Exchange> Exchanges { get; } = new(StringComparer.Ordinal);

    /// <summary>It is among <see cref="Exchanges"/> only at the feature levels that have it.</summary>
    public Exchange Trace => field ??= new(ExchangeDefinition.Trace(Name), this);

    public Dictionary<string, LiveQueue> Queues { get; } = new(StringComparer.Ordinal);

    /// <summary>Its policies, in the order of their precedence. A change replaces the array.</summary>
    public StandingPolicy[] Policies { get; set; } = [];
}

/// <summary>A queue or an exchange in memory.</summary>
internal abstract class Destination(long id, VirtualHost host)
{
    public long Id { get; } = id;

    public VirtualHost Host { get; } = host;

    /// <summary>The bindings that lead here. Sort them wherever their order could change the state.</summary>
    public HashSet<Binding> Incoming { get; } = [];

    /// <summary>The last routing that has reached it.</summary>
    public long Visit { get; set; }
}

/// <summary>A binding in memory.</summary>
internal sealed class Binding(BindingDefinition definition, Exchange source, Destination destination)
{
    public BindingDefinition Definition { get; private set; } = definition;

    public Route? Route { get; private set; } = definition.Route();

    public Exchange Source { get; } = source;

    public Destination Destination { get; } = destination;

    public SnsSubscription Subscription =>
        ReferenceEquals(field?.Definition, Definition) ? field! : field = new(Definition);

    public HeaderPattern Pattern => field ??= new(Definition.Arguments);

    public void Redefine(BindingDefinition changed) => (Definition, Route) = (changed, changed.Route());
}

/// <summary>An exchange in memory.</summary>
internal sealed class Exchange : Destination
{
    public const string Delayed = "x-delayed-message";

    private (StandingPolicy[]? Of, string? Alternate) _policy;

    public Exchange(ExchangeDefinition definition, VirtualHost host)
        : base(definition.Id, host)
    {
        (Definition, Route) = (definition, definition.Route());
        (IsDelayed, IsSns) = (definition.Type == Delayed, definition.IsSns);
        Type = IsDelayed ? definition.Arguments["x-delayed-type"]?.Text ?? "" : definition.Type;
        Index = Type is "direct" or "topic" ? new(isTopic: Type == "topic") : null;
    }

    public ExchangeDefinition Definition { get; private set; }

    public Route? Route { get; private set; }

    public bool IsDelayed { get; }

    public bool IsSns { get; }

    /// <summary>The type by which it routes.</summary>
    public string Type { get; }

    /// <summary>Its bindings, by <see cref="KeyOf"/>.</summary>
    public Dictionary<string, Binding> Bindings { get; } = new(StringComparer.Ordinal);

    /// <summary>Finds its bindings by routing key; null if its type ignores the key.</summary>
    public RoutingIndex? Index { get; }

    public string? Alternate
    {
        get
        {
            if (_policy.Of != Host.Policies)
            {
                StandingPolicy? found = Array.Find(Host.Policies, one => one.Matches(Definition));
                _policy = (Host.Policies, found?.Definition[StandingPolicy.ExchangeKey]?.Text);
            }

            return Definition.Arguments[StandingPolicy.ExchangeKey]?.Text ?? _policy.Alternate ?? Definition.Alternate;
        }
    }

    public static bool IsPlainType(string? type) => type is "direct" or "fanout" or "topic" or "headers";

    public string KeyOf(BindingDefinition binding) => IsSns ? binding.Destination : binding.Identity();

    public void Redefine(ExchangeDefinition changed) => (Definition, Route) = (changed, changed.Route());
}

/// <summary>A queue in memory.</summary>
internal sealed class LiveQueue(QueueDefinition definition, QueueCounts counts, VirtualHost host)
    : Destination(definition.Id, host)
{
    public QueueDefinition Definition { get; private set; } = definition;

    public QueueSettings Settings { get; private set; } = definition.Settings();

    public Route? Route { get; private set; } = definition.Route();

    public QueueCounts Counts { get; } = counts;

    /// <summary>Its consumers, the oldest first.</summary>
    public List<Consumer> Consumers { get; } = [];

    /// <summary>
    /// The consumers that have room, in the order of their turns. It may also hold some without room, and which ones
    /// differs between replicas.
    /// </summary>
    public SortedSet<Consumer> Candidates { get; } = new(Consumer.ByTurn);

    /// <summary>Where its ready messages can be.</summary>
    public ReadyRanges Ranges { get; } = new();

    /// <summary>No ready message of the lowest priority has a smaller order. It differs between replicas.</summary>
    public long NormalFrom { get; set; }

    /// <summary>True while the dispatcher has it in its list.</summary>
    public bool IsMarked { get; set; }

    /// <summary>True if the oldest message has to go.</summary>
    public bool Overflows =>
        (Counts.Ready > Settings.MaxLength || Counts.ReadyBytes > Settings.MaxBytes) && !Settings.RejectsPublish;

    public bool Rejects(long size, long messages = 1)
    {
        if (Settings.KeepsDeadLetters) { (size, messages) = (size + Counts.DyingBytes, messages + Counts.Dying); }
        if (Settings.IsTyped)
        {
            (size, messages) = (size + Counts.DelayedBytes, messages + Counts.Delayed - Counts.Dying);
        }

        return Settings.RejectsPublish
            && (Counts.Ready + messages > Settings.MaxLength || Counts.ReadyBytes + size > Settings.MaxBytes);
    }

    /// <summary>Returns why it refuses a message of a size, to whose content SQS may object; otherwise null.</summary>
    /// <remarks>A queue that AMQP has declared takes whatever AMQP can publish, until SQS gives it a limit.</remarks>
    public string? ContentProblem(int size, string objection)
    {
        const string Limit = "MaximumMessageSize";
        if (Settings.IsSqs && objection.Length > 0) { return objection; }
        var attributes = new SqsAttributes(Definition);
        return (Settings.IsSqs || attributes.IsSet(Limit)) && size > attributes.Number(Limit)
            ? $"Its body and headers have {size} bytes, and the queue's {Limit} is {attributes[Limit]}."
            : null;
    }

    public void Redefine(QueueDefinition changed) =>
        (Definition, Settings, Route) = (changed, changed.Settings(), changed.Route());
}
