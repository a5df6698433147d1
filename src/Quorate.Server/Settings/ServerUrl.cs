using System.Globalization;
using System.Net;
using Quorate.Doors.Host;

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

    /// <summary>Parses a member's URL from the cluster's records, where no part may be left out.</summary>
    /// <returns>Null, or the error as the end of a sentence that starts with the owner of the URL.</returns>
    public static string? TryParse(string text, out ServerUrl? url)
    {
        if (AddressText.TryParse("", text, AddressForm.Client, out url, out _)
            && text.Contains("://", StringComparison.Ordinal) && text.Contains(url.Host, StringComparison.Ordinal))
        {
            return null;
        }

        url = null;
        return AddressText.SecretProblem("", text) is null
            ? $"has '{text}', which is not a URL of the form http://HOST:PORT or https://HOST:PORT"
            : "has a URL with a user name, a password or options";
    }
}
