using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Registry;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>One request of the Streams page.</summary>
/// <param name="Client">A connection to the keyspace, logged in as the page's user.</param>
/// <param name="Question">The request's fields.</param>
/// <param name="Keyspace">The keyspace's name.</param>
/// <param name="Node">This member.</param>
/// <param name="Memory">This member's memory budget.</param>
/// <param name="Stop">Cancelled when the browser has gone or the time is up.</param>
internal sealed record StreamCall(
    KafkaClient Client, StreamQuestion Question, string Keyspace, INodeClient Node, RequestMemory Memory,
    CancellationToken Stop)
{
    /// <summary>The names of the Kafka keyspaces that the user may choose.</summary>
    public string[] Choices { get; init; } = [];

    /// <summary>True if the user is root or administers the keyspace.</summary>
    public bool IsAdministrator { get; init; }

    /// <summary>Makes a client of the schema registry for the page's user. Default: null, there is none.</summary>
    public Func<HttpClient>? ConnectToRegistry { get; init; }
}

/// <summary>The routes of the Streams page. Each is a Kafka client of this member's door.</summary>
internal static class StreamRoutes
{
    private const int MaxSchemaBytes = 8 * 1024 * 1024;

    // Shorter than the 10 seconds for which the dashboard of 'quorate dev' waits for a member.
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(9);

    /// <summary>All routes.</summary>
    public static ImmutableArray<KindRoute> All { get; } =
    [
        Route("streams", StreamOverview.ReadAsync, isAction: false),
        Route("streams/messages", MessageSearch.ReadAsync, isAction: false),
        Route("streams/preview-reset", StreamActions.PreviewResetAsync, isAction: false),
        Route("streams/produce", StreamActions.ProduceAsync, isAction: true),
        Route("streams/create-topic", StreamActions.CreateTopicAsync, isAction: true),
        Route("streams/delete-topic", StreamActions.DeleteTopicAsync, isAction: true),
        Route("streams/reset-offsets", StreamActions.ResetOffsetsAsync, isAction: true),
    ];

    /// <summary>Opens a view of this member's replica, which the caller disposes of; null without one.</summary>
    public static async Task<IReadView?> ReadLocalAsync(INodeClient node, string keyspace, CancellationToken stop) =>
        node.Keyspaces.Find(keyspace) is { } found
            ? (await node.ReadAsync(found.Shard, ReadLevel.Local, stop).ConfigureAwait(false)).View
            : null;

    private static IEnumerable<string> Keyspaces(INodeClient node) => node.Keyspaces.All
        .Where(static keyspace => keyspace.Machine == KafkaKind.Machine.Id).Select(static keyspace => keyspace.Name);

    private static KindRoute Route(string path, Func<StreamCall, Task<DashboardAnswer>> serve, bool isAction) =>
        new(path, (host, node, _, request) => ServeAsync(host, node, request, serve, isAction)) { IsAction = isAction };

    private static async ValueTask<DashboardAnswer> ServeAsync(
        DoorHost host, INodeClient node, DashboardRequest request, Func<StreamCall, Task<DashboardAnswer>> serve,
        bool isAction)
    {
        DashboardSession session = request.Session;
        string[] usable = [.. Keyspaces(node).Where(one => session.IsRoot || session.HasGrant(one))];
        if (!session.IsRoot && usable.Length == 0) { return OnlyRoot(); }

        using CancellationTokenSource time = node.Time.CreateTimeout(Deadline, request.Stop);
        bool mayHaveChanged = false;
        try
        {
            var question = new StreamQuestion(request.Body);

            // An action must name its keyspace: the first one in the list can change at any time.
            string? name = isAction ? question.Required("keyspace") : question.Text("keyspace");
            if (usable.FirstOrDefault(one => name is null || one == name) is not { } keyspace)
            {
                if (!session.IsRoot) { return OnlyRoot(); }
                return DashboardAnswer.Refuse(
                    StatusCodes.Status404NotFound,
                    "There is no such Kafka keyspace. 'quorate start --kafka-listen' creates one.");
            }

            request = request.For(keyspace);

            // The door would refuse the connection too, but with a warning in the log.
            using (IReadView? view = await ReadLocalAsync(node, keyspace, time.Token).ConfigureAwait(false))
            {
                if (request.Login is null && view is not null && KafkaKind.Machine.IsProtected(view))
                {
                    return DashboardAnswer.AskForLogin(keyspace);
                }
            }

            // A member has the door even if it has no Kafka port.
            KafkaServer door = host.Doors.OfType<KafkaServer>().Single();
            using var client =
                new DoorClient(connection => ConnectAsync(host, door, keyspace, connection), request.Session.From);
            if (!await client.TryLoginAsync(request.Login, time.Token).ConfigureAwait(false))
            {
                return DashboardAnswer.AskForLogin(
                    keyspace, request.Login is null ? null : "Wrong user name or password.");
            }

            mayHaveChanged = isAction;
            var call = new StreamCall(client, question, keyspace, node, door.Memory, time.Token)
            {
                Choices = usable,
                ConnectToRegistry = node.Level < FeatureLevel.SchemaRegistry
                    ? null
                    : () => HttpDoorClient.Connect<KafkaServer>(
                        host, keyspace, request, MaxSchemaBytes, RegistryConnection.Scheme.Tls), // It has no host name.
                IsAdministrator = session.IsRoot || session.Rights?.Administers(keyspace) == true,
            };
            return await serve(call).ConfigureAwait(false);
        }
        catch (StreamException e)
        {
            return DashboardAnswer.Refuse(StatusOf(e.Error), Sentence(e.Message));
        }
        catch (Exception e)
            when (e is IOException || (e is OperationCanceledException && !request.Stop.IsCancellationRequested))
        {
            string reason = e is IOException ? Sentence(e.Message) : "The keyspace did not respond in time.";
            string advice = mayHaveChanged ? "The change may still take effect; check before you retry." : "Try again.";
            return DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, $"{reason} {advice}");
        }
    }

    private static DashboardAnswer OnlyRoot() => DashboardAnswer.Refuse(
        StatusCodes.Status403Forbidden,
        "Only console users with the role root can use the Streams page. Other users need a grant on the keyspace.");

    private static Task ConnectAsync(DoorHost host, KafkaServer door, string keyspace, ConnectionContext connection)
    {
        string scheme = KafkaDoorKind.Scheme.Clear;
        var address = new IPEndPoint(IPAddress.None, 0);
        var port = new DoorPort(scheme, address) { Keyspace = keyspace, NameElsewhere = scheme };
        return host.RouteAsync(connection, door, port);
    }

    private static string Sentence(string message) =>
        char.ToUpperInvariant(message[0]) + message[1..] + (message.EndsWith('.') ? "" : ".");

    private static int StatusOf(StreamError error) => error switch
    {
        StreamError.UnknownTopicOrPartition or StreamError.GroupIdNotFound => StatusCodes.Status404NotFound,
        StreamError.TopicAlreadyExists or StreamError.NonEmptyGroup => StatusCodes.Status409Conflict,
        StreamError.RequestTimedOut or StreamError.StorageError => StatusCodes.Status503ServiceUnavailable,
        _ => AccessBook.IsRefusal(error) ? StatusCodes.Status403Forbidden : StatusCodes.Status400BadRequest,
    };
}
