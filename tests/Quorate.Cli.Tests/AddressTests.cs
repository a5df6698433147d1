using System.Net;
using Quorate.Doors;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Health;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class AddressTests
{
    // Goal: what is told can be connected to, and the ids, which directories hold, do not change with the port.
    [Fact]
    public void Port_0_is_a_free_port_and_the_same_member()
    {
        (string, string)[] flags =
            [("listen-client-urls", "http://127.0.0.1:0,http://localhost:0"), ("listen-peer-urls", "http://127.0.0.1:0"), ("listen-metrics-urls", "http://127.0.0.1:0")];
        ServerSettings settings = Build(flags);
        Eventually.True(
            () => !MachineProbe.Problems(settings = Build(flags)).Any(static p => p.Contains("urls", StringComparison.Ordinal)),
            "ports that nobody else has taken since");
        ServerUrl[] listens = [.. settings.ListenClientUrls, .. settings.ListenPeerUrls, .. settings.Door.ListenMetricsUrls];
        Assert.Equal(4, listens.Select(u => u.Port).Where(p => p > 0).Distinct().Count());
        Assert.All(listens, u => Assert.EndsWith($":{u.Port}", u.Text, StringComparison.Ordinal));
        Assert.Equal(settings.ListenClientUrls, settings.AdvertiseClientUrls);
        Assert.Equal(settings.ListenPeerUrls, settings.AdvertisePeerUrls);
        Assert.Equal(settings.ListenPeerUrls[0], settings.Self.PeerUrl);
        ServerSettings named = Build(
            [.. flags, ("initial-advertise-peer-urls", "http://127.0.0.1:0"), ("initial-cluster", "default=http://127.0.0.1:0"), ("advertise-client-urls", "http://a.example:0")]);
        Assert.Equal(settings.Self.Id, named.Self.Id);
        Assert.Equal(named.ListenPeerUrls[0], named.Self.PeerUrl);
        Assert.Equal($"http://a.example:{named.ListenClientUrls[0].Port}", named.AdvertiseClientUrls.Single().Text);
    }

    // Goal: lists as people type them.
    [Theory]
    [InlineData("http://127.0.0.1:12379,")]
    [InlineData(",http://127.0.0.1:12379, ,http://127.0.0.1:12379")]
    [InlineData("http://127.0.0.1:12379/,http://LocalHost:12379")]
    public void Commas_too_many_and_one_address_twice_do_no_harm(string urls)
    {
        ServerSettings settings = Build(("listen-client-urls", urls), ("initial-cluster", "default=http://localhost:2380,"), ("keyspace-listen", "a=http://127.0.0.1:12380,"));
        Assert.All(settings.ListenClientUrls, u => Assert.Equal(new IPEndPoint(IPAddress.Loopback, 12379), u.BindAddress));
        Assert.Single(settings.InitialCluster);
        Assert.Single(settings.KeyspaceListens);
    }

    // Goal: a port for a keyspace is for the protocol that its URL's scheme names, and has the rules of ports with and without TLS. What is wrong is said with what there is.
    [Theory]
    [InlineData("a=http://localhost:1", "http", false)]
    [InlineData("a=Redis://localhost:1", "redis", false)]
    [InlineData("a=rediss://localhost:1/", "rediss", true)]
    [InlineData("a=redis+cluster://[::1]:1", "redis+cluster", false)]
    [InlineData("a=rediss+cluster://[::1]:1", "rediss+cluster", true)]
    [InlineData("a=kafka://localhost", "kafka", false)]
    public void The_scheme_of_a_keyspaces_port_says_what_is_spoken_there(string text, string expected, bool isTls)
    {
        KeyspaceListen listen = Assert.Single(Build(("keyspace-listen", text), ("auto-tls", "true")).KeyspaceListens);
        Assert.Equal((expected, isTls), (listen.Url.SchemeName, listen.Url.IsTls));
        Assert.Equal($"{expected}://a.example:7", listen.Url.At("a.example", 7).Text);
        Assert.Equal(isTls, listen.Url.At("a.example", 7).IsTls);
    }

    // Goal: a port says how fresh its reads are, with the rules of all ports; what is no level, or no port, is said with what there is.
    [Fact]
    public void A_port_can_say_how_fresh_its_reads_are()
    {
        ServerSettings settings = Build(("read-listen", "bounded=500ms=http://127.0.0.1:12379,any=http://127.0.0.1:0"));
        Assert.Equal([ReadLevel.Bounded(TimeSpan.FromMilliseconds(500)), ReadLevel.Local], settings.ReadListens.Select(static listen => listen.Level));
        Assert.Equal(12379, settings.ReadListens[0].Url.Port);
        Assert.NotEqual(0, settings.ReadListens[1].Url.Port);
        foreach ((string text, string expected) in new[]
        {
            ("bounded=500ms", "not LEVEL=ADDRESS"), ("http://127.0.0.1:1", "not LEVEL=ADDRESS"),
            ("", "not LEVEL=ADDRESS"),
            ("session=5=http://127.0.0.1:1", "Use linearizable, bounded=500ms, bounded=1000entries or any"),
            ("any=redis://127.0.0.1:1", "Use http:// or https://"),
            ("any=http://127.0.0.1:2379", "whose port is also used by --listen-client-urls"),
        })
        {
            var problems = new List<string>();
            SettingsBuilder.Build(SettingsDefaults.Start, problems, [new RawSetting(SettingKeys.ReadListen, text, "--read-listen")]);
            Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
        }
    }

    // Goal: clients that learn of all nodes from one are told what they can reach, each port by its own; what belongs to no port is a mistake.
    [Fact]
    public void What_clients_of_a_keyspaces_port_are_told_can_be_another_address()
    {
        ServerSettings settings = Build(
            ("kafka-listen", "127.0.0.1:19092"), ("keyspace-listen", "kafka=kafka://127.0.0.1:19093,cache=redis+cluster://127.0.0.1:17000"),
            ("keyspace-advertise", "kafka=kafka://inside:9092,kafka=kafka://outside.example:443"));
        (string, int)[] told = [.. settings.KeyspaceListens.Select(listen => DoorTable.PlaceOf(settings, DoorTable.Port(listen.Url, listen.Keyspace)))];
        Assert.Equal([("inside", 9092), ("outside.example", 443), ("127.0.0.1", 17000)], told);

        var problems = new List<string>();
        SettingsBuilder.Build(SettingsDefaults.Start, problems, [new RawSetting(SettingKeys.KeyspaceAdvertise, "kafka=kafka://inside:9092", "--keyspace-advertise")]);
        Assert.Contains("matches no listener", Assert.Single(problems), StringComparison.Ordinal);
    }

    [Fact]
    public void An_advertised_address_takes_scheme_and_port_from_its_listener()
    {
        ServerSettings settings = Build(
            ("auto-tls", "true"), ("listen-client-urls", "https://12379"), ("advertise-client-urls", "a.example"),
            ("kafka-listen", "19092"), ("keyspace-listen", "kafka=kafkas://19093"),
            ("keyspace-advertise", "kafka=localhost:9092,kafka=outside.example"));
        Assert.Equal("https://a.example:12379", Assert.Single(settings.AdvertiseClientUrls).Text);
        Assert.Equal(
            ["kafka://localhost:9092", "kafkas://outside.example:19093"],
            settings.KeyspaceAdvertises.Select(static advertised => advertised.Url.Text));
    }

    [Fact]
    public void An_address_without_a_host_is_loopback_and_the_operator_is_told()
    {
        ServerSettings settings = Build(("redis-listen", ":6379"), ("allow-plaintext", "true"));
        Assert.True(Assert.Single(settings.KeyspaceListens).Url.IsLoopback);
        Assert.Equal(
            "--redis-listen has ':6379', which names no host, so the server listens on 127.0.0.1 only. "
            + "To accept connections from other machines, use redis://0.0.0.0:6379.",
            Assert.Single(settings.Warnings()));
    }

    [Theory]
    [InlineData("2380")]
    [InlineData("http://:2380")]
    [InlineData("localhost:2380")]
    public void A_url_in_the_records_of_a_cluster_is_not_completed(string text) =>
        Assert.NotNull(ServerUrl.TryParse(text, out _));

    // Goal: others are not told 'localhost', which is themselves; and somebody hears of the choice.
    [Fact]
    public void Who_listens_on_all_addresses_tells_one_that_others_reach()
    {
        ServerSettings settings = Build(("listen-client-urls", "http://0.0.0.0:12379"), ("listen-peer-urls", "http://0.0.0.0:12380"), ("allow-plaintext", "true"));
        string host = MachineAddress.Find(IPAddress.Any)?.ToString() ?? "localhost"; // A machine without a network has none.
        Assert.Equal(($"http://{host}:12379", $"http://{host}:12380"), (settings.AdvertiseClientUrls.Single().Text, settings.Self.PeerUrl.Text));
        Assert.Contains($"http://{host}:12379", Assert.Single(settings.Warnings()), StringComparison.Ordinal);

        // The machine's address may change, the member does not.
        Assert.Equal(ClusterIdentity.MemberId(["http://localhost:12380"], "quorate-cluster"), settings.Self.Id);
        settings = Build(
            ("listen-peer-urls", "http://0.0.0.0:12380"), ("allow-plaintext", "true"), ("name", "a"), ("initial-cluster", "a=http://a.example:12380,b=http://b.example:12380"));
        Assert.Equal("http://a.example:12380", settings.AdvertisePeerUrls.Single().Text);
        Assert.Empty(settings.Warnings());
    }

    [Fact]
    public void The_address_of_the_default_route_is_told()
    {
        (IPAddress, bool)[] addresses = [.. new[] { "127.0.0.1", "::1", "fe80::1", "172.17.0.1", "2001:db8::1", "192.0.2.7" }.Select(a => (IPAddress.Parse(a), a is "192.0.2.7" or "2001:db8::1"))];
        Assert.Equal("192.0.2.7", MachineAddress.Choose(IPAddress.Any, addresses)?.ToString());
        Assert.Equal("192.0.2.7", MachineAddress.Choose(IPAddress.IPv6Any, addresses)?.ToString());
        Assert.Equal("172.17.0.1", MachineAddress.Choose(IPAddress.Any, addresses[..5])?.ToString());
        Assert.Equal("2001:db8::1", MachineAddress.Choose(IPAddress.IPv6Any, addresses[..5])?.ToString());
        Assert.Null(MachineAddress.Choose(IPAddress.Any, addresses[..3]));
    }

    // Goal: an IPv6 address that was written without brackets is listened on as ever, and told to others as they can read it.
    [Fact]
    public void An_address_without_brackets_gets_them()
    {
        ServerSettings settings = Build(("listen-client-urls", "http://::1:2379"));
        Assert.Equal("http://[::1]:2379", Assert.Single(settings.AdvertiseClientUrls).Text);
        Assert.Equal(IPAddress.IPv6Loopback, Assert.Single(settings.ListenClientUrls).BindAddress!.Address);
        Assert.Equal("http://[::1]:2379", HealthCommand.EndpointOf(new Member { ClientURLs = { "http://::1:2379" } }).OriginalString);
    }

    // Goal: one member that tells nonsense is shown as ill, and the others are still looked at.
    [Fact]
    public async Task A_member_that_tells_no_usable_url_is_shown()
    {
        Uri endpoint = HealthCommand.EndpointOf(new Member { Name = "a", ClientURLs = { "http://a b:2379" } });
        HealthLook look = await HealthLook.TakeAsync([endpoint], new(null, null, null), TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken);
        var text = new StringWriter { NewLine = "\n" };
        look.Write(text);
        Assert.Contains("a=http://a b:2379", text.ToString(), StringComparison.Ordinal);
        Assert.Contains("--advertise-client-urls", text.ToString(), StringComparison.Ordinal);
        Assert.Equal("http://[::1]:2379", HealthCommand.EndpointOf(new Member { ClientURLs = { "unix://a.sock", "http://[::1]:2379" } }).OriginalString);
    }

    internal static ServerSettings Build(params (string Flag, string Value)[] flags)
    {
        var problems = new List<string>();
        ServerSettings settings = SettingsBuilder.Build(
            SettingsDefaults.Start, problems, flags.Select(f => new RawSetting(SettingKeys.All.Single(k => k.Flag == f.Flag), f.Value, "--" + f.Flag)));
        Assert.Empty(problems);
        return settings;
    }
}
