using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>What the client's certificate files mean on the wire.</summary>
public sealed class TlsTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate-client-tls-");
    private readonly X509Certificate2 _server;

    public TlsTests()
    {
        X509Certificate2 root = Issue("root", issuer: null);
        X509Certificate2 issuing = Issue("issuing", root);
        _server = Issue("server", issuing, "127.0.0.1");
        Issue("client", issuing, "none");
        File.AppendAllText(PathOf("client.crt"), File.ReadAllText(PathOf("issuing.crt")));
    }

    public void Dispose() => _directory.Delete(recursive: true);

    // Goal: the authority that issued the server's certificate is enough; the client's own is sent with those between it and the root.
    [Fact]
    public async Task An_issuing_authority_is_trusted_and_chains_are_sent_whole()
    {
        var options = new TlsOptions { CaFile = PathOf("issuing.crt"), CertificateFile = PathOf("client.crt"), KeyFile = PathOf("client.key") };
        Assert.Empty(options.Problems());
        Assert.Equal(["CN=client", "CN=issuing"], await ConnectAsync(options));
    }

    // Goal: a server that is not trusted is told of by its name, and what was missing.
    [Fact]
    public async Task A_server_of_another_authority_is_refused()
    {
        Issue("other", issuer: null);
        AuthenticationException e = await Assert.ThrowsAsync<AuthenticationException>(() => ConnectAsync(new TlsOptions { CaFile = PathOf("other.crt") }));
        Assert.Contains(
            "'CN=server' was not issued by a trusted certificate authority (CA); its issuer is 'CN=issuing'",
            e.GetBaseException().Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Files_that_cannot_be_used_are_named()
    {
        var wrong = new TlsOptions { CaFile = PathOf("client.key") };
        Assert.Contains("client.key' has no certificate", Assert.Single(wrong.Problems()), StringComparison.Ordinal);
        var pair = new TlsOptions { CertificateFile = PathOf("client.crt"), KeyFile = PathOf("root.key") };
        Assert.Contains("root.key' cannot be used", Assert.Single(pair.Problems()), StringComparison.Ordinal);
    }

    // Gives the subjects that the server saw: the client's, then what came with it.
    private async Task<string[]> ConnectAsync(TlsOptions options)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var caller = new TcpClient();
        Task connected = caller.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using TcpClient called = await listener.AcceptTcpClientAsync();
        await connected;
        using var client = new SslStream(caller.GetStream());
        using var server = new SslStream(called.GetStream());
        string[] seen = [];
        Task serving = server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificate = _server,
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            {
                seen = certificate is null ? [] : [certificate.Subject, .. chain!.ChainPolicy.ExtraStore.Select(static c => c.Subject)];
                return seen.Length > 0;
            },
        });
        SslClientAuthenticationOptions asked = options.ToSslOptions();
        asked.TargetHost ??= "127.0.0.1";
        await client.AuthenticateAsClientAsync(asked);
        await serving;
        return seen;
    }

    // A certificate for a host, or an authority without one; its files are NAME.crt and NAME.key.
    private X509Certificate2 Issue(string name, X509Certificate2? issuer, string? host = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(host is null, hasPathLengthConstraint: false, 0, critical: true));
        if (IPAddress.TryParse(host, out IPAddress? address))
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(address);
            request.CertificateExtensions.Add(names.Build());
        }

        // None may end after its issuer does.
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 made = issuer is null
            ? request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1))
            : request.Create(issuer, now.AddHours(-1), issuer.NotAfter, RandomNumberGenerator.GetBytes(8));
        File.WriteAllText(PathOf(name + ".crt"), made.ExportCertificatePem() + "\n");
        File.WriteAllText(PathOf(name + ".key"), key.ExportPkcs8PrivateKeyPem());
        return X509Certificate2.CreateFromPemFile(PathOf(name + ".crt"), PathOf(name + ".key"));
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}
