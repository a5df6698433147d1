using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Dashboard;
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
    /// <summary>The sender's rights in the view. The machine checks each change again.</summary>
    public QueueRights Rights { get; } = QueueRights.Of(View, Caller, new());

    /// <summary>What the call is about.</summary>
    public Target Target { get; init; }

    /// <summary>Its other fields, or the definitions of an import.</summary>
    public JsonElement Fields { get; init; }

    /// <summary>Returns a field that is a string, or null.</summary>
    public string? Text(string name) => RequestBody.Text(Fields, name);

    /// <summary>Returns the field <c>count</c>, limited to a maximum.</summary>
    public int Count(int max) =>
        Fields.ValueKind != JsonValueKind.Object || !Fields.TryGetProperty("count", out JsonElement value) ? max
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long count) && count > 0
        ? (int)Math.Min(count, max)
        : throw ManagementException.Invalid("'count' must be a positive whole number.");

    /// <summary>Returns the target's virtual host, or all that the sender may use if it names none.</summary>
    public IEnumerable<string> VirtualHosts() => Target.VirtualHost is not { } name
        ? QueueQueries.VirtualHosts(View).Where(Rights.MayEnter).Order(StringComparer.Ordinal)
        : [Enter(name)];

    /// <summary>Returns the queues of a virtual host that the sender may see, from a name on.</summary>
    public IEnumerable<QueueDefinition> QueuesOf(string virtualHost, string from = "") =>
        QueueQueries.Queues(View, virtualHost, from).Where(queue => Rights.MaySee(virtualHost, queue.Name));

    /// <summary>Returns the exchanges of a virtual host that the sender may see.</summary>
    public IEnumerable<ExchangeDefinition> ExchangesOf(string virtualHost) =>
        QueueQueries.Exchanges(View, virtualHost).Where(exchange => Rights.MaySee(virtualHost, exchange.Name));

    /// <summary>Returns the target's queue. Only a user with a right to it learns whether it exists.</summary>
    public QueueDefinition Queue()
    {
        (string host, string name) = (Enter(Target.VirtualHost ?? QueueQueries.DefaultHost), Target.Queue ?? "");
        return !Rights.MaySee(host, name) ? throw Denied($"the queue '{name}' in vhost '{host}'")
            : QueueQueries.Queue(View, host, name) ?? throw ManagementException.NotFound(
                $"There is no queue '{name}' in vhost '{host}'. 'quorate queue list' shows the queues.");
    }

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
        OpResult result = (await RunAsync(batch).ConfigureAwait(false))[0];
        return result.Outcome == Outcome.Done ? result : throw ManagementException.Of(result);
    }

    /// <summary>Runs a batch, and returns the result of each operation.</summary>
    public async ValueTask<List<OpResult>> RunAsync(BatchWriter batch)
    {
        ProposeResult result = await WholeBatch.RunAsync(batch.Finish(), part => Node.ProposeAsync(Shard, part, Stop))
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
