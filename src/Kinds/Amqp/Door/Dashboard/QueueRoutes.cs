using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Machine;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Node;

namespace Quorate.Amqp.Door.Dashboard;

/// <summary>The routes of the Queues page. Each passes an operation to the door, which authorizes it.</summary>
internal static class QueueRoutes
{
    private const int MaxResponseBytes = 16 * 1024 * 1024;

    /// <summary>Returns the routes, which connect to the door of this type.</summary>
    public static ImmutableArray<KindRoute> Of<TDoor>()
        where TDoor : IMovingDoor =>
    [
        .. AdminOperations.OfConsole.Select(static operation => new KindRoute(
            $"queues/{operation.Name}", (host, node, _, request) => ServeAsync<TDoor>(operation, host, node, request))
        {
            IsAction = operation.Changes,
        }),
    ];

    private static async ValueTask<DashboardAnswer> ServeAsync<TDoor>(
        AdminOperation operation, DoorHost host, INodeClient node, DashboardRequest request)
        where TDoor : IMovingDoor
    {
        string keyspace = RequestBody.Text(request.Body, "keyspace") ?? AmqpKind.Machine.Name;
        if (!request.Session.IsRoot && !request.Session.HasGrant(keyspace))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden, "The Queues page needs the role root or a grant on the keyspace.");
        }

        if (node.Keyspaces.Find(keyspace)?.Machine != AmqpKind.Machine.Id)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status404NotFound,
                "There is no such AMQP keyspace. 'quorate start --amqp-listen' creates one.");
        }

        request = request.For(keyspace);
        using HttpClient client = HttpDoorClient.Connect<TDoor>(host, keyspace, request, MaxResponseBytes);
        using var fields = new ByteArrayContent(JsonMarshal.GetRawUtf8Value(request.Body).ToArray());
        try
        {
            var address = new Uri($"http://localhost/api/{ManagementApi.ConsolePath}/{operation.Name}");
            using HttpResponseMessage response =
                await client.PostAsync(address, fields, request.Stop).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(request.Stop).ConfigureAwait(false);
            if (response.StatusCode == HttpStatusCode.Unauthorized)
            {
                return DashboardAnswer.AskForLogin(
                    keyspace, request.Login is null ? null : "Wrong user name or password.");
            }

            return response.IsSuccessStatusCode
                ? new(StatusCodes.Status200OK, "application/json", body)
                : DashboardAnswer.Refuse((int)response.StatusCode, ReasonOf(response, body));
        }
        catch (Exception e) when (e is HttpRequestException
            || (e is OperationCanceledException && !request.Stop.IsCancellationRequested))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status503ServiceUnavailable,
                "The request was interrupted. "
                + (operation.Changes ? "The change may still take effect; check before you retry." : "Try again."));
        }
    }

    // A member that has too many connections, or reaches no replica, answers before the management API does.
    private static string ReasonOf(HttpResponseMessage response, byte[] body) =>
        (response.Content.Headers.ContentType?.MediaType == "application/json"
            ? (string?)JsonNode.Parse(body)!["reason"]
            : null)
        ?? "The keyspace is not available. Try again.";
}
