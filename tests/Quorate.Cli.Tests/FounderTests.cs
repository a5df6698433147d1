using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class FounderTests
{
    // Goal: a founder with several URLs is one member, with etcd's ids. Golden values: what etcd 3.4.23 printed when started with these flags.
    [Fact]
    public void A_founder_may_have_several_peer_urls()
    {
        ServerSettings settings = AddressTests.Build(
            ("name", "a"), ("listen-peer-urls", "http://127.0.0.1:14381,http://127.0.0.1:14380"), ("initial-cluster-token", "tok"),
            ("initial-cluster", "a=http://127.0.0.1:14381, a=http://127.0.0.1:14380"));
        Assert.Equal((0x9f7f04755696cb52UL, 0x3e058a8119b05632UL), (settings.Self.Id.Value, settings.Cluster.Value));
        ClusterStart start = ClusterStart.Founding(settings);
        Assert.Equal(["http://127.0.0.1:14380", "http://127.0.0.1:14381"], Assert.Single(start.Founders).PeerUrls);
        Assert.Equal([14380, 14381], Assert.Single(start.Peers).All.Select(a => a.Port));
        Assert.Single(start.Shard.Voters);
    }
}
