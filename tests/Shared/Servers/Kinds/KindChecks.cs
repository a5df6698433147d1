using Xunit;

namespace Quorate.Fixtures;

/// <summary>Steps that several tests of the kinds' contract share.</summary>
internal static class KindChecks
{
    public static async Task<Ledger> WriteSmallAndLargeAsync(IKindCluster cluster, KindSample kind)
    {
        var ledger = new Ledger(kind);
        using KindConnection client = cluster.Connect(kind, "a");
        await ledger.BeginAsync(client);
        await ledger.WriteAsync(client, size: 100_000);
        return ledger;
    }

    // The write exposes what a machine keeps in memory and does not read back from its store.
    public static async Task WriteAndCompareAsync(IKindCluster cluster, KindSample kind, Ledger ledger, string member)
    {
        uint before = await cluster.EqualHashAsync(kind);
        using KindConnection client = cluster.Connect(kind, member);
        await ledger.WriteAsync(client);
        await ledger.CheckAsync(client);
        Assert.NotEqual(before, await cluster.EqualHashAsync(kind));
    }

    public static async Task<List<string>> ServedVerbsAsync(KindCluster cluster, KindSample kind)
    {
        var served = new List<string>();
        foreach (KindVerb verb in kind.Verbs)
        {
            using KindConnection connection = cluster.Connect(kind, "a");
            if (!await kind.IsDeniedAsync(connection, verb)) { served.Add(verb.Name); }
        }

        return served;
    }

    /// <summary>Waits until one of the members' own pages, which the shipped prometheus.yml scrapes, alerts.</summary>
    public static Task AlertAsync(KindCluster cluster, string keyspace, params string[] members) =>
        Eventually.HoldsAsync(async () => Assert.Matches(
            $"check=\"(quota|alarm)\",keyspace=\"{keyspace}\"}} 1",
            Failing(string.Concat(await Task.WhenAll(members.Select(cluster.MetricsAsync))))));

    public static string Failing(string metrics) => string.Join('\n', metrics.Split('\n')
        .Where(static line => line.StartsWith("quorate_health_check_failing{", StringComparison.Ordinal))
        .Where(static line => line.EndsWith(" 1", StringComparison.Ordinal))
        .Select(static line => line["quorate_health_check_failing".Length..]));
}
