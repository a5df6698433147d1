using System.Text;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.FrontDoors.Etcd;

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

    /// <summary>True if a token names an administrator, as of a view.</summary>
    public static bool IsAdministrator(IProtocolUsers users, IReadView view, string? token)
    {
        if (token?.StartsWith(Scheme, StringComparison.Ordinal) != true) { return false; }
        byte[] bytes = new byte[token.Length];
        if (!Convert.TryFromBase64Chars(token.AsSpan(Scheme.Length), bytes, out int length)) { return false; }
        ReadOnlySpan<byte> login = bytes.AsSpan(0, length);
        int colon = login.IndexOf((byte)':');
        return colon >= 0 && users.IsAdministrator(view, login[..colon], login[(colon + 1)..]);
    }
}
