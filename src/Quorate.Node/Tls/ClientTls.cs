using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>The TLS settings of Quorate's own clients, from files that the operator names.</summary>
public static class ClientTls
{
    /// <summary>Reads the files, and returns the options for a TLS client.</summary>
    /// <param name="authorityFile">
    /// The certificate authorities (CAs) that may issue servers' certificates; null for the system's trust store.
    /// </param>
    /// <param name="certificateFile">The client certificate; null for none.</param>
    /// <param name="keyFile">The client certificate's private key.</param>
    /// <param name="skipsVerification">True to skip the verification of the server's certificate.</param>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public static SslClientAuthenticationOptions Options(string? authorityFile, string? certificateFile, string? keyFile, bool skipsVerification)
    {
        var options = new SslClientAuthenticationOptions();
        if (authorityFile is not null)
        {
            TrustPath.RequireTrustedServer(options, TlsFiles.ReadAuthorities(authorityFile));
        }

        if (certificateFile is not null && keyFile is not null)
        {
            (X509Certificate2 certificate, X509Certificate2Collection intermediates) = TlsFiles.ReadPair(certificateFile, keyFile);
            options.ClientCertificateContext = SslStreamCertificateContext.Create(certificate, intermediates, offline: true);
        }

        if (skipsVerification)
        {
            // The user has asked for this explicitly, with --insecure-skip-tls-verify.
#pragma warning disable CA5359
            options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        return options;
    }
}
