using System.Collections.Immutable;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Node;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine;

namespace Quorate.S3.Door.Dashboard;

/// <summary>
/// The routes of the Objects page. Each passes one S3 request to this member's door, which authorizes and forwards it
/// like that of any other client.
/// </summary>
internal static class ObjectRoutes
{
    private const int MaxResponseBytes = 1024 * 1024;

    /// <summary>All routes.</summary>
    public static ImmutableArray<KindRoute> All { get; } =
    [
        new("objects/read", static (host, node, _, request) => ServeAsync(host, node, request, isWrite: false)),
        new("objects/write", static (host, node, _, request) => ServeAsync(host, node, request, isWrite: true))
        {
            IsAction = true,
        },
    ];

    private static async ValueTask<DashboardAnswer> ServeAsync(
        DoorHost host, INodeClient node, DashboardRequest request, bool isWrite)
    {
        try
        {
            string keyspace = PageRequest.Text(request.Body, "keyspace") ?? S3Kind.Machine.Name;
            if (Objection(node, request.Session, keyspace) is { } objection) { return objection; }
            request = request.For(keyspace);
            using HttpRequestMessage message = PageRequest.Translate(request, isWrite);
            using HttpClient client = HttpDoorClient.Connect<S3Server>(host, keyspace, request, MaxResponseBytes);
            using HttpResponseMessage response = await client.SendAsync(message, request.Stop).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(request.Stop).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) { return Refusal(request, keyspace, response.StatusCode, body); }
            if (message.Method == HttpMethod.Head) { return DashboardAnswer.Json(HeadersOf(response)); }

            // The object's own content type could make a browser run it within the console's origin.
            if (!isWrite) { return new(StatusCodes.Status200OK, "application/octet-stream", body, "object"); }
            return DashboardAnswer.Json(
                new JsonObject { ["etag"] = response.Headers.ETag?.Tag, ["xml"] = Encoding.UTF8.GetString(body) });
        }
        catch (FormatException e)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, e.Message);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest, "The response exceeds 1 MiB. Request a smaller range or page.");
        }
        catch (Exception e) when (e is HttpRequestException
            || (e is OperationCanceledException && !request.Stop.IsCancellationRequested))
        {
            string advice = isWrite ? "The change may still take effect; check before you retry." : "Try again.";
            return DashboardAnswer.Refuse(
                StatusCodes.Status503ServiceUnavailable, $"The transfer was interrupted. {advice}");
        }
    }

    private static JsonObject HeadersOf(HttpResponseMessage response)
    {
        var headers = new JsonObject();
        foreach ((string name, HeaderStringValues values) in
            response.Content.Headers.NonValidated.Concat(response.Headers.NonValidated))
        {
            // HttpClient reads a header as Latin-1, but clients store metadata as UTF-8 too.
            byte[] bytes = Encoding.Latin1.GetBytes(values.ToString());
            headers[name.ToLowerInvariant()] = Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : values.ToString();
        }

        return headers;
    }

    private static DashboardAnswer? Objection(INodeClient node, DashboardSession session, string keyspace)
    {
        if (!session.IsRoot && !session.HasGrant(keyspace))
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status403Forbidden, "The Objects page needs the role root or a grant on the keyspace.");
        }

        return node.Keyspaces.Find(keyspace)?.Machine == S3Kind.Machine.Id ? null : DashboardAnswer.Refuse(
            StatusCodes.Status404NotFound, "There is no such S3 keyspace. 'quorate start --s3-listen' creates one.");
    }

    private static DashboardAnswer Refusal(
        DashboardRequest request, string keyspace, HttpStatusCode status, byte[] body)
    {
        XmlInput? error = body.Length > 0 ? XmlInput.Parse(body) : null; // The response to a HEAD has no body.
        if (error?.Value("Code") == S3Error.InvalidAccessKeyId.Code)
        {
            return DashboardAnswer.AskForLogin(keyspace, "Wrong user name or password.");
        }

        return status == HttpStatusCode.Forbidden && request.Login is null
            ? DashboardAnswer.AskForLogin(keyspace)
            : DashboardAnswer.Refuse((int)status, error?.Value("Message") ?? $"The request failed ({status}).");
    }
}
