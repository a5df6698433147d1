using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.DynamoDb.Machine;
using Quorate.FrontDoors.Aws;
using Quorate.FrontDoors.Dashboard;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Kinds;
using Quorate.Node;

namespace Quorate.DynamoDb.Door.Dashboard;

/// <summary>The route of the Tables page. It passes one reading call to this member's door.</summary>
internal static class TableRoute
{
    private const int MaxResponseBytes = 16 * 1024 * 1024; // The JSON of a page can be ten times its size.

    private static readonly ImmutableArray<string> Operations = ["ListTables", "DescribeTable", "Query", "Scan"];

    /// <summary>The route.</summary>
    public static KindRoute Read { get; } =
        new("tables/read", static (host, node, _, request) => ServeAsync(host, node, request));

    private static async ValueTask<DashboardAnswer> ServeAsync(
        DoorHost host, INodeClient node, DashboardRequest request)
    {
        string keyspace = RequestBody.Text(request.Body, "keyspace") ?? DynamoDbKind.Machine.Name;
        if (!request.Session.IsRoot && !request.Session.HasGrant(keyspace))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden, "The Tables page needs the role root or a grant on the keyspace.");
        }

        if (node.Keyspaces.Find(keyspace) is not { } map || map.Machine != DynamoDbKind.Machine.Id)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status404NotFound,
                "There is no such DynamoDB keyspace. 'quorate start --dynamodb-listen' creates one.");
        }

        using HttpRequestMessage? message = Translate(request.Body);
        if (message is null)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest,
                $"'operation' must be one of {string.Join(", ", Operations)}, and 'request' must be its parameters.");
        }

        request = request.For(keyspace);
        using HttpClient client = HttpDoorClient.Connect<DynamoDbServer>(host, keyspace, request, MaxResponseBytes);
        try
        {
            using HttpResponseMessage response = await client.SendAsync(message, request.Stop).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(request.Stop).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) { return Refusal(keyspace, response.StatusCode, body); }
            byte[] start = Encoding.UTF8.GetBytes($"{{\"sites\":{map.Sites.Length},\"response\":");
            return new(StatusCodes.Status200OK, "application/json", (byte[])[.. start, .. body, (byte)'}']);
        }
        catch (Exception e) when (e is HttpRequestException
            || (e is OperationCanceledException && !request.Stop.IsCancellationRequested))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status503ServiceUnavailable, "The read was interrupted. Try again.");
        }
    }

    private static HttpRequestMessage? Translate(JsonElement fields) =>
        RequestBody.Text(fields, "operation") is { } operation && Operations.Contains(operation)
        && fields.TryGetProperty("request", out JsonElement parameters)
            ? new(HttpMethod.Post, "http://localhost/")
            {
                Headers = { { "X-Amz-Target", $"DynamoDB_20120810.{operation}" } },
                Content = new ByteArrayContent(JsonMarshal.GetRawUtf8Value(parameters).ToArray()),
            }
            : null;

    private static DashboardAnswer Refusal(string keyspace, HttpStatusCode status, byte[] body)
    {
        JsonNode error = JsonNode.Parse(body)!;
        string message = (string)error["message"]!;
        return ((string)error["__type"]!).Split('#')[^1] switch
        {
            "MissingAuthenticationTokenException" => DashboardAnswer.AskForLogin(keyspace),
            "UnrecognizedClientException" => DashboardAnswer.AskForLogin(keyspace, "Wrong user name or password."),
            AwsException.AccessDenied => DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, message),
            "ResourceNotFoundException" => DashboardAnswer.Refuse(StatusCodes.Status404NotFound, message),
            "ThrottlingException" => DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, message),
            _ => DashboardAnswer.Refuse((int)status, message),
        };
    }
}
