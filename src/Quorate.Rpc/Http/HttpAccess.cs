using System.Collections.Immutable;
using System.Text;
using Microsoft.AspNetCore.Http;
using HostNames = Quorate.Doors.Http1.HostNames;

namespace Quorate.Rpc.Http;

/// <summary>
/// Which plain HTTP requests are let in: those that call the server by a name that is allowed (a page of a foreign site cannot then
/// have a browser call it under that site's name, "DNS rebinding"), and what browsers are told of other origins. gRPC is not asked.
/// </summary>
internal sealed class HttpAccess
{
    private readonly ImmutableArray<string> _hosts;
    private readonly ImmutableHashSet<string> _origins;

    /// <param name="hosts">Allowed names, without ports. Empty, or <c>*</c> among them: any.</param>
    /// <param name="origins">Allowed origins; <c>http://localhost:*</c> is any port. Empty, or <c>*</c> among them: any.</param>
    public HttpAccess(ImmutableArray<string> hosts, ImmutableArray<string> origins)
    {
        _hosts = hosts;
        _origins = origins.Contains("*") ? [] : origins.ToImmutableHashSet(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>True if the request may be served; if not, it has been answered. Adds what browsers are told to the answer.</summary>
    public bool Admits(HttpContext context)
    {
        HttpResponse response = context.Response;
        string host = context.Request.Host.Host;
        if (!context.Request.IsHttps && !HostNames.IsAllowed(host, _hosts))
        {
            Refuse(
                response, StatusCodes.Status421MisdirectedRequest,
                $"The host name '{host}' is not allowed without TLS. Use https, or add the name to "
                + "--host-whitelist.\n");
            return false;
        }

        string origin = context.Request.Headers.Origin.ToString();

        // Over TLS a page could speak gRPC, if its preflight request succeeded.
        if (origin.Length > 0 && context.Request.Path.StartsWithSegments("/resetpb.Cluster", StringComparison.Ordinal))
        {
            Refuse(response, StatusCodes.Status403Forbidden, "A web page cannot reset a cluster.\n");
            return false;
        }

        if (_origins.IsEmpty || _origins.Contains(origin) || _origins.Contains(WithAnyPort(origin)))
        {
            response.Headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
            response.Headers.AccessControlAllowOrigin = _origins.IsEmpty ? "*" : origin;
            response.Headers.AccessControlAllowHeaders = "accept, content-type, authorization";
        }
        else if (origin.Length > 0 && context.Request.Method == HttpMethods.Post)
        {
            // A browser asks before it sends JSON, but not before it sends text, which says the same to us: the page could not read the answer, yet the key would be written.
            Refuse(
                response, StatusCodes.Status403Forbidden,
                $"Cross-origin requests from '{origin}' are not allowed. Add the origin to --cors.\n");
            return false;
        }

        return context.Request.Method != HttpMethods.Options; // 200, and no body (etcd).
    }

    private static string WithAnyPort(string origin)
    {
        int host = origin.IndexOf("://", StringComparison.Ordinal) + 3;
        int port = origin.LastIndexOf(':');
        return (port > host ? origin[..port] : origin) + ":*";
    }

    private static void Refuse(HttpResponse response, int status, string text)
    {
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.ContentLength = Encoding.UTF8.GetByteCount(text);
        Encoding.UTF8.GetBytes(text, response.BodyWriter);
    }
}
