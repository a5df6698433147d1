using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Linked;
using Quorate.Node.Tls;

namespace Quorate.Client;

/// <summary>
/// The TLS options for <c>https://</c> endpoints. All files are in PEM format and are read when the client is created.
/// </summary>
public sealed class TlsOptions
{
    /// <summary>
    /// The root or intermediate certificate authorities (CAs) that verify the servers. Null uses the system's trust
    /// store.
    /// </summary>
    public string? CaFile { get; set; }

    /// <summary>
    /// The client certificate for mutual TLS, followed by any intermediate CA certificates. The client sends all of
    /// them. The common name can identify the user, as with etcd's <c>--client-cert-auth</c>.
    /// </summary>
    public string? CertificateFile { get; set; }

    /// <summary>The private key of <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; set; }

    /// <summary>The name that the server's certificate must have. Null uses the host of the endpoint.</summary>
    public string? ServerName { get; set; }

    internal IEnumerable<string> Problems()
    {
        if (CertificateFile is null != KeyFile is null)
        {
            yield return "Tls.CertificateFile and Tls.KeyFile must be set together, but only one is set.";
        }

        bool areThere = true;
        foreach ((string name, string? path) in new[] { ("CaFile", CaFile), ("CertificateFile", CertificateFile), ("KeyFile", KeyFile) })
        {
            if (path is null || File.Exists(path)) { continue; }
            areThere = false;
            yield return $"Tls.{name}: there is no file '{path}'.";
        }

        if (areThere && Defect() is { } defect) { yield return defect; }
    }

    internal SslClientAuthenticationOptions ToSslOptions()
    {
        var options = new SslClientAuthenticationOptions { TargetHost = ServerName };
        if (CaFile is not null) { TrustPath.RequireTrustedServer(options, Certificates(CaFile)); }
        if (CertificateFile is not null)
        {
            // A context, since of a plain certificate .NET sends that one alone. What of the file is no part of the chain is left out.
            options.ClientCertificateContext = SslStreamCertificateContext.Create(
                Platform.ForTls(X509Certificate2.CreateFromPemFile(CertificateFile, KeyFile)),
                Certificates(CertificateFile), offline: true);
        }

        return options;
    }

    private string? Defect()
    {
        string what = $"Tls.CaFile '{CaFile}'";
        try
        {
            if (CaFile is not null && Certificates(CaFile).Count == 0) { return $"{what} has no certificate in PEM."; }
            what = $"Tls.CertificateFile '{CertificateFile}' with Tls.KeyFile '{KeyFile}'";
            if (CertificateFile is not null && KeyFile is not null) { X509Certificate2.CreateFromPemFile(CertificateFile, KeyFile).Dispose(); }
            return null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            return $"{what} cannot be used: {e.Message}";
        }
    }

    private static X509Certificate2Collection Certificates(string path)
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPemFile(path);
        return all;
    }
}
