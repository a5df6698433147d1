using Google.Protobuf;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Traces;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Peers;
using Quorate.Settings;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>The rules behind the list of open ports and keyspaces.</summary>
public sealed class ExposureTests
{
    private static readonly Keyspace[] Default = [new("default", ShardId.First, Catalog.KeyValue.Id, [], 0)];

    [Theory]
    [InlineData("http://127.0.0.1:2379", false, false, "open", true)]
    [InlineData("https://0.0.0.0:2379", false, false, "open", false)]
    [InlineData("http://0.0.0.0:2379", true, false, "open", false)] // A CA means nothing to a port without TLS.
    [InlineData("https://0.0.0.0:2379", true, false, "closed", false)]
    [InlineData("http://localhost:2379", false, true, "closed", true)]
    [InlineData("http://0.0.0.0:2379", false, true, "unencrypted", false)]
    [InlineData("https://0.0.0.0:2379", false, true, "closed", false)]
    public void A_client_port_is_closed_by_the_lock_or_by_certificates(
        string url, bool hasCa, bool isLocked, string state, bool isLoopback)
    {
        var settings = new ServerSettings { ListenClientUrls = [Url(url)], ClientTls = Tls(hasCa) };
        ExposureEntry port = Judge(settings, isLocked).Single(entry => entry.Url == url);
        Assert.Equal((state, isLoopback, state == "closed"), (port.State, port.Loopback, port.Fix.Length == 0));
    }

    [Theory]
    [InlineData("http://10.0.0.1:2380", true, "open")]
    [InlineData("https://10.0.0.1:2380", false, "open")]
    [InlineData("https://10.0.0.1:2380", true, "closed")]
    public void The_lock_does_not_close_the_peer_port(string url, bool hasCa, string state)
    {
        var settings = new ServerSettings { ListenPeerUrls = [Url(url)], PeerTls = Tls(hasCa) };
        Assert.Equal(state, Judge(settings, isLocked: true).Single(entry => entry.Url == url).State);
    }

    [Fact]
    public void The_newest_replica_decides_even_against_the_lock()
    {
        Assert.Equal("open", StateOf((1, false), (2, true)));
        Assert.Equal("closed", StateOf((2, false), (1, true)));
        Assert.Equal("unknown", StateOf());

        static string StateOf(params (ulong Applied, bool IsOpen)[] replicas) => ExposureRules.Judge(
            isLocked: true, Default,
            [.. replicas.Select(one => new SurveyedMember("n", new() { Replicas = { Of(one.Applied, one.IsOpen) } }))],
            DoorTable.Kinds).Single(static entry => entry.Type == "keyspace").State;
    }

    [Theory]
    [InlineData(true, true, "open")]
    [InlineData(true, false, "closed")]
    [InlineData(false, true, "closed")]
    public void A_keyspace_that_trusts_the_cluster_is_as_open_as_default(bool trusts, bool isDefaultOpen, string state)
    {
        var team = new ReplicaAccess { Shard = 7, TrustsCluster = trusts };
        IEnumerable<ExposureEntry> entries = ExposureRules.Judge(
            isLocked: false, [.. Default, new("team", new(team.Shard), Catalog.KeyValue.Id, [], 0)],
            [new("n0", new() { Replicas = { Of(1, isDefaultOpen), team } })], DoorTable.Kinds);
        Assert.Equal(state, entries.Single(static entry => entry.Keyspace == "team").State);
    }

    [Fact]
    public async Task Members_that_cannot_report_are_named()
    {
        string[] names = ["old", "down", "replaced"];
        var survey = new ExposureSurvey(
            () => [.. names.Select(static name => new ReportedNode(name, new PeerAddress(new(1), "unused", 1)))],
            static (member, question) => member.Name switch
            {
                "old" => default,
                "down" => throw new IOException("no answer"),
                _ => (byte[])[.. question.Span, .. new MemberExposure { Id = 2 }.ToByteArray()],
            });
        SurveyedMember[] members = await survey.RunAsync(TestContext.Current.CancellationToken);
        Assert.Equal(
            [
                ("unknown", "old", "The member's release is too old to report them."),
                ("unknown", "down", "The member did not answer."),
                ("unknown", "replaced", "The member did not answer."),
            ],
            ExposureRules.Judge(isLocked: true, [], members, DoorTable.Kinds)
                .Where(static entry => entry.Type == "member")
                .Select(static entry => (entry.State, entry.Member, entry.Reason)));
    }

    private static IEnumerable<ExposureEntry> Judge(ServerSettings settings, bool isLocked) => ExposureRules.Judge(
        isLocked, Default, [new("n0", new() { Ports = { MemberPorts.Of(settings) }, Replicas = { Of(1, !isLocked) } })],
        DoorTable.Kinds);

    private static ReplicaAccess Of(ulong applied, bool isOpen) =>
        new() { Shard = ShardId.First.Value, Applied = applied, Open = isOpen };

    private static TlsSettings Tls(bool hasCa) => new() { TrustedCaFile = hasCa ? "ca.crt" : "" };

    private static ServerUrl Url(string text)
    {
        Assert.Null(ServerUrl.TryParse(text, out ServerUrl? url));
        return url!;
    }
}
