using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorate.Cli;

namespace Quorate.Certs;

/// <summary>Renews certificate files. Their keys stay, so a running server never finds a mismatched pair.</summary>
internal static class CertificateRenewal
{
    /// <summary>Returns the new text of a file, in which any intermediate certificates stay.</summary>
    /// <exception cref="CliException">The file has no certificate that the authority has issued.</exception>
    public static string Renew(string file, X509Certificate2 authority, TimeSpan validity)
    {
        string text = File.ReadAllText(file);
        if (!PemEncoding.TryFind(text, out PemFields first) || text[first.Label] != "CERTIFICATE")
        {
            throw new CliException(
                ExitCode.Precondition, $"{file} does not begin with a certificate in PEM format. Nothing was changed.");
        }

        using var old = X509Certificate2.CreateFromPem(text);
        return IsIssuer(authority, old)
            ? CertificateMaker.Renew(authority, old, DateTimeOffset.UtcNow, validity) + text[first.Location.End..]
            : throw new CliException(
                ExitCode.Precondition,
                $"The CA in --dir has not issued {file} to a member or client. Nothing was changed.");
    }

    /// <summary>Overwrites a file in place, so that its owner, links and bind mounts stay.</summary>
    public static void Replace(string file, string text)
    {
        // One write covers all old bytes, so a server never finds the file truncated.
        using var stream = new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        stream.Write(Encoding.UTF8.GetBytes(text.PadRight(checked((int)stream.Length), '\n')));
        stream.Flush(flushToDisk: true);
    }

    // The certificate may have expired, and the authority may be an intermediate one.
    private static bool IsIssuer(X509Certificate2 authority, X509Certificate2 certificate)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.ExtraStore.Add(authority);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags =
            X509VerificationFlags.IgnoreNotTimeValid | X509VerificationFlags.AllowUnknownCertificateAuthority;
        return chain.Build(certificate) && chain.ChainElements.Count > 1
            && chain.ChainElements[1].Certificate.RawDataMemory.Span.SequenceEqual(authority.RawDataMemory.Span);
    }
}
