using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>An operator manages the sites of a keyspace on three processes.</summary>
public sealed class SiteCommandTests : IDisposable
{
    private const string Create = "keyspace create carts --kind dynamodb --timeout 60";

    private readonly SiteCluster _cluster = new();

    public SiteCommandTests() => _cluster.Processes.StartAll();

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task Items_outlive_all_the_sites_that_they_were_written_to()
    {
        Refused($"{Create} --sites 4", "a reachable member of its own");
        Refused($"{Create} --sites 3 --write 1", "--accept-write-loss");
        Refused($"{Create} --regions r0,r1", "region r0 needs 3 reachable members");
        Assert.Contains("W = 2 and R = 1. It is not linearizable", _cluster.Run($"{Create} --sites 3").Error);
        await _cluster.Clients[0].CreateTableAsync();
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("a", sites: "all"));
        string[] sites = await _cluster.ReadySitesAsync("n0", "n1", "n2");
        Refused("member drain n0", "no other member can take over site");
        Refused($"site remove carts {sites[0]}", "--yes");

        _cluster.Run($"site remove carts {sites[0]} --yes --timeout 60").Succeeded();
        Refused($"site remove carts {sites[1]} --yes", "--write would be 2");
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("b")); // This member has no site now.
        await _cluster.ExpectAsync("a", "b");
        foreach (string change in sites[1..].Select(static old => $"replace carts {old} --yes").Prepend("add carts"))
        {
            _cluster.Run($"site {change} --timeout 60").Succeeded();
            await _cluster.ReadySitesAsync("n0", "n1", "n2");
        }

        await _cluster.ExpectAsync("a", "b");
    }

    private void Refused(string command, string reason)
    {
        Tool.Result result = _cluster.Run(command);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.NotEqual(0, result.ExitCode);
    }
}
