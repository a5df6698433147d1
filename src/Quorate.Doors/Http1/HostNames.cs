using System.Collections.Immutable;

namespace Quorate.Doors.Http1;

/// <summary>Applies <c>--host-whitelist</c>, which protects unencrypted ports from DNS rebinding.</summary>
internal static class HostNames
{
    /// <summary>The message for a name that is not allowed.</summary>
    public const string Refusal = "This host name is not allowed. Use TLS, or add the name to --host-whitelist.";

    /// <summary>Returns the Host header without its port.</summary>
    public static ReadOnlySpan<char> Of(HttpRequest request)
    {
        ReadOnlySpan<char> host = request.Header("host");
        return host.LastIndexOf(':') is var colon && colon > host.LastIndexOf(']') ? host[..colon] : host;
    }

    /// <summary>True if the list is empty, or has the name or <c>*</c>.</summary>
    public static bool IsAllowed(ReadOnlySpan<char> host, ImmutableArray<string> allowed)
    {
        foreach (string name in allowed)
        {
            ReadOnlySpan<char> bare = name.AsSpan().Trim("[]");
            if (name == "*" || host.Trim("[]").Equals(bare, StringComparison.OrdinalIgnoreCase)) { return true; }
        }

        return allowed.IsEmpty;
    }
}
