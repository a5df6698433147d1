using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>
/// The chain from a certificate to a trust anchor in the CA file. As in Go, any certificate in that file is an anchor:
/// a root, an intermediate CA, or the certificate itself. Quorate.Client compiles this file too, so that clients and
/// servers follow the same rule.
/// </summary>
/// <remarks>
/// .NET ends chains only at self-signed certificates, and its flag AllowUnknownCertificateAuthority also accepts a
/// chain without any anchor. This class therefore inspects the chain that .NET has built. That chain must have no error
/// up to its first certificate that is in the CA file. The rest of the chain is ignored.
/// </remarks>
internal sealed class TrustPath
{
    // The status flags of a chain that does not end at a self-signed certificate from the file.
    private const X509ChainStatusFlags NoTrustedRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    private readonly X509ChainStatusFlags _status;

    private TrustPath(IEnumerable<X509ChainElement> elements, X509ChainStatusFlags status)
    {
        Certificates = [.. elements.Select(static e => e.Certificate)];
        _status = status;
    }

    /// <summary>The leaf certificate, any intermediates, and the anchor.</summary>
    public IReadOnlyList<X509Certificate2> Certificates { get; }

    private bool IsTrusted => _status == X509ChainStatusFlags.NoError;

    /// <summary>
    /// Returns the policy with which .NET must build chains for <see cref="Find"/>. Without authorities, nothing is
    /// trusted, not even the system's trust store.
    /// </summary>
    public static X509ChainPolicy Policy(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (authorities is not null) { policy.CustomTrustStore.AddRange(authorities); }
        return policy;
    }

    /// <summary>
    /// Makes a client accept only servers with a certificate from these authorities, and report the reason when it
    /// rejects a server.
    /// </summary>
    public static void RequireTrustedServer(
        SslClientAuthenticationOptions options, X509Certificate2Collection authorities)
    {
        options.CertificateChainPolicy = Policy(authorities);
        options.RemoteCertificateValidationCallback = static (stream, certificate, chain, errors) =>
            errors == SslPolicyErrors.None
            || (FindServerRejection((SslStream)stream, certificate as X509Certificate2, chain, errors) is { } text ? throw new AuthenticationException(text) : true);
    }

    /// <summary>
    /// Returns a valid chain to an anchor or, if there is no valid chain, the chain that .NET built, with its errors.
    /// </summary>
    /// <param name="certificate">The leaf certificate.</param>
    /// <param name="built">
    /// The chain that .NET built with <see cref="Policy"/> and the certificates that the other side sent.
    /// </param>
    /// <param name="errors">The errors that .NET reported.</param>
    public static TrustPath Find(X509Certificate2 certificate, X509Chain built, SslPolicyErrors errors)
    {
        if (!errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)) { return new TrustPath(built.ChainElements, X509ChainStatusFlags.NoError); }
        X509Certificate2Collection authorities = built.ChainPolicy.CustomTrustStore;
        TrustPath first = Read(built, authorities);
        if (first.IsTrusted) { return first; }

        // If several CAs have the same name, .NET tries only one of them, which may not be the CA that signed the
        // certificate.
        X509Certificate2[] children = [certificate, .. built.ChainPolicy.ExtraStore];
        foreach (X509Certificate2 authority in authorities.Where(a => children.Any(c => BytesEqual(c.IssuerName.RawData, a.SubjectName.RawData))))
        {
            using var chain = new X509Chain { ChainPolicy = built.ChainPolicy.Clone() };
            chain.ChainPolicy.CustomTrustStore.Clear();
            chain.ChainPolicy.CustomTrustStore.Add(authority);
            chain.Build(certificate);
            TrustPath path = Read(chain, [authority]);
            if (path.IsTrusted) { return path; }
        }

        return first;
    }

    /// <summary>
    /// Returns the reason why the certificate is rejected, as a label and a message; null if it is trusted.
    /// </summary>
    public (string Kind, string Text)? FindRejection()
    {
        if (IsTrusted) { return null; }
        X509Certificate2 certificate = Certificates[0];
        string described = $"the certificate '{certificate.Subject}'";
        if ((_status & (NoTrustedRoot | X509ChainStatusFlags.NotSignatureValid)) != 0)
        {
            return (
                "untrusted",
                $"{described} was not issued by a trusted certificate authority (CA); its issuer is "
                + $"'{certificate.Issuer}'");
        }

        if (_status.HasFlag(X509ChainStatusFlags.NotTimeValid))
        {
            return (
                "expired",
                $"{described} or its issuer has expired or is not valid yet; the certificate is valid from "
                + $"{certificate.NotBefore.ToUniversalTime():u} to {certificate.NotAfter.ToUniversalTime():u}");
        }

        return _status.HasFlag(X509ChainStatusFlags.NotValidForUsage)
            ? ("wrong-usage", $"{described} is not meant for this side of a connection (extended key usage)")
            : ("untrusted", $"{described} cannot be trusted: {_status}");
    }

    private static string? FindServerRejection(SslStream stream, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null || chain is null) { return "the server presented no certificate"; }
        if (Find(certificate, chain, errors).FindRejection() is var (_, text)) { return text; }
        if (!errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)) { return null; }
        string hosts = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault()?.Format(multiLine: false) ?? "no host";
        return $"the certificate '{certificate.Subject}' is not for {stream.TargetHostName}; it is for {hosts}";
    }

    private static TrustPath Read(X509Chain chain, X509Certificate2Collection authorities)
    {
        X509ChainElement[] elements = [.. chain.ChainElements];
        int anchorIndex =
            Array.FindIndex(elements, e => authorities.Any(a => BytesEqual(a.RawData, e.Certificate.RawData)));
        if (anchorIndex < 0) { return new TrustPath(elements, StatusOf(elements) | X509ChainStatusFlags.PartialChain); }
        X509ChainElement[] path = elements[..(anchorIndex + 1)];
        return new TrustPath(path, (StatusOf(path) & ~NoTrustedRoot) | StatusOfAnchor(path[anchorIndex].Certificate, isIssuer: anchorIndex > 0));
    }

    private static X509ChainStatusFlags StatusOf(IEnumerable<X509ChainElement> elements) =>
        elements.SelectMany(static e => e.ChainElementStatus).Aggregate(X509ChainStatusFlags.NoError, static (all, status) => all | status.Status);

    // OpenSSL checks neither the dates nor the CA flag of the last certificate in a chain without a root. Go checks
    // both (crypto/x509, Certificate.Verify), and so does this method.
    private static X509ChainStatusFlags StatusOfAnchor(X509Certificate2 certificate, bool isIssuer)
    {
        DateTime now = DateTime.Now;
        bool mayIssue = certificate.Version < 3 || certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(static e => e.CertificateAuthority);
        return (now < certificate.NotBefore || now > certificate.NotAfter ? X509ChainStatusFlags.NotTimeValid : X509ChainStatusFlags.NoError)
            | (isIssuer && !mayIssue ? X509ChainStatusFlags.InvalidBasicConstraints : X509ChainStatusFlags.NoError);
    }

    private static bool BytesEqual(byte[] left, byte[] right) => left.AsSpan().SequenceEqual(right);
}
