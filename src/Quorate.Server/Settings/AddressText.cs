using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using Quorate.Doors.Host;

namespace Quorate.Settings;

/// <summary>What one flag accepts as an address, and how it completes a short one.</summary>
/// <param name="Schemes">The accepted protocols. An address without a scheme gets the first.</param>
internal sealed record AddressForm(params UrlScheme[] Schemes)
{
    /// <summary>An etcd client URL.</summary>
    public static readonly AddressForm Client = new(UrlScheme.Http);

    /// <summary>A peer URL.</summary>
    public static readonly AddressForm Peer = new(UrlScheme.Http) { DefaultPort = 2380 };

    /// <summary>The URL of a metrics listener.</summary>
    public static readonly AddressForm Metrics = new(UrlScheme.Http) { DefaultPort = 2381 };

    /// <summary>The URL of the dashboard.</summary>
    public static readonly AddressForm Dashboard = new(UrlScheme.Http) { DefaultPort = 2378 };

    /// <summary>The port of an address that has none. Null: the usual port of its protocol.</summary>
    public int? DefaultPort { get; init; }

    /// <summary>Whether an address without a scheme uses TLS.</summary>
    public bool PrefersTls { get; init; }

    /// <summary>Whether port 0, which lets the system choose a free port, is accepted.</summary>
    public bool AllowsPortZero { get; init; }
}

/// <summary>Parses the addresses of all flags and settings: 6379, :6379, localhost, host:6379 or a URL.</summary>
/// <remarks>An address without a host means 127.0.0.1, so a short form never opens a port to other machines.</remarks>
internal static class AddressText
{
    /// <summary>The host of an address that names none.</summary>
    public const string DefaultHost = "127.0.0.1";

    /// <summary>Parses one address.</summary>
    /// <param name="name">The flag or setting, as the user typed it.</param>
    /// <param name="text">The value.</param>
    /// <param name="form">What the flag accepts.</param>
    /// <param name="url">The complete URL.</param>
    /// <param name="problem">The error in whole sentences. It never contains a password.</param>
    public static bool TryParse(
        string name, string text, AddressForm form,
        [NotNullWhen(true)] out ServerUrl? url, [NotNullWhen(false)] out string? problem)
    {
        string? reason = Parse(text.Trim(), form, out url);
        problem = reason is null ? null : SecretProblem(name, text) ?? $"{name} has '{text}', {reason}";
        return url is not null;
    }

    /// <summary>Parses one or more addresses that are separated by commas.</summary>
    /// <inheritdoc cref="TryParse"/>
    public static bool TryParseList(
        string name, string text, AddressForm form,
        out ImmutableArray<ServerUrl> urls, [NotNullWhen(false)] out string? problem)
    {
        urls = [];
        foreach (string part in Split(text))
        {
            if (!TryParse(name, part, form, out ServerUrl? url, out problem))
            {
                // A password may contain a comma, so only the whole value shows whether a part belongs to one.
                (urls, problem) = ([], SecretProblem(name, text) ?? problem);
                return false;
            }

            urls = urls.Add(url);
        }

        problem = null;
        return true;
    }

    /// <summary>Splits a list at its commas. A list without entries has one empty entry, which is an error.</summary>
    public static string[] Split(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is [_, ..] parts
            ? parts
            : [""];

    /// <summary>Returns the error for a refused value that may hold a password, or null if it can be shown.</summary>
    public static string? SecretProblem(string name, string text) =>
        text.AsSpan().ContainsAny('@', '?') || text.Contains("password=", StringComparison.OrdinalIgnoreCase)
            ? $"{name} contains a user name, a password or options, so its value is not shown. "
                + "An address has only a scheme, a host and a port. Remove the rest."
            : null;

    // Returns the reason for a refusal, as the rest of a sentence that has quoted the text.
    private static string? Parse(string text, AddressForm form, out ServerUrl? url)
    {
        url = null;
        int end = text.IndexOf("://", StringComparison.Ordinal);
        if ((end < 0 ? form.Schemes[0] : UrlScheme.Find(text[..end], form.Schemes)) is not { } scheme)
        {
            return $"whose scheme is not supported. Use {UrlScheme.Names(form.Schemes)}.";
        }

        string schemeName = end >= 0 ? text[..end].ToLowerInvariant() : form.PrefersTls ? scheme.Tls : scheme.Clear;
        int? tlsPort = schemeName == scheme.Tls ? scheme.TlsPort : null;
        string defaultPort = (form.DefaultPort ?? tlsPort ?? scheme.UsualPort).ToString(CultureInfo.InvariantCulture);
        string advice = $"Use HOST:PORT or a URL, for example {schemeName}://{DefaultHost}:{defaultPort}.";
        string rest = text[(end < 0 ? 0 : end + 3)..].TrimEnd('/');
        if (rest.Length == 0) { return $"which is not an address. {advice}"; }
        if (rest.AsSpan().ContainsAny("/?#@ ")) { return $"which contains more than a host and a port. {advice}"; }

        (string written, string? portText) = HostAndPort(rest);
        string host = written is ['[', .., ']'] ? written[1..^1] : written;
        if (!IsHost(host)) { return $"whose host is neither a host name nor an IP address. {advice}"; }

        // By convention such a URL means port 80 or 443, so another port would be a surprise.
        if (portText is null && end >= 0 && scheme == UrlScheme.Http)
        {
            return $"which has no port. Add one, for example {schemeName}://{written}:{defaultPort}.";
        }

        portText ??= defaultPort;
        if (!ushort.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            || (port == 0 && !form.AllowsPortZero))
        {
            return $"whose port is not a number from 1 to 65535. {advice}";
        }

        // Member IDs are computed from this text, so host and port stay as they were written.
        url = new ServerUrl($"{schemeName}://{written}:{portText}", host, port) { Scheme = scheme };
        return null;
    }

    // An IPv6 host is returned in brackets. The port is null if the text has none.
    private static (string Host, string? Port) HostAndPort(string text)
    {
        if (text.All(char.IsAsciiDigit)) { return (DefaultHost, text); }
        int colon = text.LastIndexOf(':');
        if (colon < 0 || text.EndsWith(']')) { return (text, null); }
        (string host, string port) = (text[..colon], text[(colon + 1)..]);
        if (host.Length == 0) { return (DefaultHost, port); }
        if (!host.Contains(':', StringComparison.Ordinal) || host.StartsWith('[')) { return (host, port); }

        // The first release accepted IPv6 hosts without brackets, and a cluster's records may still hold them.
        return !IsHost(host) && IPAddress.TryParse(text, out _) ? ($"[{text}]", null) : ($"[{host}]", port);
    }

    private static bool IsHost(string host) => Uri.CheckHostName(host) != UriHostNameType.Unknown;
}
