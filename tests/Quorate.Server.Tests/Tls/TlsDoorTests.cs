using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.AspNetCore.Http;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Doors.Host;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Node.Logging;
using Quorate.Node.Tls;
using Quorate.Rpc;
using Quorate.Rpc.Http;
using Quorate.Rpc.Http2;
using Quorate.Server.Tests.Doors;
using Xunit;

namespace Quorate.Server.Tests.Tls;

public sealed class TlsDoorTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    private readonly TestAuthority _ours = new();
    private readonly TestAuthority _theirs = new();
    private readonly LogLines _log = new();
    private DoorHost? _server;
    private CertificateReloader? _keeper;

    public TlsDoorTests()
    {
        _ours.Issue("server", hosts: ["localhost", "127.0.0.1"]);
        _ours.Issue("alice");
        _ours.Issue("expired", expired: true);
        _ours.Issue("serverOnly", hosts: ["localhost"]);
        _theirs.Issue("alice");
        _theirs.Issue("server", hosts: ["127.0.0.1"]);
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null) { await _server.DisposeAsync(); }
        _ours.Dispose();
        _theirs.Dispose();
    }

    // Goal: gRPC and JSON, HTTP/2 and HTTP/1.1, over mutual TLS and in the clear, from one server at once.
    [Fact]
    public async Task Both_protocols_are_served_on_both_kinds_of_port()
    {
        (IPEndPoint plain, IPEndPoint tls) = await Open();
        using var encrypted = new RpcClient([new Uri($"https://{tls}")], Patience, RetryRules.Never, _ours.Client("alice"));
        await encrypted.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience);
        using var clear = new RpcClient([new Uri($"http://{plain}")], Patience);
        Assert.Equal("1", (await clear.CallAsync(Rpcs.Range, EtcdDoor.NewRange("a"), Patience)).Kvs.Single().Value.ToStringUtf8());
        foreach (Version version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            using HttpClient http = Http("alice", version);
            Assert.Contains("\"health\":\"true\"", await http.GetStringAsync(new Uri($"https://{tls}/health")), StringComparison.Ordinal);
        }
    }

    // Goal: a client that must not come in gets no answer, the operator gets a line that says why, and others are served on.
    [Theory]
    [InlineData("none", "no-certificate")]
    [InlineData("theirs", "untrusted")]
    [InlineData("expired", "expired")]
    [InlineData("revoked", "revoked")]
    [InlineData("wrong host", "host-not-allowed")]
    public async Task A_wrong_certificate_is_refused(string whose, string kind)
    {
        _ours.Issue("hosted", hosts: ["good.example"]);
        string crl = _ours.Revoke(whose == "revoked" ? "alice" : "expired");
        (_, IPEndPoint tls) = await Open(o => o with
        {
            RevocationFile = crl,
            AllowedHosts = whose == "wrong host" ? ["good.example"] : [],
        });
        SslClientAuthenticationOptions client = whose switch
        {
            "none" => _ours.Client(null),
            "theirs" => _ours.Client("alice", _theirs),
            "expired" => _ours.Client("expired"),
            _ => _ours.Client("alice"),
        };
        using (var wrong = new RpcClient([new Uri($"https://{tls}")], Patience, RetryRules.Never, client))
        {
            await Assert.ThrowsAsync<RpcFailure>(() => wrong.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience));
        }

        await Said($"kind={kind} ");
        using var right = new RpcClient(
            [new Uri($"https://{tls}")], Patience, RetryRules.Never, _ours.Client(whose == "revoked" || whose == "wrong host" ? "hosted" : "alice"));
        Assert.Empty((await right.CallAsync(Rpcs.Range, EtcdDoor.NewRange("a"), Patience)).Kvs);
    }

    // Goal: our client takes a server only if its certificate is of the authority named and for the host called; nothing is sent.
    [Theory]
    [InlineData(
        "another authority",
        "'CN=server' was not issued by a trusted certificate authority (CA); its issuer is 'CN=test authority'")]
    [InlineData("another host", "'CN=server' is not for 127.0.0.1; it is for DNS:elsewhere.example")]
    public async Task A_wrong_server_is_refused_by_the_client(string what, string words)
    {
        _ours.Issue("server", hosts: [what == "another host" ? "elsewhere.example" : "127.0.0.1"]);
        (_, IPEndPoint tls) = await Open();
        SslClientAuthenticationOptions client = what == "another host" ? _ours.Client("alice") : _theirs.Client("alice");
        using var caller = new RpcClient([new Uri($"https://{tls}")], Patience, RetryRules.Never, client);
        RpcFailure e = await Assert.ThrowsAsync<RpcFailure>(() => caller.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience));
        Assert.False(e.WasSent);
        Assert.Contains(words, e.Message, StringComparison.Ordinal);
    }

    // Goal: either side may trust the authority that issued the other one's certificate, or its root alone, since chains are sent whole.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_issuing_authority_is_as_good_as_its_root(bool isAlone)
    {
        var chain = new TestChain(_ours.Where);
        string authorities = isAlone ? chain.BetweenFile : chain.RootFile;
        (_, IPEndPoint tls) = await Open(o => o with { CertificateFile = chain.LeafFile, KeyFile = chain.LeafKeyFile, TrustedCaFile = authorities });
        SslClientAuthenticationOptions client = ClientTls.Options(authorities, chain.LeafFile, chain.LeafKeyFile, skipsVerification: false);
        using var caller = new RpcClient([new Uri($"https://localhost:{tls.Port}")], Patience, RetryRules.Never, client);
        await caller.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience);
    }

    // Goal: plaintext on the TLS port is answered in the clear where that is understood, noise is closed, both with a line.
    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\n\r\n", "kind=plaintext-on-tls-port", "HTTP/1.0 400 Bad Request")]
    [InlineData("\u0001\u0002\u0003", "kind=plaintext-on-tls-port", "")]
    [InlineData("\u0016\u0003\u0001\u0000\u0002xx", "kind=tls-handshake", "")]
    public async Task What_is_not_tls_is_refused(string bytes, string line, string answer)
    {
        (_, IPEndPoint tls) = await Open();
        using var socket = new TcpClient();
        await socket.ConnectAsync(tls);
        await socket.GetStream().WriteAsync(System.Text.Encoding.Latin1.GetBytes(bytes));
        byte[] buffer = new byte[1000];
        using var patience = new CancellationTokenSource(Patience);
        int read = 0;
        try
        {
            read = await socket.GetStream().ReadAsync(buffer, patience.Token);
        }
        catch (IOException)
        {
            // Reset: closed, too.
        }

        if (answer.Length > 0) { Assert.StartsWith(answer, System.Text.Encoding.ASCII.GetString(buffer, 0, read), StringComparison.Ordinal); }
        await Said(line);
    }

    // Goal: TLS 1.1 and, if so set, 1.2 are refused.
    [Fact]
    public async Task Old_versions_are_refused()
    {
        (_, IPEndPoint tls) = await Open(o => o with { Protocols = SslProtocols.Tls13 });
        using var socket = new TcpClient();
        await socket.ConnectAsync(tls);
        using var stream = new SslStream(socket.GetStream());
        SslClientAuthenticationOptions options = _ours.Client("alice");
        options.TargetHost = "127.0.0.1";
        options.EnabledSslProtocols = SslProtocols.Tls12;
        await Assert.ThrowsAnyAsync<Exception>(() => stream.AuthenticateAsClientAsync(options));
        await Said("kind=tls-handshake");
    }

    [Theory]
    [InlineData(TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, false, true)]
    [InlineData(TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, false, false)]
    [InlineData(TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, true, true)]
    public async Task A_CBC_suite_is_accepted_only_if_it_is_named(TlsCipherSuite suite, bool isNamed, bool isAccepted)
    {
        if (OperatingSystem.IsWindows()) { return; } // The system's policy chooses the suites there.
        (_, IPEndPoint tls) = await Open(o => o with { CipherSuites = isNamed ? [suite] : [] });
        using var socket = new TcpClient();
        await socket.ConnectAsync(tls);
        using var stream = new SslStream(socket.GetStream());
        SslClientAuthenticationOptions options = _ours.Client("alice");
        options.TargetHost = "127.0.0.1";
        options.EnabledSslProtocols = SslProtocols.Tls12;
        options.CipherSuitesPolicy = new([suite]);
        Assert.Equal(isAccepted, await Record.ExceptionAsync(() => stream.AuthenticateAsClientAsync(options)) is null);
    }

    [Fact]
    public async Task A_revocation_closes_the_connections_of_that_certificate_only()
    {
        _ours.Issue("bob");
        (_, IPEndPoint tls) = await Open(o => o with { RevocationFile = _ours.Revoke("expired") });
        using HttpClient alice = Http("alice", HttpVersion.Version20), bob = Http("bob", HttpVersion.Version11);
        var url = new Uri($"https://{tls}/version");
        await Task.WhenAll(alice.GetStringAsync(url), bob.GetStringAsync(url));
        _keeper!.CloseRevoked();
        _ours.Revoke("alice");
        _keeper.CloseRevoked();
        await Assert.ThrowsAnyAsync<Exception>(() => alice.GetStringAsync(url));
        await bob.GetStringAsync(url);
        Assert.Single(_log.All, static line => line.Contains("certificate-revoked", StringComparison.Ordinal));

        _ours.Revoke("bob");
        _keeper.CloseRevoked();
        await Assert.ThrowsAnyAsync<Exception>(() => bob.GetStringAsync(url));
    }

    // Goal: a new certificate is shown to new connections, while an old one goes on undisturbed.
    [Fact]
    public async Task A_rotated_certificate_is_shown_without_a_restart()
    {
        (_, IPEndPoint tls) = await Open();
        using var old = new RpcClient([new Uri($"https://{tls}")], Patience, RetryRules.Never, _ours.Client("alice"));
        await old.CallAsync(Rpcs.Put, EtcdDoor.NewPut("a", "1"), Patience);
        string before = await Shown(tls);
        _ours.Issue("server", hosts: ["127.0.0.1"]);
        await Eventually.TrueAsync(async () => await Shown(tls) != before);
        Assert.Single((await old.CallAsync(Rpcs.Range, EtcdDoor.NewRange("a"), Patience)).Kvs);
    }

    // Goal: a client may send any :authority over TLS too (clients of etcd send URLs and lists there).
    [Fact]
    public async Task Any_authority_is_served()
    {
        (_, IPEndPoint tls) = await Open();
        using var socket = new TcpClient();
        await socket.ConnectAsync(tls);
        using var stream = new SslStream(socket.GetStream());
        SslClientAuthenticationOptions options = _ours.Client("alice");
        options.TargetHost = "127.0.0.1";
        options.ApplicationProtocols = [SslApplicationProtocol.Http2];
        await stream.AuthenticateAsClientAsync(options);
        byte[] headers = Http2Bytes.Headers(1, "/etcdserverpb.KV/Range", Http2Bytes.Text("https://a:1,https://b:2"));
        headers[10] = 0x87; // :scheme https.
        await stream.WriteAsync((byte[])[.. Http2Bytes.Preface, .. Http2Bytes.Settings, .. headers, .. Http2Bytes.Data(1, Http2Bytes.Message(0, 3, [0x0A, 1, 0x61]))]);
        var all = new MemoryStream();
        byte[] buffer = new byte[4096];
        using var patience = new CancellationTokenSource(Patience);
        while (!Holds(all, "grpc-status"))
        {
            int read = await stream.ReadAsync(buffer, patience.Token);
            Assert.NotEqual(0, read);
            all.Write(buffer, 0, read);
            Assert.False(Holds(all, "\u0000\u0000\u0004\u0003\u0000\u0000\u0000\u0000\u0001"), "the stream was reset");
        }
    }

    // Goal: the client's common name reaches a request, by HTTP/2 and HTTP/1.1, only if the operator wants names to be users.
    [Theory]
    [InlineData(true, "alice")]
    [InlineData(false, "-")]
    public async Task The_common_name_is_the_user(bool namesUsers, string expected)
    {
        var keeper = new CertificateReloader(_ours.Options("server") with { UsesCommonNameAsUser = namesUsers }, "client", NoLog.Instance);
        DoorPort any = new("https", new IPEndPoint(IPAddress.Loopback, 0)) { IsTls = true };
        await using DoorHost host = await DoorHost.StartAsync(
            new DoorHostOptions { Tls = keeper },
            host => [new TestDoor([any], new HttpEntry(host, new NoCalls(), new ConnectionLimits(), NoLog.Instance).ServeAsync) { TlsProtocols = HttpEntry.TlsProtocols }],
            NoLog.Instance);
        int port = host.Addresses[0].Port;
        foreach (Version version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            using HttpClient http = Http("alice", version);
            Assert.Equal(expected, await http.GetStringAsync(new Uri($"https://127.0.0.1:{port}/")));
        }
    }

    private sealed class NoCalls : IHttp2Server
    {
        public void Open(Http2Stream stream) => throw new InvalidOperationException("nobody calls gRPC here");

        public Task ServeAsync(HttpContext context) => context.Response.WriteAsync(context.Features.Get<CertificateUser>()?.Name ?? "-");
    }

    private async Task<(IPEndPoint Plain, IPEndPoint Tls)> Open(Func<TlsIdentity, TlsIdentity>? change = null)
    {
        TlsIdentity tls = _ours.Options("server");
        _keeper = new CertificateReloader(change?.Invoke(tls) ?? tls, "client", _log);
        _server = await RpcServer.StartAsync(
            new RpcServerOptions
            {
                Kinds = TestKinds.Doors,
                Node = new FakeNode(),
                Shard = FakeNode.Shard,
                Ports = [new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)), new DoorPort("https", new IPEndPoint(IPAddress.Loopback, 0)) { IsTls = true }],
                Members = _ => new MemberUrls("one", ["http://peer:1"], ["http://client:2"]),
            },
            EtcdApi.With(AdminService.Describe()),
            _log,
            new DoorHostOptions { Tls = _keeper, DrainTimeout = TimeSpan.FromSeconds(5) });
        Assert.Equal(2, _server.Addresses.Length);
        return (_server.Addresses[0], _server.Addresses[1]);
    }

    private HttpClient Http(string name, Version version) => new(new SocketsHttpHandler { SslOptions = _ours.Client(name) })
    {
        DefaultRequestVersion = version,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        Timeout = Patience,
    };

    private async Task<string> Shown(IPEndPoint tls)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(tls);
        using var stream = new SslStream(socket.GetStream());
        SslClientAuthenticationOptions options = _ours.Client("alice");
        options.TargetHost = "127.0.0.1";
        await stream.AuthenticateAsClientAsync(options);
        return stream.RemoteCertificate!.GetCertHashString();
    }

    private Task Said(string words) =>
        Eventually.HoldsAsync(() => Assert.Contains(_log.All, l => l.Contains(words, StringComparison.Ordinal)));

    private static bool Holds(MemoryStream all, string latin1) =>
        System.Text.Encoding.Latin1.GetString(all.ToArray()).Contains(latin1, StringComparison.Ordinal);
}
