using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;

namespace Quorate.Node.Tls;

/// <summary>
/// The certificate of one side of a connection, and the rules for accepting the other side's certificate. The files are
/// in PEM format, and are reloaded when they change.
/// </summary>
public sealed record TlsIdentity
{
    /// <summary>This side's certificate, followed by any intermediate certificates.</summary>
    public required string CertificateFile { get; init; }

    /// <summary>The certificate's private key, which must not be encrypted.</summary>
    public required string KeyFile { get; init; }

    /// <summary>
    /// The client certificate for outgoing connections, in the format of <see cref="CertificateFile"/>. If this
    /// property is null, <see cref="CertificateFile"/> is also the client certificate.
    /// </summary>
    public string? CallerCertificateFile { get; init; }

    /// <summary>The private key of <see cref="CallerCertificateFile"/>.</summary>
    public string? CallerKeyFile { get; init; }

    /// <summary>
    /// The certificate authorities (CAs), root or intermediate, from which the other side's certificate must come. The
    /// system's trust store is never used. If this property is null, no certificate is trusted; see
    /// <see cref="SkipsServerVerification"/> and <see cref="RequiresClientCertificate"/>.
    /// </summary>
    public string? TrustedCaFile { get; init; }

    /// <summary>A certificate revocation list (CRL) in PEM or DER; null for none.</summary>
    public string? RevocationFile { get; init; }

    /// <summary>True if a client must present a certificate from a CA in <see cref="TrustedCaFile"/>.</summary>
    public bool RequiresClientCertificate { get; init; }

    /// <summary>
    /// True if a client certificate's common name is used as the user name. Requires
    /// <see cref="RequiresClientCertificate"/>.
    /// </summary>
    public bool UsesCommonNameAsUser { get; init; }

    /// <summary>
    /// True if a server's certificate is not verified. TLS then protects against eavesdropping, but not against
    /// impersonation.
    /// </summary>
    public bool SkipsServerVerification { get; init; }

    /// <summary>
    /// The other side's certificate must have one of these common names. An empty list allows any name.
    /// </summary>
    public ImmutableArray<string> AllowedNames { get; init; } = [];

    /// <summary>
    /// The other side's certificate must be valid for one of these host names or addresses. An empty list allows any
    /// host.
    /// </summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The allowed TLS versions. Default: 1.2 and 1.3.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// The allowed cipher suites of TLS 1.2. The suites of TLS 1.3 are fixed, as in Go. An empty list selects ECDHE
    /// with GCM or ChaCha20. Windows ignores this setting.
    /// </summary>
    public ImmutableArray<TlsCipherSuite> CipherSuites { get; init; } = [];
}

/// <summary>One of the files that <see cref="TlsIdentity"/> names.</summary>
public enum TlsFile
{
    /// <summary>The certificate.</summary>
    Certificate,

    /// <summary>The certificate's private key.</summary>
    Key,

    /// <summary>The trusted certificate authorities.</summary>
    TrustedCa,

    /// <summary>The certificate revocation list.</summary>
    Revocation,

    /// <summary>The client certificate for outgoing connections.</summary>
    CallerCertificate,

    /// <summary>The client certificate's private key.</summary>
    CallerKey,
}

/// <summary>A file of <see cref="TlsIdentity"/> cannot be used.</summary>
public sealed class TlsFileException : IOException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="file">The file's role.</param>
    /// <param name="path">The file's path.</param>
    /// <param name="defect">What is wrong, as the end of a sentence that starts with the path.</param>
    /// <param name="inner">The cause.</param>
    public TlsFileException(TlsFile file, string path, string defect, Exception? inner = null)
        : base($"{path} {defect}", inner)
    {
        File = file;
        Path = path;
        Defect = defect;
    }

    /// <summary>The file's role.</summary>
    public TlsFile File { get; }

    /// <summary>The file's path.</summary>
    public string Path { get; }

    /// <summary>What is wrong, as the end of a sentence that starts with the path.</summary>
    public string Defect { get; }
}
