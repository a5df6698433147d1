using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Quorate.Node.Logging;

namespace Quorate.Node.Tls;

/// <summary>
/// Reloads certificates while the server runs. A handshake that begins a second or more after the last check reads the
/// files again. Open connections keep their certificates, unless a certificate is revoked. Thread-safe.
/// </summary>
/// <remarks>
/// If the files are unusable, for example because a certificate has been replaced but its key has not, the old
/// certificates stay in use, and each distinct failure is logged once. The class compares contents instead of
/// modification times, so it also notices switched symbolic links and restored old files.
/// </remarks>
public sealed class CertificateReloader
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(7);

    private readonly Lock _gate = new();
    private readonly string _side;
    private readonly INodeLog _log;
    private readonly TimeProvider _clock;
    private readonly Dictionary<string, (DateTimeOffset NotAfter, double Days)> _lastWarnings = [];
    private readonly ConcurrentDictionary<RemoteChain, (Func<bool> IsClosed, Action Close)> _connections = [];
    private volatile TlsMaterial _material;
    private long _lastCheck;

    // Identifies the failure at the last check (the files' digest or the read error), so that each failure is logged
    // once. Empty if the files were usable.
    private string _lastFailure = "";

    /// <summary>Reads the files.</summary>
    /// <param name="options">The files and the TLS settings.</param>
    /// <param name="name">The kind of port, for log messages: <c>client</c> or <c>peer</c>.</param>
    /// <param name="log">Receives a message for each reload, and for unusable files.</param>
    /// <param name="clock">The clock, which tests replace; null for the real clock.</param>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public CertificateReloader(TlsIdentity options, string name, INodeLog log, TimeProvider? clock = null)
    {
        Options = options;
        _side = name;
        _log = log;
        _clock = clock ?? MemberClock.Real;
        _material = TlsMaterial.Load(options);
        _lastCheck = _clock.GetTimestamp();
        LogLoaded("certificate-loaded", _material);
    }

    /// <summary>Checks that the files are usable, without keeping their contents.</summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public static void ValidateFiles(TlsIdentity options) => TlsMaterial.Load(options);

    /// <summary>The files and the TLS settings.</summary>
    public TlsIdentity Options { get; }

    /// <summary>
    /// Returns the options for accepting a connection, from the current files. The options list no application
    /// protocols (ALPN).
    /// </summary>
    /// <param name="onRejected">
    /// Receives the reason if the client's certificate is rejected, which fails the handshake.
    /// </param>
    /// <param name="onAccepted">Receives the client's certificate chain, if a revocation list is configured.</param>
    public SslServerAuthenticationOptions ForServer(
        Action<TlsRejection> onRejected, Action<RemoteChain>? onAccepted = null) =>
            Current().ForServer(onRejected, onAccepted);

    /// <summary>Returns the options for connecting to a server, from the current files.</summary>
    /// <param name="host">The server's host name or IP address.</param>
    /// <param name="onRejected">
    /// Receives the reason if the server's certificate is rejected, which fails the handshake.
    /// </param>
    /// <param name="onAccepted">Receives the server's certificate chain, if a revocation list is configured.</param>
    public SslClientAuthenticationOptions ForClient(
        string host, Action<TlsRejection> onRejected, Action<RemoteChain>? onAccepted = null) =>
        Current().ForClient(host, onRejected, onAccepted);

    /// <summary>
    /// Registers a connection for <see cref="CloseRevoked"/>, which unregisters the connection after it has closed.
    /// </summary>
    public void Track(RemoteChain chain, Func<bool> isClosed, Action close) => _connections[chain] = (isClosed, close);

    /// <summary>
    /// Reads changed files, and closes the connections whose certificates are now revoked. Does nothing if no
    /// revocation list is configured.
    /// </summary>
    /// <remarks>Call this method periodically, from one thread at a time.</remarks>
    public void CloseRevoked()
    {
        if (Options.RevocationFile is null) { return; }
        lock (_gate) { ReloadIfChanged(); }
        RevocationList list = _material.Revocations!;
        List<string> subjects = [];
        foreach ((RemoteChain chain, (Func<bool> isClosed, Action close)) in _connections)
        {
            if (isClosed()) { _connections.TryRemove(chain, out _); }
            else if (chain.LastCheckedList == list || !list.IsAnyRevoked(chain)) { chain.LastCheckedList = list; }
            else
            {
                _connections.TryRemove(chain, out _);
                subjects.Add(chain.Subject);
                close();
            }
        }

        foreach ((string subject, int count) in subjects.CountBy(static subject => subject))
        {
            _log.Write(
                LogSeverity.Warning, "certificate-revoked", new("side", _side), new("subject", subject),
                new("closed-connections", count));
        }
    }

    /// <summary>True if the files were unusable at the last check, so that a restart would fail.</summary>
    public bool HasUnusableFiles => Volatile.Read(ref _lastFailure).Length > 0;

    /// <summary>Returns the validity periods of the certificates in the current files.</summary>
    public IEnumerable<CertificateValidity> Validities() => Current().Validities(_side);

    /// <summary>
    /// Logs each certificate that expires soon or has expired, on the first call and then once a day.
    /// </summary>
    /// <remarks>Call this method periodically, from one thread at a time.</remarks>
    public void WarnOfExpiry()
    {
        DateTimeOffset now = _clock.GetUtcNow();
        foreach (CertificateValidity validity in Validities().Where(validity => validity.ExpiresSoon(now)))
        {
            bool isExpired = validity.NotAfter <= now;
            var warning = (validity.NotAfter, Days: Math.Ceiling((validity.NotAfter - now).TotalDays));
            if (_lastWarnings.GetValueOrDefault(validity.Role) == warning) { continue; }
            _lastWarnings[validity.Role] = warning;
            _log.Write(
                isExpired ? LogSeverity.Error : LogSeverity.Warning,
                isExpired ? "certificate-expired" : "certificate-expires-soon", new("side", _side),
                new("file", validity.File), new("subject", validity.Certificate.Subject),
                new("valid-to", FormatTime(validity.Certificate.NotAfter)),
                new("message", "replace the file; the server loads it without a restart"));
        }
    }

    private TlsMaterial Current()
    {
        if (_clock.GetElapsedTime(Volatile.Read(ref _lastCheck)) < CheckInterval || !_gate.TryEnter())
        {
            return _material;
        }

        try
        {
            ReloadIfChanged();
            return _material;
        }
        finally
        {
            Volatile.Write(ref _lastCheck, _clock.GetTimestamp());
            _gate.Exit();
        }
    }

    private void ReloadIfChanged()
    {
        string state = "";
        try
        {
            TlsContents contents = TlsContents.Read(Options);
            if (contents.Digest == _material.Digest)
            {
                _lastFailure = "";
                return;
            }

            state = contents.Digest;
            if (state == _lastFailure) { return; }
            _material = TlsMaterial.Parse(Options, contents);
            _lastFailure = "";
            LogLoaded("certificate-reloaded", _material);
        }
        catch (TlsFileException e)
        {
            if (state.Length == 0) { state = e.Message; } // A file could not be read, so there is no digest.
            if (state == _lastFailure) { return; }
            _lastFailure = state;
            _log.Write(
                LogSeverity.Error, "certificate-not-reloaded", new("side", _side), new("reason", e.Message),
                new("message", "the previous certificates stay in use"));
        }
    }

    private void LogLoaded(string name, TlsMaterial material)
    {
        LogLoaded(name, Options.CertificateFile, material.ServerContext.TargetCertificate);
        if (Options.CallerCertificateFile is { } caller)
        {
            LogLoaded(name, caller, material.ClientContext.TargetCertificate);
        }
    }

    private void LogLoaded(string name, string file, X509Certificate2 certificate)
    {
        DateTimeOffset expires = certificate.NotAfter.ToUniversalTime();
        bool isValid = certificate.NotBefore.ToUniversalTime() <= _clock.GetUtcNow() && _clock.GetUtcNow() + ExpiryWarningPeriod < expires;
        _log.Write(
            isValid ? LogSeverity.Info : LogSeverity.Warning, name, new("side", _side), new("file", file),
            new("subject", certificate.Subject), new("hosts", TlsMaterial.HostsOf(certificate)),
            new("valid-from", FormatTime(certificate.NotBefore)), new("valid-to", FormatTime(certificate.NotAfter)));
    }

    private static string FormatTime(DateTime time) =>
        time.ToUniversalTime().ToString("u", CultureInfo.InvariantCulture);
}
