using System.Text.Json;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>An exchange or a queue of a definitions file.</summary>
/// <param name="Subject">What reports call it.</param>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Name">Its name.</param>
/// <param name="Arguments">The arguments with which it was declared.</param>
internal sealed record Resource(
    string Subject, string VirtualHost, string Name, Dictionary<string, JsonElement> Arguments)
{
    /// <summary>The type of the exchange or of the queue.</summary>
    public string Type { get; init; } = "";

    /// <summary>The field <c>durable</c>.</summary>
    public bool IsDurable { get; init; }

    /// <summary>The field <c>auto_delete</c>.</summary>
    public bool IsAutoDelete { get; init; }

    /// <summary>The field <c>internal</c> of an exchange.</summary>
    public bool IsInternal { get; init; }
}

/// <summary>A binding of a definitions file.</summary>
/// <param name="Subject">What reports call it.</param>
/// <param name="VirtualHost">Its virtual host.</param>
/// <param name="Source">The exchange.</param>
/// <param name="Destination">The queue or the exchange that gets the messages.</param>
/// <param name="IsToQueue">True if the destination is a queue.</param>
/// <param name="RoutingKey">Its key or pattern.</param>
/// <param name="Arguments">Its arguments.</param>
internal sealed record Link(
    string Subject, string VirtualHost, string Source, string Destination, bool IsToQueue, string RoutingKey,
    Dictionary<string, JsonElement> Arguments);

/// <summary>What RabbitMQ's definitions.json says about a cluster or about one virtual host.</summary>
internal sealed class DefinitionsFile
{
    /// <summary>The maximum size of a file.</summary>
    public const int MaxBytes = 16 * 1024 * 1024;

    /// <summary>The refusal of a larger file.</summary>
    public const string TooLarge = "The file exceeds 16 MiB. Export and import one virtual host at a time.";

    private const string NoUsers =
        "Users and permissions must be created with 'quorate user create' and 'quorate role grant-keyspace'.";

    private static readonly string[] Sections = ["vhosts", "exchanges", "queues", "bindings", "policies", "users"];

    private static readonly string[] Provenance =
    [
        "rabbit_version", "rabbitmq_version", "product_name", "product_version", "rabbitmq_definition_format",
        "original_cluster_name", "explanation",
    ];

    private static readonly string[] SystemExchanges =
        ["", "amq.direct", "amq.fanout", "amq.topic", "amq.headers", "amq.match"];

    private readonly string? _target;
    private readonly string? _implied;
    private readonly Dictionary<string, string> _defaultTypes = new(StringComparer.Ordinal);
    private readonly HashSet<(string VirtualHost, string Name, bool IsQueue)> _skipped = [];

    /// <summary>Reads a file. <see cref="Findings"/> then has its errors.</summary>
    /// <param name="json">The file.</param>
    /// <param name="virtualHost">The virtual host that the operator has named, or null.</param>
    public DefinitionsFile(JsonElement json, string? virtualHost)
    {
        if (json.ValueKind != JsonValueKind.Object || !Sections.Any(name => json.TryGetProperty(name, out _)))
        {
            throw ManagementException.Invalid(
                "The file has no definitions. It must be a JSON object with 'vhosts', 'exchanges', 'queues' or "
                + "'bindings', as 'rabbitmqctl export_definitions' writes it.");
        }

        Policies = new(Findings);
        var root = new FileObject(json, "the file", Findings);
        foreach (string name in Provenance) { root.Field(name); }
        string? original = root.Text("original_vhost_name");
        (_target, _implied) = (virtualHost, virtualHost ?? original);
        if (_implied is not null) { AddVirtualHost(_implied, root); }
        root.Each("vhosts", entry => AddVirtualHost(Allowed(entry, entry.Required("name")), entry, isListed: true));
        root.Each("exchanges", ReadExchange);
        root.Each("queues", ReadQueue);
        root.Each("bindings", ReadBinding);
        root.Each("policies", entry => ReadPolicy(Name(entry, "policy").VirtualHost, entry, isOperator: false));
        root.Each("parameters", ReadParameter);
        root.Each("global_parameters", static entry => Skip(entry, "parameter", "name", "Quorate has no parameters."));
        root.Each("users", static entry => Skip(entry, "user", "name", NoUsers));
        root.Each("permissions", static entry => Skip(entry, "permissions of", "user", NoUsers));
        root.Each("topic_permissions", static entry => Skip(entry, "topic permissions of", "user", NoUsers));
        root.ReportUnread();
    }

    /// <summary>Its errors, and what is left out.</summary>
    public Findings Findings { get; } = new();

    /// <summary>Its policies and operator policies.</summary>
    public Policies Policies { get; }

    /// <summary>The virtual hosts that it defines, each with its default queue type.</summary>
    public IReadOnlyDictionary<string, string> VirtualHosts => _defaultTypes;

    /// <summary>Its exchanges, without those that every virtual host has.</summary>
    public List<Resource> Exchanges { get; } = [];

    /// <summary>Its queues.</summary>
    public List<Resource> Queues { get; } = [];

    /// <summary>Its bindings.</summary>
    public List<Link> Bindings { get; } = [];

    private static void Skip(FileObject entry, string what, string field, string reason)
    {
        string place = entry.Text("vhost") is { } host ? $" in vhost '{host}'" : "";
        entry.Subject = $"{what} '{entry.Text(field)}'{place}";
        entry.Skip(reason);
    }

    private void AddVirtualHost(string name, FileObject entry, bool isListed = false)
    {
        const string NoMetadata = "Virtual hosts have no description, tags or limits.";
        if (isListed) { entry.Subject = $"vhost '{name}'"; }
        FileObject? metadata = entry.Inner("metadata");
        (string? inner, string? outer) = (metadata?.Text("default_queue_type"), entry.Text("default_queue_type"));
        _defaultTypes[name] = (inner ?? outer) is { } type and not "undefined" ? type : "classic";
        entry.SkipFields(NoMetadata, "description", "tags", "limits");
        metadata?.SkipFields(NoMetadata, "description", "tags");
        metadata?.ReportUnread();
    }

    private string Allowed(FileObject entry, string virtualHost)
    {
        if (_target is not null && virtualHost != _target)
        {
            entry.Error($"it belongs to vhost '{virtualHost}', not to '{_target}'; import it without naming a vhost");
        }

        return virtualHost;
    }

    private string VirtualHostOf(FileObject entry)
    {
        if ((entry.Text("vhost") ?? _implied) is { } name) { return Allowed(entry, name); }
        entry.Error("'vhost' is missing; name the virtual host with --vhost, or as /api/definitions/VHOST");
        return "/";
    }

    private (string VirtualHost, string Name) Name(FileObject entry, string what)
    {
        (string name, string virtualHost) = (entry.Required("name"), VirtualHostOf(entry));
        entry.Subject = $"{what} '{name}' in vhost '{virtualHost}'";
        return (virtualHost, name);
    }

    private Resource ReadResource(FileObject entry, string what)
    {
        (string virtualHost, string name) = Name(entry, what);
        return new(entry.Subject, virtualHost, name, entry.Table("arguments"))
        {
            IsDurable = entry.Flag("durable", otherwise: true),
            IsAutoDelete = entry.Flag("auto_delete"),
        };
    }

    private void ReadExchange(FileObject entry)
    {
        Resource exchange = ReadResource(entry, "exchange");
        exchange = exchange with { Type = entry.Required("type"), IsInternal = entry.Flag("internal") };
        string routing = exchange.Type == "x-delayed-message"
            ? exchange.Arguments.GetValueOrDefault("x-delayed-type").ToString()
            : exchange.Type;
        string? reason = routing.StartsWith("x-", StringComparison.Ordinal)
            ? $"The exchange type {routing} is not supported."
            : null;
        if (!SystemExchanges.Contains(exchange.Name)) { Add(Exchanges, exchange, entry, reason); }
    }

    private void ReadQueue(FileObject entry)
    {
        Resource queue = ReadResource(entry, "queue");
        string? listed = entry.Text("type");

        // Some versions of RabbitMQ store this word when a virtual host has no default type.
        if (queue.Arguments.GetValueOrDefault("x-queue-type").ToString() == "undefined")
        {
            queue.Arguments.Remove("x-queue-type");
        }

        string type = queue.Arguments.TryGetValue("x-queue-type", out JsonElement argument)
            ? argument.ToString()
            : listed ?? _defaultTypes.GetValueOrDefault(queue.VirtualHost, "classic");
        if (queue.Name.Length == 0 && entry.Field("name") is not null) { entry.Error("its name is empty"); }
        string? reason = type == "stream" ? "Stream queues are not supported. Use a Kafka topic."
            : entry.Flag("exclusive") ? "An exclusive queue belongs to its connection, which declares it again."
            : null;
        Add(Queues, queue with { Type = type }, entry, reason);
    }

    private void Add(List<Resource> list, Resource resource, FileObject entry, string? reasonToSkip)
    {
        reasonToSkip ??= resource.Name.StartsWith("amq.", StringComparison.Ordinal)
            ? "Names that begin with 'amq.' are reserved."
            : null;
        if (reasonToSkip is null) { list.Add(resource); }
        else
        {
            _skipped.Add((resource.VirtualHost, resource.Name, list == Queues));
            entry.Skip(reasonToSkip);
        }
    }

    private void ReadBinding(FileObject entry)
    {
        (string source, string destination) = (entry.Required("source"), entry.Required("destination"));
        (string virtualHost, string type) = (VirtualHostOf(entry), entry.Required("destination_type"));
        string key = entry.Text("routing_key") ?? "";
        entry.Subject = $"binding '{key}' from '{source}' to {type} '{destination}' in vhost '{virtualHost}'";
        if (type is not ("queue" or "exchange")) { entry.Error("'destination_type' must be queue or exchange"); }
        var link = new Link(
            entry.Subject, virtualHost, source, destination, type == "queue", key, entry.Table("arguments"));
        if (_skipped.Contains((virtualHost, source, false))
            || _skipped.Contains((virtualHost, destination, link.IsToQueue))
            || source.StartsWith("amq.rabbitmq.", StringComparison.Ordinal))
        {
            entry.Skip("The source or the destination of these bindings is not imported.");
        }
        else if (source.Length > 0 || !link.IsToQueue || key != destination) // Every queue has that binding.
        {
            Bindings.Add(link);
        }
    }

    private void ReadParameter(FileObject entry)
    {
        string component = entry.Required("component");
        string virtualHost = Name(entry, component.Replace('_', ' ')).VirtualHost;
        if (component != "operator_policy") { entry.Skip("Quorate has no shovels, federation or vhost limits."); }
        else if (entry.Inner("value") is not { } value) { entry.Error("'value' is missing"); }
        else
        {
            ReadPolicy(virtualHost, value, isOperator: true);
            value.ReportUnread();
        }
    }

    private void ReadPolicy(string virtualHost, FileObject entry, bool isOperator)
    {
        if (Policy.Read(entry) is not { } policy) { return; }
        Policies.Add(virtualHost, policy with { IsOperator = isOperator, Name = entry.Text("name") ?? "" });
    }
}
