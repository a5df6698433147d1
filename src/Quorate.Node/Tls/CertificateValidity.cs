using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>The period of validity of a certificate that a member uses.</summary>
/// <param name="Side">The kind of port that uses the certificate: <c>client</c> or <c>peer</c>.</param>
/// <param name="Role"><c>server</c>, <c>client</c> (presented to other servers) or <c>ca</c>.</param>
/// <param name="File">The file that contains the certificate.</param>
/// <param name="Certificate">The certificate. For a chain, this is the certificate that expires first.</param>
public sealed record CertificateValidity(string Side, string Role, string File, X509Certificate2 Certificate)
{
    private static readonly TimeSpan MaxWarningPeriod = TimeSpan.FromDays(14);

    /// <summary>When the certificate becomes valid.</summary>
    public DateTimeOffset NotBefore => Certificate.NotBefore.ToUniversalTime();

    /// <summary>When the certificate expires.</summary>
    public DateTimeOffset NotAfter => Certificate.NotAfter.ToUniversalTime();

    /// <summary>
    /// True if less than two weeks and less than a fifth of the certificate's validity period remain. Issuers renew a
    /// short-lived certificate earlier than that. The alert rule QuorateCertificateExpiresSoon has the same condition.
    /// </summary>
    public bool ExpiresSoon(DateTimeOffset now) =>
        NotAfter - now < MaxWarningPeriod && NotAfter - now < (NotAfter - NotBefore) / 5;
}
