using Quorate.Fixtures;
using Quorate.Host;
using Quorate.Node.Peers;
using Quorate.Node.Tls;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Tls;

/// <summary>The settings --peer-client-cert-file and --peer-client-key-file.</summary>
public sealed class CallerCertificateTests : IDisposable
{
    private readonly TestAuthority _authority = new();

    public CallerCertificateTests()
    {
        _authority.Issue("a", hosts: ["localhost"]);
        _authority.Issue("caller", hosts: ["elsewhere.example"]);
    }

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("peer-client-cert-file", "--peer-client-cert-file is set without --peer-client-key-file")]
    [InlineData("peer-client-key-file", "--peer-client-key-file is set without --peer-client-cert-file")]
    [InlineData(
        "peer-client-cert-file,peer-client-key-file", "--peer-client-cert-file is set without --peer-cert-file")]
    public void What_is_missing_beside_it_is_named(string flags, string problem)
    {
        (_, List<string> problems) = Build([.. flags.Split(',').Select(static f => (f, "a"))]);
        Assert.StartsWith(problem, Assert.Single(problems), StringComparison.Ordinal);
    }

    // Goal: a file that cannot be used is named by its own setting before the server starts.
    [Fact]
    public void The_files_are_tried_before_the_start()
    {
        Assert.DoesNotContain(MachineProbe.Problems(Member("caller")), static p => p.Contains("peer-client", StringComparison.Ordinal));
        string problem = Assert.Single(MachineProbe.Problems(Member("a")), static p => p.Contains("peer-client", StringComparison.Ordinal));
        Assert.StartsWith($"--peer-client-key-file is {_authority.KeyFile("a")}, which is not the key of {_authority.CertFile("caller")}", problem, StringComparison.Ordinal);
    }

    // Goal: who calls shows this certificate, not the one that it is called by; and a new one once it lies there.
    [Fact]
    public void It_is_shown_to_members_that_are_called()
    {
        using PeerEnd two = End(2);
        using PeerEnd one = End(1);
        two.Network.SetPeer(new PeerAddress(one.Node, "localhost", one.Port, IsTls: true));
        one.Network.SetPeer(new PeerAddress(two.Node, "localhost", two.Port, IsTls: true));
        Eventually.True(() => two.Log.Count("peer-refused") > 0, "the refusal");
        Assert.Contains("'CN=caller' is for elsewhere.example", two.Log.Lines.First(static l => l.StartsWith("peer-refused", StringComparison.Ordinal)), StringComparison.Ordinal);
        _authority.Issue("caller", hosts: ["localhost"]);
        Eventually.True(() => two.IsConnectedTo(1), "the connection with the new certificate");
    }

    private PeerEnd End(ulong node)
    {
        ServerSettings settings = Member("caller");
        CertificateReloader? keeper = ServerTls.Keep(ServerTls.ForPeers(settings), "peer", new RecordingLog());
        return new PeerEnd(node, o => o with { Streams = ServerHost.PeerOptions(settings, keeper).Streams });
    }

    private ServerSettings Member(string keyFor)
    {
        (ServerSettings settings, List<string> problems) = Build(
        [
            ("data-dir", Path.Combine(_authority.Where, "data")), ("listen-peer-urls", "https://localhost:23801"),
            ("peer-cert-file", _authority.CertFile("a")), ("peer-key-file", _authority.KeyFile("a")), ("peer-trusted-ca-file", _authority.CaFile),
            ("peer-client-cert-file", _authority.CertFile("caller")), ("peer-client-key-file", _authority.KeyFile(keyFor)),
        ]);
        Assert.Empty(problems);
        return settings;
    }

    private static (ServerSettings Settings, List<string> Problems) Build((string Flag, string Value)[] flags)
    {
        var problems = new List<string>();
        ServerSettings settings = SettingsBuilder.Build(
            SettingsDefaults.Start, problems, flags.Select(static f => new RawSetting(SettingKeys.All.Single(k => k.Flag == f.Flag), f.Value, $"--{f.Flag}")));
        return (settings, problems);
    }
}
