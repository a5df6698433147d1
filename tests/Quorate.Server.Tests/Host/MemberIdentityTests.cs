// Goal: who a member is comes from its data directory. Settings that describe a cluster's birth count only while that is empty, as in etcd; new
// addresses are told to the others, and another member's directory is still refused where it can be told.
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Host;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Server.Tests.Host;

public sealed class MemberIdentityTests : IDisposable
{
    private const string Url = "http://127.0.0.1:2380";
    private static readonly ClusterId Cluster = new(0xC1);
    private static readonly NodeId Node = new(0xA1);

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-identity-").FullName;

    // Each line is refused when the directory is empty, and is nobody's business afterwards.
    [Theory]
    [InlineData("--initial-cluster", "nonsense")]
    [InlineData("--initial-cluster", "other=http://10.0.0.9:2380")]
    [InlineData("--initial-cluster", "default=http://10.0.0.9:2380")]
    [InlineData("--initial-cluster-state", "nonsense")]
    public void Settings_of_birth_count_only_while_the_directory_is_empty(string flag, string value)
    {
        Assert.NotEmpty(Build((flag, value), ("--data-dir", _path)).Problems);
        MakeMember(_path);
        (ServerSettings settings, List<string> problems) = Build((flag, value), ("--data-dir", _path));
        Assert.Empty(problems);
        Assert.Equal((Cluster, Node), Decide(settings));
        Assert.Contains("--heartbeat-interval", Assert.Single(Build((flag, value), ("--data-dir", _path), ("--heartbeat-interval", "0")).Problems), StringComparison.Ordinal);
    }

    // Goal: what a member trusts does not depend on whether it has run before.
    [Fact]
    public void A_list_of_members_that_counts_no_more_still_asks_for_an_authority()
    {
        MakeMember(_path);
        (string, string)[] flags = [("--data-dir", _path), ("--initial-cluster", "default=https://localhost:2380,b=https://localhost:2381")];
        Assert.Empty(Build(flags).Problems);
        string problem = Assert.Single(Build([.. flags, ("--peer-cert-file", "a.crt"), ("--peer-key-file", "a.key")]).Problems);
        Assert.Contains("--peer-trusted-ca-file", problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--initial-cluster-token", "another")]
    [InlineData("--name", "another")]
    [InlineData("--listen-peer-urls", "http://127.0.0.1:2380")] // The default is localhost.
    public void A_member_stays_who_it_is(string flag, string value)
    {
        (ClusterId Cluster, NodeId Node) founder = Decide(Build(("--data-dir", _path)).Settings);
        NodeIdentity.Create(new RealFileSystem(_path), founder.Cluster, founder.Node, 1);
        Assert.Equal(founder, Decide(Build((flag, value), ("--data-dir", _path)).Settings));
    }

    // Goal: what 'restore' makes without a word, 'start' and 'etcd' find without a word; each prefers its own.
    [Fact]
    public void Either_way_to_start_finds_the_directory_of_the_other()
    {
        string name = Path.Combine(_path, "a");
        Assert.Equal(name + ".quorate", DirectoryOf(SettingsDefaults.Start, name));
        Assert.Equal(name + ".etcd", DirectoryOf(SettingsDefaults.Etcd, name));
        MakeMember(name + ".quorate");
        Assert.Equal(name + ".quorate", DirectoryOf(SettingsDefaults.Etcd, name));
        MakeMember(name + ".etcd");
        Assert.Equal(name + ".etcd", DirectoryOf(SettingsDefaults.Etcd, name));
        Assert.Equal(name + ".quorate", DirectoryOf(SettingsDefaults.Start, name));
    }

    // Told before: given or not, and where; now: given or not, and where; the cluster's record of it; whether it is to be told.
    [Theory]
    [InlineData("default http://a:1", "default http://a:2", "http://a:1", true)]
    [InlineData("default http://a:1", "given http://a:2", "http://a:1", true)]
    [InlineData("given http://a:1", "given http://a:1", "http://a:3", false)] // By 'member update'.
    [InlineData("given http://a:1", "default http://b:1", "http://a:1", false)] // The flag is gone: nothing was said.
    [InlineData("given http://a:1", "given http://a:2", "http://a:2", false)]
    [InlineData("", "given http://a:2", "http://a:1", false)] // Of who joined under the first release: its settings had no effect since.
    [InlineData("", "given http://a:1", "http://a:1,http://b:1", false)] // Added with several.
    [InlineData("given http://a:1", "given http://a:1", "", true)] // Given up for another one.
    public void A_new_address_is_news_and_an_old_one_is_not(string told, string now, string record, bool isNews) =>
        Assert.Equal(isNews, Read(now)!.IsNews(Read(told), new MemberRecord(1, "a", Split(record), []), "token"));

    [Fact]
    public void What_was_said_is_remembered_until_something_else_is()
    {
        SelfDescription given = Read("given http://a:1,http://b:1")!;
        Assert.Null(SelfDescription.ReadTold(_path));
        given.WriteTold(_path, before: null);
        Assert.Equal(given, SelfDescription.ReadTold(_path));
        (Read("default http://c:1")! with { Name = "b" }).WriteTold(_path, given);
        Assert.Equal(given with { Name = "b" }, SelfDescription.ReadTold(_path));
    }

    // Goal: a founder whose address was changed by 'member update', and not in its settings, keeps it with a build that remembers nothing yet.
    [Fact]
    public void The_address_that_a_founder_was_born_with_is_no_news()
    {
        var record = new MemberRecord(ClusterIdentity.MemberId([Url], "token").Value, "a", ["http://moved:1"], []);
        Assert.False(new SelfDescription("a", [Url], IsGiven: true).IsNews(told: null, record, "token"));
        Assert.True(new SelfDescription("a", ["http://new:1"], IsGiven: true).IsNews(told: null, record with { PeerUrls = [Url] }, "token"));
    }

    [Theory]
    [InlineData("http://0.0.0.0:2380", null, null, "")]
    [InlineData("http://0.0.0.0:2380", null, "a=http://10.0.0.1:2380", "http://10.0.0.1:2380")]
    [InlineData("http://0.0.0.0:2380", "http://10.0.0.2:2380", "a=http://10.0.0.1:2380", "http://10.0.0.2:2380")]
    [InlineData("http://127.0.0.1:2380", null, "a=http://10.0.0.1:2380", "http://127.0.0.1:2380")]
    public void Where_a_member_is_follows_from_what_is_said_most_clearly(string listen, string? advertised, string? cluster, string expected)
    {
        (string, string?)[] flags = [("--name", "a"), ("--listen-peer-urls", listen), ("--initial-advertise-peer-urls", advertised), ("--initial-cluster", cluster)];
        ServerSettings settings = Build([.. flags.Where(static f => f.Item2 is not null).Select(static f => (f.Item1, f.Item2!))]).Settings;
        Assert.Equal(Split(expected), SelfDescription.Of(settings).PeerUrls);
    }

    // The directory is a's, at port 1; b, at port 2, is a member too. A new name or a new address alone is a change.
    [Theory]
    [InlineData("b", 2, "", true)]
    [InlineData("c", 3, "a=http://127.0.0.1:1,c=http://127.0.0.1:3", true)]
    [InlineData("a", 2, "a=http://127.0.0.1:2,b=http://127.0.0.1:1", false)]
    [InlineData("c", 1, "", false)]
    [InlineData("c", 3, "a=http://127.0.0.1:1", false)]
    [InlineData("b", 3, "", false)]
    public void Another_members_directory_is_told_by_name_and_address(string name, int port, string cluster, bool isOthers)
    {
        MakeMember(_path);
        (string, string)[] list = cluster.Length == 0 ? [] : [("--initial-cluster", cluster)];
        ServerSettings settings = Build([("--name", name), ("--listen-peer-urls", $"http://127.0.0.1:{port}"), ("--data-dir", _path), .. list]).Settings;
        MemberRecord[] members = [new(Node.Value, "a", ["http://127.0.0.1:1"], []), new(2, "b", ["http://127.0.0.1:2"], [])];
        string? misplacement = MemberPublisher.Misplacement(settings, members, Node);
        Assert.Equal(isOthers, misplacement is not null);
        if (isOthers)
        {
            string expected = $"the data directory of member a (a1), but the other settings belong to {name}";
            Assert.Contains(expected, misplacement, StringComparison.Ordinal);
        }
    }

    public void Dispose() => Directory.Delete(_path, recursive: true);

    private static void MakeMember(string directory) => NodeIdentity.Create(new RealFileSystem(directory), Cluster, Node, directoryId: 1);

    private static string DirectoryOf(SettingsDefaults defaults, string name)
    {
        var problems = new List<string>();
        ServerSettings settings = MemberSettings.Build(defaults, problems, [[new RawSetting(SettingKeys.Name, name, "--name")]]);
        Assert.Empty(problems);
        return settings.DataDir;
    }

    private static (ClusterId Cluster, NodeId Node) Decide(ServerSettings settings)
    {
        ClusterStart start = ClusterStart.Decide(
            settings, new RealFileSystem(settings.DataDir), (_, _) => throw new IOException("nobody is asked"), new LineLog(Stream.Null, LogFormat.Logfmt), CancellationToken.None);
        return (start.Cluster, start.Node);
    }

    private static (ServerSettings Settings, List<string> Problems) Build(params (string Flag, string Value)[] flags)
    {
        var problems = new List<string>();
        ServerSettings settings = MemberSettings.Build(
            SettingsDefaults.Start, problems, [flags.Select(f => new RawSetting(SettingKeys.All.Single(k => k.Flag == f.Flag[2..]), f.Value, f.Flag))]);
        return (settings, problems);
    }

    private static SelfDescription? Read(string text) => text.Split(' ') is [var how, var urls] ? new SelfDescription("a", Split(urls), how == "given") : null;

    private static ImmutableArray<string> Split(string urls) => [.. urls.Split(',', StringSplitOptions.RemoveEmptyEntries)];
}
