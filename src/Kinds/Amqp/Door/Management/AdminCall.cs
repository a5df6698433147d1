using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>One call of the management API, the console or the command line, whose sender is known.</summary>
/// <param name="Node">This member.</param>
/// <param name="Shard">The keyspace's shard.</param>
/// <param name="View">A linearizable view, which ends with the call.</param>
/// <param name="Caller">The sender.</param>
/// <param name="Json">Gets the response.</param>
/// <param name="Stop">Cancelled when the client gives up.</param>
internal sealed record AdminCall(
    INodeClient Node, ShardId Shard, IReadView View, KvCaller Caller, Utf8JsonWriter Json, CancellationToken Stop)
{
    private readonly Dictionary<string, StandingPolicy[]> _policies = new(StringComparer.Ordinal);

    /// <summary>The sender's rights in the view. The machine checks each change again.</summary>
    public QueueRights Rights { get; } = QueueRights.Of(View, Caller, new());

    /// <summary>What the call is about.</summary>
    public Target Target { get; init; }

    /// <summary>Its other fields, or the definitions of an import.</summary>
    public JsonElement Fields { get; init; }

    /// <summary>True if the request is a step of a seed file.</summary>
    public bool IsOfSeed { get; init; }

    /// <summary>The Unix time in milliseconds, to which ages and rates refer.</summary>
    public long Now { get; } = Node.AgreedTime.ToUnixTimeMilliseconds();

    /// <summary>False while members of an earlier release keep the machine from counting rates.</summary>
    public bool HasRates => Node.Level >= FeatureLevel.QueueStatistics;

    /// <summary>The unacknowledged messages of the view.</summary>
    public HeldMessages Held => field ??= new(View);

    /// <summary>Judges the routes of the view.</summary>
    public RouteRights Routes => field ??= new();

    /// <summary>The members of the cluster.</summary>
    public MemberNames Members => field ??= MemberNames.Of(Node);

    /// <summary>True if the call has created something.</summary>
    public bool HasCreated { get; set; }

    /// <summary>The relative address of a new binding.</summary>
    public string? Location { get; set; }

    /// <summary>True if the response reports a failed health check.</summary>
    public bool IsUnhealthy { get; set; }

    /// <summary>Returns a field, or null if it is absent or null.</summary>
    public JsonElement? Field(string name) => Fields.ValueKind == JsonValueKind.Object
        && Fields.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

    /// <summary>Returns a field that is a string, or null.</summary>
    public string? Text(string name) => RequestBody.Text(Fields, name);

    /// <summary>Returns a string that must be present.</summary>
    public string Required(string name) =>
        Text(name) ?? throw ManagementException.Invalid($"The request needs the string '{name}'.");

    /// <summary>Returns a Boolean. rabbitmqadmin sends these and numbers in quotes.</summary>
    public bool Flag(string name, bool otherwise = false) => Field(name) is not { } value ? otherwise
        : bool.TryParse(value.ToString(), out bool flag) ? flag
        : throw ManagementException.Invalid($"'{name}' must be true or false.");

    /// <summary>Returns a positive number, or null if the field is absent.</summary>
    public long? Number(string name) => Field(name) is not { } value ? null
        : long.TryParse(value.ToString(), CultureInfo.InvariantCulture, out long number) && number > 0 ? number
        : throw ManagementException.Invalid($"'{name}' must be a positive whole number.");

    /// <summary>Returns the field <c>count</c>, limited to a maximum.</summary>
    public int Count(int max) => (int)Math.Min(Number("count") ?? max, max);

    /// <summary>Returns an object as a table, which is empty if the field is absent.</summary>
    public FieldTable Table(string name) => Field(name) is { } value ? FieldJson.ToTable(name, value) : default;

    /// <summary>Returns the milliseconds since a Unix time, or null.</summary>
    public long? AgeOf(long? time) => time > Now ? 0 : Now - time;

    /// <summary>Refuses the call unless all members know a rule of <see cref="FeatureLevel"/>.</summary>
    public void Require(int rule)
    {
        if (Node.Level < rule)
        {
            throw new ManagementException(501, "This call works once all members are upgraded.");
        }
    }

    /// <summary>Returns the target's virtual host, or the default one.</summary>
    public string VirtualHost() => Enter(Target.VirtualHost ?? QueueQueries.DefaultHost);

    /// <summary>Returns the target's virtual host, or all that the sender may use if it names none.</summary>
    public IEnumerable<string> VirtualHosts() => Target.VirtualHost is not { } name
        ? QueueQueries.VirtualHosts(View).Where(Rights.MayEnter).Order(StringComparer.Ordinal)
        : [Enter(name)];

    /// <summary>Returns the queues of a virtual host that the sender may see, from a name on.</summary>
    public IEnumerable<QueueDefinition> QueuesOf(string virtualHost, string from = "") =>
        QueueQueries.Queues(View, virtualHost, from).Where(queue => Rights.MaySee(virtualHost, queue.Name));

    /// <summary>Returns only the names of those queues, which costs less.</summary>
    public IEnumerable<string> QueueNamesOf(string virtualHost) =>
        QueueQueries.QueueNames(View, virtualHost).Where(name => Rights.MaySee(virtualHost, name));

    /// <summary>Returns the bindings of a virtual host of which the sender may see both ends.</summary>
    public IEnumerable<BindingDefinition> BindingsOf(string virtualHost) => QueueQueries.Bindings(View, virtualHost)
        .Where(one => Rights.MaySee(virtualHost, one.Source) && Rights.MaySee(virtualHost, one.Destination));

    /// <summary>As in RabbitMQ, only an administrator learns about the connections of other users.</summary>
    public bool MaySee(Connection? connection) => Rights.IsRoot || connection?.Caller.User == Caller.User;

    /// <summary>Returns the connections that the sender may see.</summary>
    public IEnumerable<Connection> Connections() => QueueQueries.Connections(View).Where(one => MaySee(one));

    /// <summary>Returns an exchange of the target's virtual host.</summary>
    public ExchangeDefinition Exchange(string name)
    {
        string host = VirtualHost();
        return !Rights.MaySee(host, name) ? throw Denied($"the exchange '{name}' in vhost '{host}'")
            : QueueQueries.Exchange(View, host, name)
            ?? throw ManagementException.NotFound($"There is no exchange '{name}' in vhost '{host}'.");
    }

    /// <summary>Returns the exchanges of a virtual host that the sender may see.</summary>
    public IEnumerable<ExchangeDefinition> ExchangesOf(string virtualHost) =>
        QueueQueries.Exchanges(View, virtualHost).Where(exchange => Rights.MaySee(virtualHost, exchange.Name));

    /// <summary>Returns the target's queue. Only a user with a right to it learns whether it exists.</summary>
    public QueueDefinition Queue()
    {
        (string host, string name) = (VirtualHost(), Target.Queue ?? "");
        return !Rights.MaySee(host, name) ? throw Denied($"the queue '{name}' in vhost '{host}'")
            : QueueQueries.Queue(View, host, name) ?? throw ManagementException.NotFound(
                $"There is no queue '{name}' in vhost '{host}'. 'quorate queue list' shows the queues.");
    }

    /// <summary>Returns the target's queue, if the sender may read its messages.</summary>
    public QueueDefinition ReadableQueue() => Queue() is var queue && Rights.MayRead(queue.VirtualHost, queue.Name)
        ? queue
        : throw Denied("reading this queue");

    /// <summary>Returns the standing policies of a virtual host, in the order of their precedence.</summary>
    public StandingPolicy[] PoliciesOf(string virtualHost) =>
        _policies.GetValueOrDefault(virtualHost) ?? (_policies[virtualHost] = StandingPolicy.Of(View, virtualHost));

    /// <summary>Returns the standing policy of an exchange, or null.</summary>
    public StandingPolicy? PolicyOf(ExchangeDefinition exchange) =>
        Array.Find(PoliciesOf(exchange.VirtualHost), one => one.Matches(exchange));

    /// <summary>Returns the counts of a queue of the view.</summary>
    public QueueCounts CountsOf(QueueDefinition queue) => QueueQueries.Counts(View, queue.Id)!;

    /// <summary>Returns the refusal of access to something.</summary>
    public ManagementException Denied(string what) =>
        ManagementException.Denied($"The user '{ClusterUser.Shown(Caller.User)}' has no permission for {what}.");

    /// <summary>Runs one operation of the machine, and returns its numbers.</summary>
    public async ValueTask<OpResult> RunAsync(string virtualHost, Action<BatchWriter> write)
    {
        var batch = new BatchWriter(virtualHost, Caller);
        write(batch);
        OpResult result;
        try
        {
            result = (await RunAsync(batch).ConfigureAwait(false))[0];
        }
        catch (ManagementException e) when (e.Outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota)
        {
            // The machine accepts declares and redrives without space.
            result = (await RunAsync(batch, withoutGrowth: true).ConfigureAwait(false))[0];
            if (result.Outcome == Outcome.NoSpace) { throw; }
        }

        return result.Outcome == Outcome.Done ? result : throw ManagementException.Of(result);
    }

    /// <summary>Runs a batch, and returns the result of each operation.</summary>
    public async ValueTask<List<OpResult>> RunAsync(BatchWriter batch, bool withoutGrowth = false)
    {
        ProposeResult result = await WholeBatch
            .RunAsync(batch.Finish(0, withoutGrowth), part => Node.ProposeAsync(Shard, part, Stop))
            .ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { throw ManagementException.Of(result.Outcome); }
        var reply = new BatchReply(result.Reply.Span);
        return reply.Status switch
        {
            BatchStatus.Done => reply.Rest(),
            BatchStatus.NoVirtualHost => throw ManagementException.NotFound("The virtual host has been deleted."),
            BatchStatus.Unauthenticated or BatchStatus.Denied => throw Denied("this virtual host"),
            _ => throw ManagementException.Invalid("The request is malformed."),
        };
    }

    /// <summary>Writes the response.</summary>
    public ValueTask Reply(JsonNode response)
    {
        response.WriteTo(Json);
        return default;
    }

    /// <summary>Writes an array item by item, so that a long one takes no more memory than its text.</summary>
    public void WriteArray(string? name, IEnumerable<JsonNode> items)
    {
        if (name is not null) { Json.WritePropertyName(name); }
        Json.WriteStartArray();
        foreach (JsonNode item in items) { item.WriteTo(Json); }
        Json.WriteEndArray();
    }

    private string Enter(string virtualHost) => !Rights.MayEnter(virtualHost) ? throw Denied($"vhost '{virtualHost}'")
        : QueueQueries.HasVirtualHost(View, virtualHost) ? virtualHost
        : throw ManagementException.NotFound(
            $"There is no vhost '{virtualHost}'. 'quorate queue vhost list' shows the virtual hosts.");
}
