using System.Text;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Rpc;

/// <summary>
/// The token of a user that a keyspace's own protocol manages: name and password, as in HTTP's Basic scheme (RFC 7617).
/// Nothing is stored, so every member accepts it, and it expires with the password.
/// </summary>
internal static class ProtocolLogin
{
    private const string Scheme = "Basic ";

    /// <summary>The token for a name and a password.</summary>
    public static string TokenOf(string name, string password) =>
        Scheme + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:{password}"));

    /// <summary>The name that a token claims; null if it is not such a token.</summary>
    public static string? NameOf(string? token) =>
        TryRead(token, out ReadOnlySpan<byte> name, out _) ? Encoding.UTF8.GetString(name) : null;

    /// <summary>The name and the password in a token; null if it is not such a token.</summary>
    public static (string Name, string Password)? Read(string? token) =>
        TryRead(token, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> password)
            ? (Encoding.UTF8.GetString(name), Encoding.UTF8.GetString(password))
            : null;

    /// <summary>True if a token names an administrator, as of a view.</summary>
    public static bool IsAdministrator(IProtocolUsers users, IReadView view, string? token) =>
        TryRead(token, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> password)
        && users.IsAdministrator(view, name, password);

    private static bool TryRead(string? token, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> password)
    {
        name = password = default;
        if (token?.StartsWith(Scheme, StringComparison.Ordinal) != true) { return false; }
        byte[] bytes = new byte[token.Length];
        string encoded = Base64Text.ClearUnusedBits(token[Scheme.Length..]);
        if (!Convert.TryFromBase64String(encoded, bytes, out int length)) { return false; }
        ReadOnlySpan<byte> login = bytes.AsSpan(0, length);
        int colon = login.IndexOf((byte)':');
        if (colon < 0) { return false; }
        name = login[..colon];
        password = login[(colon + 1)..];
        return true;
    }
}
