using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Node.Tls;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A running member notices a new revocation list without any handshake.</summary>
[Trait("Category", "Long")]
public sealed class RevocationTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-revocation-").FullName;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    public async Task The_connections_of_a_revoked_certificate_end_at_every_port()
    {
        Tool.Quorate("cert", "ca", "--dir", _path).Succeeded();
        Tool.Quorate("cert", "member", "server", "--hosts", "127.0.0.1", "--dir", _path).Succeeded();
        Tool.Quorate("cert", "client", "alice", "--dir", _path).Succeeded();
        var list = new CertificateRevocationListBuilder();
        Publish(list);
        string[] listeners =
        [
            "listen-client-urls=https", "listen-admin-urls=https", "listen-metrics-urls=https", "redis-listen=rediss",
            "kafka-listen=kafkas", "s3-listen=s3s", "dynamodb-listen=dynamodbs", "amqp-listen=amqps",
        ];
        int[] ports = ServerProcess.FreePorts(listeners.Length + 1);
        using var server = new ServerProcess(
            "default", ports[0], ports[^1],
            [
                "start", $"--data-dir={In("data")}", $"--listen-peer-urls=http://127.0.0.1:{ports[^1]}",
                $"--cert-file={In("server.crt")}", $"--key-file={In("server.key")}",
                $"--trusted-ca-file={In("ca.crt")}", $"--client-crl-file={In("crl")}",
                .. listeners.Zip(ports, static (flag, port) => $"--{flag}://127.0.0.1:{port}"),
            ]);
        ServerProcess.StartAll([server]);
        SslStream[] streams = await Task.WhenAll(ports[..^1].Select(ConnectAsync));

        using X509Certificate2 alice = X509CertificateLoader.LoadCertificateFromFile(In("alice.crt"));
        list.AddEntry(alice);
        Publish(list);
        server.WaitForLog("event=certificate-revoked");
        foreach (SslStream stream in streams)
        {
            Exception? end = await Record.ExceptionAsync(
                () => stream.CopyToAsync(Stream.Null).WaitAsync(Eventually.Deadline));
            await stream.DisposeAsync();
            Assert.True(end is null or IOException, end?.Message);
        }
    }

    private string In(string name) => Path.Combine(_path, name);

    private void Publish(CertificateRevocationListBuilder list)
    {
        using var ca = X509Certificate2.CreateFromPemFile(In("ca.crt"), In("ca.key"));
        File.WriteAllBytes(In("next"), list.Build(ca, 1, DateTimeOffset.UtcNow.AddDays(1), HashAlgorithmName.SHA256));
        File.Move(In("next"), In("crl"), overwrite: true);
    }

    private async Task<SslStream> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        SslClientAuthenticationOptions options =
            ClientTls.Options(In("ca.crt"), In("alice.crt"), In("alice.key"), skipsVerification: false);
        options.TargetHost = "127.0.0.1";
        await stream.AuthenticateAsClientAsync(options);
        return stream;
    }
}
