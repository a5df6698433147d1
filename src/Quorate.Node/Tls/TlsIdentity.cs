using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;

namespace Quorate.Node.Tls;

/// <summary>
/// One side's certificate, and the rules for accepting the other side's. The files are in PEM format, and are reloaded
/// when they change.
/// </summary>
public sealed record TlsIdentity
{
    /// <summary>This side's certificate, followed by any intermediate certificates.</summary>
    public required string CertificateFile { get; init; }

    /// <summary>Its private key, which must not be encrypted.</summary>
    public required string KeyFile { get; init; }

    /// <summary>
    /// The client certificate for outgoing connections, in the format of <see cref="CertificateFile"/>. If it is null,
    /// that file is used.
    /// </summary>
    public string? CallerCertificateFile { get; init; }

    /// <summary>The private key of <see cref="CallerCertificateFile"/>.</summary>
    public string? CallerKeyFile { get; init; }

    /// <summary>
    /// The certificate authorities (CAs), root or intermediate, from which the other side's certificate must come. The
    /// system's trust store is never used. If it is null, no certificate is trusted; see
    /// <see cref="SkipsServerVerification"/> and <see cref="RequiresClientCertificate"/>.
    /// </summary>
    public string? TrustedCaFile { get; init; }

    /// <summary>A certificate revocation list (CRL) in PEM or DER; null for none.</summary>
    public string? RevocationFile { get; init; }

    /// <summary>True if a client must present a certificate from a CA in <see cref="TrustedCaFile"/>.</summary>
    public bool RequiresClientCertificate { get; init; }

    /// <summary>
    /// True if a client certificate's common name is used as the user name. It needs
    /// <see cref="RequiresClientCertificate"/>.
    /// </summary>
    public bool UsesCommonNameAsUser { get; init; }

    /// <summary>
    /// True if a server's certificate is not verified. TLS then protects against eavesdropping, but not against
    /// impersonation.
    /// </summary>
    public bool SkipsServerVerification { get; init; }

    /// <summary>The other side's certificate must have one of these common names. Empty allows any.</summary>
    public ImmutableArray<string> AllowedNames { get; init; } = [];

    /// <summary>
    /// The other side's certificate must be valid for one of these host names or addresses. Empty allows any.
    /// </summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>Versions of TLS. Default: 1.2 and 1.3.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>The suites of TLS 1.2; those of 1.3 are fixed, as in Go. Empty: ECDHE with GCM or ChaCha20.</summary>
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
    /// <param name="path">Its path.</param>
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

    /// <summary>Its path.</summary>
    public string Path { get; }

    /// <summary>What is wrong, as the end of a sentence.</summary>
    public string Defect { get; }
}
