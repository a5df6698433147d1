using System.Collections.Immutable;
using System.Net;

namespace Quorate.Doors.Http1;

/// <summary>Applies <c>--host-whitelist</c>, which protects unencrypted ports from DNS rebinding.</summary>
internal static class HostNames
{
    /// <summary>The message for a name that is not allowed.</summary>
    public const string Refusal = "This host name is not allowed. Use TLS, or add the name to --host-whitelist.";

    /// <summary>The entry that allows IP addresses and names without a dot, as containers have them.</summary>
    public const string Local = "<local>";

    /// <summary>LocalStack's public name for 127.0.0.1.</summary>
    public const string LocalStack = "localhost.localstack.cloud";

    /// <summary>Returns the Host header without its port.</summary>
    public static ReadOnlySpan<char> Of(HttpRequest request)
    {
        ReadOnlySpan<char> host = request.Header("host");
        return host.LastIndexOf(':') is var colon && colon > host.LastIndexOf(']') ? host[..colon] : host;
    }

    /// <summary>True if the list is empty, or has the name or a pattern that matches it.</summary>
    public static bool IsAllowed(ReadOnlySpan<char> host, ImmutableArray<string> allowed)
    {
        foreach (string name in allowed)
        {
            bool matches = name switch
            {
                "*" => true,
                Local => !host.Contains('.') || IPAddress.IsValid(host),
                ['*', '.', ..] => host.EndsWith(name.AsSpan(1), StringComparison.OrdinalIgnoreCase),
                _ => host.Trim("[]").Equals(name.AsSpan().Trim("[]"), StringComparison.OrdinalIgnoreCase),
            };
            if (matches) { return true; }
        }

        return allowed.IsEmpty;
    }
}
