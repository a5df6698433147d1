using System.Numerics;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>
/// Identifies the certificates that a handshake accepted, so that they can be checked against later revocation lists.
/// </summary>
public sealed class RemoteChain
{
    internal RemoteChain(IReadOnlyList<X509Certificate2> path)
    {
        Subject = path[0].Subject;
        Entries = [.. path.Select(RevocationList.EntryOf)];
    }

    internal string Subject { get; }

    internal (string Issuer, BigInteger Serial)[] Entries { get; }

    // The last revocation list that contained none of the entries.
    internal RevocationList? LastCheckedList { get; set; }
}
