using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Node.Tls;

/// <summary>The reason why the other side's certificate was rejected.</summary>
/// <param name="Kind">A short label, for counting failures and limiting log lines.</param>
/// <param name="Text">The message for the operator.</param>
public readonly record struct TlsRejection(string Kind, string Text);

/// <summary>The parsed certificates, keys and revocation list of a <see cref="TlsIdentity"/>. Immutable.</summary>
internal sealed class TlsMaterial
{
    // The cipher suites of TLS 1.2 with forward secrecy and authenticated encryption. The platform's default list would
    // also include CBC suites.
    private static readonly ImmutableArray<TlsCipherSuite> DefaultSuites =
    [
        TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    ];

    private readonly TlsIdentity _options;
    private readonly X509Certificate2Collection? _authorities;
    private readonly CipherSuitesPolicy? _suites;

    private TlsMaterial(TlsIdentity options, TlsContents contents)
    {
        _options = options;
        Digest = contents.Digest;
        ServerContext = ContextOf(contents[TlsFile.Certificate]!, contents[TlsFile.Key]!);
        ClientContext = contents[TlsFile.CallerCertificate] is { } caller ? ContextOf(caller, contents[TlsFile.CallerKey]!) : ServerContext;
        _authorities = contents[TlsFile.TrustedCa] is { } authorities ? TlsFiles.ParseCertificates(authorities) : null;
        Revocations = contents[TlsFile.Revocation] is { } list ? RevocationList.Parse(list.Path, list.Bytes) : null;
        _suites = Suites(options);
    }

    /// <summary>The server certificate, with its key and intermediates.</summary>
    public SslStreamCertificateContext ServerContext { get; }

    /// <summary>The client certificate for outgoing connections, with its key and intermediates.</summary>
    public SslStreamCertificateContext ClientContext { get; }

    /// <summary>The hash of the files' contents.</summary>
    public string Digest { get; }

    /// <summary>The revocation list; null if there is none.</summary>
    public RevocationList? Revocations { get; }

    /// <summary>Reads the files.</summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public static TlsMaterial Load(TlsIdentity options) => Parse(options, TlsContents.Read(options));

    /// <summary>Parses the contents of the files.</summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public static TlsMaterial Parse(TlsIdentity options, TlsContents contents) => new(options, contents);

    /// <summary>Returns the options for accepting a connection. The caller adds any application protocols.</summary>
    /// <param name="onRejected">
    /// Receives the reason if the client's certificate is rejected, which fails the handshake.
    /// </param>
    /// <param name="onAccepted">Receives the client's certificate chain, if a revocation list is configured.</param>
    public SslServerAuthenticationOptions ForServer(Action<TlsRejection> onRejected, Action<RemoteChain>? onAccepted) => new()
    {
        ServerCertificateContext = ServerContext,
        ClientCertificateRequired = _options.RequiresClientCertificate,
        EnabledSslProtocols = _options.Protocols,
        CipherSuitesPolicy = _suites,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        CertificateChainPolicy = TrustPath.Policy(_authorities),
        // A resumed session would skip the check of the client's certificate, whose CA may have been replaced since.
        AllowTlsResume = !_options.RequiresClientCertificate,
        RemoteCertificateValidationCallback = !_options.RequiresClientCertificate
            ? null
            : (_, certificate, chain, errors) =>
                Validate(certificate, chain, errors, host: null, onRejected, onAccepted),
    };

    /// <summary>Returns the options for connecting to a server.</summary>
    /// <param name="host">The host name or IP address for which the server's certificate must be valid.</param>
    /// <param name="onRejected">
    /// Receives the reason if the server's certificate is rejected, which fails the handshake.
    /// </param>
    /// <param name="onAccepted">Receives the server's certificate chain, if a revocation list is configured.</param>
    public SslClientAuthenticationOptions ForClient(
        string host, Action<TlsRejection> onRejected, Action<RemoteChain>? onAccepted) => new()
        {
            TargetHost = host,
            ClientCertificateContext = ClientContext,
            EnabledSslProtocols = _options.Protocols,
            CipherSuitesPolicy = _suites,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = TrustPath.Policy(_authorities),
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                _options.SkipsServerVerification || Validate(certificate, chain, errors, host, onRejected, onAccepted),
        };

    /// <summary>Returns the validity periods of this side's certificates and of the CA.</summary>
    public IEnumerable<CertificateValidity> Validities(string side)
    {
        yield return new(side, "server", _options.CertificateFile, FirstToExpire(ServerContext));
        if (_options.CallerCertificateFile is { } caller)
        {
            yield return new(side, "client", caller, FirstToExpire(ClientContext));
        }

        if (_authorities is null) { yield break; }

        // A CA bundle may still contain a CA that has been replaced. Report the issuer of this side's certificate or,
        // if the bundle does not contain that issuer, the CA that expires last.
        string issuer =
            (ServerContext.IntermediateCertificates.LastOrDefault() ?? ServerContext.TargetCertificate).Issuer;
        yield return new(
            side, "ca", _options.TrustedCaFile!,
            _authorities.MaxBy(candidate => (candidate.Subject == issuer, candidate.NotAfter))!);

        static X509Certificate2 FirstToExpire(SslStreamCertificateContext chain) =>
            chain.IntermediateCertificates.Prepend(chain.TargetCertificate).MinBy(
                static candidate => candidate.NotAfter)!;
    }

    /// <summary>
    /// True if a subject alternative name matches the host. As in Go, the common name does not count.
    /// </summary>
    public static bool MatchesHost(X509Certificate2 certificate, string host)
    {
        try
        {
            return certificate.MatchesHostname(host, allowCommonName: false);
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            return false; // The host is not a valid name, or the extension is malformed.
        }
    }

    /// <summary>Returns up to ten of the hosts that a certificate names, for log and error messages.</summary>
    public static string HostsOf(X509Certificate2 certificate)
    {
        X509SubjectAlternativeNameExtension? names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        string[] hosts = names is null ? [] : [.. names.EnumerateDnsNames(), .. names.EnumerateIPAddresses().Select(a => a.ToString())];
        return hosts.Length == 0 ? "no host" : string.Join(", ", hosts.Take(10));
    }

    private static SslStreamCertificateContext ContextOf(TlsContent file, TlsContent key)
    {
        (X509Certificate2 certificate, X509Certificate2Collection intermediates) = TlsFiles.ParsePair(file, key);
        return SslStreamCertificateContext.Create(certificate, intermediates, offline: true);
    }

    private bool Validate(
        X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, string? host,
        Action<TlsRejection> onRejected, Action<RemoteChain>? onAccepted)
    {
        var presented = certificate as X509Certificate2;
        if (FindRejection(presented, chain, errors, host, onAccepted) is not { } rejection) { return true; }
        onRejected(rejection);
        return false;
    }

    private TlsRejection? FindRejection(
        X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string? host,
        Action<RemoteChain>? onAccepted)
    {
        if (certificate is null || chain is null)
        {
            return new TlsRejection("no-certificate", "no certificate was presented");
        }

        string described = $"the certificate '{certificate.Subject}'";
        TrustPath path = TrustPath.Find(certificate, chain, errors);
        if (path.FindRejection() is var (kind, text)) { return new TlsRejection(kind, text); }
        if (host is not null && !MatchesHost(certificate, host))
        {
            return new TlsRejection("wrong-host", $"{described} is not for {host}; it is for {HostsOf(certificate)}");
        }

        // A revoked issuer invalidates all certificates below it.
        if (Revocations is not null && path.Certificates.FirstOrDefault(Revocations.IsRevoked) is { } revoked)
        {
            string revokedDescription = revoked.RawData.AsSpan().SequenceEqual(certificate.RawData)
                ? described
                : $"'{revoked.Subject}', an issuer of {described},";
            return new TlsRejection("revoked", $"{revokedDescription} was revoked");
        }

        if (Revocations is not null) { onAccepted?.Invoke(new(path.Certificates)); }
        if (!_options.AllowedNames.IsEmpty && !_options.AllowedNames.Contains(CommonName.Of(certificate) ?? ""))
        {
            return new TlsRejection("name-not-allowed", $"{described} has none of the allowed common names");
        }

        return _options.AllowedHosts.IsEmpty || _options.AllowedHosts.Any(h => MatchesHost(certificate, h))
            ? null
            : new TlsRejection("host-not-allowed", $"{described} is for {HostsOf(certificate)}, which is not allowed");
    }

    // .NET takes one list of cipher suites for all TLS versions, and would disable TLS 1.3 if the list contained no TLS
    // 1.3 suites.
    private static CipherSuitesPolicy? Suites(TlsIdentity options) => Platform.IsWindows
        ? null
        : new CipherSuitesPolicy(
        [
            .. options.CipherSuites.IsEmpty ? DefaultSuites : options.CipherSuites,
            .. options.Protocols.HasFlag(SslProtocols.Tls13)
                ? [TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256]
                : Array.Empty<TlsCipherSuite>(),
        ]);
}
