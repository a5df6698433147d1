using System.Collections.Immutable;
using Quorate.Node.Health;
using Quorate.Node.Tls;

namespace Quorate.Host;

/// <summary>The certificates of a running server.</summary>
/// <param name="Client">For clients; null without TLS.</param>
/// <param name="Peer">For other members; null without TLS.</param>
internal sealed record ServerCertificates(CertificateReloader? Client, CertificateReloader? Peer)
{
    /// <summary>Those that exist.</summary>
    public ImmutableArray<CertificateReloader> All => [.. new[] { Client, Peer }.OfType<CertificateReloader>()];

    /// <summary>Logs certificates that expire, until the result is disposed of.</summary>
    public IDisposable? WatchExpiry(Supervisor supervisor) => All.IsEmpty
        ? null
        : supervisor.Every("certificate-expiry", TimeSpan.FromSeconds(30), () =>
        {
            foreach (CertificateReloader side in All) { side.WarnOfExpiry(); }
        });

    /// <summary>Closes the connections of revoked certificates, until the result is disposed of.</summary>
    public IDisposable? WatchRevocations(Supervisor supervisor) => All.All(side => side.Options.RevocationFile is null)
        ? null
        : supervisor.Every("certificate-revocation", TimeSpan.FromSeconds(1), () =>
        {
            foreach (CertificateReloader side in All) { side.CloseRevoked(); }
        });
}
