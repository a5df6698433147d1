using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Http;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// Which requests are our own pages': a browser also sends those that a page of somebody else has made up. Names that the server is called by are known ones (no DNS rebinding), the
/// cookie goes to our own pages alone, and an action needs our origin and a header that no form can send.
/// </summary>
internal static class DashboardAccess
{
    private const string ActionHeader = "X-Quorate";

    private static readonly ImmutableArray<string> OwnNames = ["localhost", "127.0.0.1", "[::1]"];

    /// <summary>Says why the request is not to be looked at, or null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="hosts">Names that were configured.</param>
    public static string? HostObjection(HttpRequest request, ImmutableArray<string> hosts)
    {
        string name = request.Host.Host;
        bool isKnown = OwnNames.Concat(hosts).Contains(name, StringComparer.OrdinalIgnoreCase) || IsAddressOf(request.HttpContext.Connection, name);
        return isKnown
            ? null
            : $"The host name '{name}' is not allowed. Use localhost, or add the name to --listen-admin-urls, " +
                "--advertise-client-urls or --host-whitelist.";
    }

    /// <summary>Says why a call is refused that a page of somebody else has made, or null.</summary>
    public static string? OriginObjection(HttpRequest request, bool isAction)
    {
        string origin = request.Headers.Origin.ToString();
        bool isOwn = origin == $"{request.Scheme}://{request.Host}" || origin == $"https://{request.Host}"; // A proxy may have taken TLS off.
        if (!isOwn && (isAction || origin.Length > 0))
        {
            return $"The Origin header is '{origin}'. It must be the console's own origin.";
        }

        if (!isAction) { return null; }
        if (!request.Headers.ContainsKey(ActionHeader)) { return $"A POST needs the header {ActionHeader}: 1."; }
        return request.HasJsonContentType() ? null : "A POST needs the header Content-Type: application/json.";
    }

    /// <summary>Adds what browsers must know of every answer.</summary>
    public static void AddHeaders(HttpResponse response)
    {
        IHeaderDictionary headers = response.Headers;
        headers.ContentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; "
            + "form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'";
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
    }

    /// <summary>The session that a browser is in, as it says.</summary>
    public static string? CookieOf(HttpRequest request) => request.Cookies[CookieName(request)];

    /// <summary>Has the browser keep a session; null: forget it.</summary>
    public static void SetCookie(HttpContext context, string? session)
    {
        var options = new CookieOptions { HttpOnly = true, SameSite = SameSiteMode.Strict, Secure = context.Request.IsHttps, Path = "/" };
        if (session is null) { context.Response.Cookies.Delete(CookieName(context.Request), options); }
        else { context.Response.Cookies.Append(CookieName(context.Request), session, options); }
    }

    // Browsers send cookies to all ports of a host. Theirs is not ours where a container's port is mapped.
    private static string CookieName(HttpRequest request) =>
        string.Create(CultureInfo.InvariantCulture, $"quorate-{request.Host.Port ?? request.HttpContext.Connection.LocalPort}");

    // Nobody else's name leads to a number.
    private static bool IsAddressOf(ConnectionInfo connection, string name) =>
        connection.LocalIpAddress is { } own && IPAddress.TryParse(name, out IPAddress? address) && (address.Equals(own) || address.Equals(own.MapToIPv4()));
}
