using System.Globalization;
using System.Net;
using Quorate.FrontDoors.Host;

namespace Quorate.Settings;

/// <summary>An address of a server as the operator wrote it: scheme, host, port and nothing more.</summary>
/// <param name="Text">As written, without a trailing slash; what other members and clients see.</param>
/// <param name="Host">Name or IP address; an IPv6 address without brackets.</param>
/// <param name="Port">1 to 65535. 0 until <see cref="FreePorts"/> has put a free one in its place.</param>
internal sealed record ServerUrl(string Text, string Host, int Port)
{
    /// <summary>What is spoken there.</summary>
    public UrlScheme Scheme { get; init; } = UrlScheme.Http;

    /// <summary>What it begins with: <c>https</c>.</summary>
    public string SchemeName => Text[..Text.IndexOf(':', StringComparison.Ordinal)];

    /// <summary>True for https and its like.</summary>
    public bool IsTls => SchemeName == Scheme.Tls;

    /// <summary>True if only this machine can reach it.</summary>
    public bool IsLoopback => BindAddress is { } address && IPAddress.IsLoopback(address.Address);

    /// <summary>True if it stands for all addresses of a machine: good to listen on, none to connect to.</summary>
    public bool IsWildcard => BindAddress is { } address && (address.Address.Equals(IPAddress.Any) || address.Address.Equals(IPAddress.IPv6Any));

    /// <summary>The address to bind. Null if the host is neither <c>localhost</c> nor an IP address.</summary>
    public IPEndPoint? BindAddress =>
        Host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? new IPEndPoint(IPAddress.Loopback, Port)
        : IPAddress.TryParse(Host, out IPAddress? address) ? new IPEndPoint(address, Port)
        : null;

    /// <summary>The same scheme at another place.</summary>
    public ServerUrl At(string host, int port)
    {
        string written = host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host;
        return this with { Text = string.Create(CultureInfo.InvariantCulture, $"{SchemeName}://{written}:{port}"), Host = host, Port = port };
    }

    /// <inheritdoc/>
    public override string ToString() => Text;

    /// <summary>Reads one URL to connect to.</summary>
    /// <returns>What is wrong with it, as the end of a sentence that starts with the setting's name; null if nothing is.</returns>
    public static string? TryParse(string text, out ServerUrl? url)
    {
        if (TryParseOwn(text, out url) is { } problem) { return problem; }
        if (url!.Port > 0) { return null; }
        url = null;
        return $"has '{text}'; the port must be 1 to 65535";
    }

    /// <summary>Reads one URL of a server itself, which may leave the choice of the port to the system: port 0.</summary>
    /// <returns>As of <see cref="TryParse"/>.</returns>
    public static string? TryParseOwn(string text, out ServerUrl? url) => TryParseOwn(text, [UrlScheme.Http], out url);

    /// <summary>As above, where several protocols are spoken.</summary>
    public static string? TryParseOwn(string text, IReadOnlyList<UrlScheme> schemes, out ServerUrl? url)
    {
        url = null;
        if (text.Length == 0) { return "has an empty URL"; }
        int end = text.IndexOf("://", StringComparison.Ordinal);
        if (end < 0) { return $"has '{text}', which is not a URL; write {schemes[0].Clear}://{text}"; }
        if (UrlScheme.Find(text[..end], schemes) is not { } scheme) { return $"has '{text}'; the scheme must be {UrlScheme.Names(schemes)}"; }
        string prefix = text[..end].ToLowerInvariant() + "://";
        string rest = text[prefix.Length..].TrimEnd('/');
        if (rest.AsSpan().IndexOfAny("/?#@ ") >= 0) { return $"has '{text}'; write only {prefix}host:port"; }
        int colon = rest.LastIndexOf(':');
        if (colon < 0 || rest.EndsWith(']')) { return $"has '{text}', which lacks a port; write {prefix}{rest}:{scheme.UsualPort} or the like"; }
        string host = rest[..colon];
        if (host.Length == 0) { return $"has '{text}', which lacks a host; write {prefix}0.0.0.0:{rest[1..]} to mean all addresses"; }

        // An IPv6 address stands in brackets (RFC 3986, 3.2.2), but the first release took it without, and so may the cluster's records have it. It is passed on as it should be.
        if (host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('[')) { (host, rest) = ($"[{host}]", $"[{host}]{rest[colon..]}"); }

        if (!int.TryParse(rest[(rest.LastIndexOf(':') + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out int port) || port > 65535)
        {
            return $"has '{text}'; the port must be 1 to 65535";
        }

        if (host.StartsWith('[') && host.EndsWith(']')) { host = host[1..^1]; }
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown) { return $"has '{text}'; '{host}' is not a host name or IP address"; }
        url = new ServerUrl(prefix + rest, host, port) { Scheme = scheme };
        return null;
    }
}
