using Quorate.Client.Calls;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What exact names and separate rights promise for every kind of keyspace.</summary>
[Trait("Category", "Long")]
public sealed class KindRightsTests
{
    private static readonly KindSample[] Kinds = [.. KindSample.All];

    [Fact]
    public async Task Reading_writing_and_exact_names_are_separate_also_in_transactions_and_after_a_restore()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync(Kinds, shards: 2);
        List<(string Grant, UserLogin User, bool Reads, bool Writes)> cases = [];
        foreach (string right in (string[])["read", "write", "manage", "read,write", "write,manage", "readwrite"])
        {
            UserLogin user = await rights.AddUserAsync(Kinds.Select(kind => kind.ListName is { } name
                ? $"{right} {kind.Name} --exact {name}"
                : $"{right} {kind.Name} --prefix {kind.ListPrefix}"));
            cases.Add((right, user, Has(right, "read"), Has(right, "write")));
        }

        cases.Add(("write everywhere", await rights.AddUserAsync("write *"), false, true));
        foreach (string scope in (string[])["--exact", "--prefix"])
        {
            UserLogin user = await rights.AddUserAsync(
                Kinds.Select(kind => $"read,write {kind.Name} {scope} {kind.ListPrefix[..^1]}"));
            cases.Add(($"{scope} lis", user, scope == "--prefix", scope == "--prefix"));
        }

        await CheckAsync(rights.Cluster);
        foreach ((string grant, UserLogin user, _, bool writes) in cases)
        {
            foreach (KindSample kind in Kinds.Where(static kind => kind.TransactionWrite is not null))
            {
                bool commits = await rights.CommitsAsync(user, kind.Name, kind.TransactionWrite!);
                Assert.Equal((kind.Name, grant, writes), (kind.Name, grant, commits));
            }
        }

        string backup = rights.Cluster.PathOf("all");
        await rights.Cluster.RunAsync($"backup --all --to {backup}{RightsCluster.AsRoot}");
        await using var restored = new KindCluster(Kinds, "a") { IsSteady = true };
        await restored.RestoreAsync([], backup);
        await restored.StartAsync(["a"]);
        foreach (KindSample kind in Kinds)
        {
            await Eventually.HoldsAsync(
                async () => Assert.Equal((true, true), await TryAsync(restored, kind, RightsCluster.Root)));
        }

        await CheckAsync(restored);

        async Task CheckAsync(KindCluster cluster)
        {
            foreach ((string grant, UserLogin user, bool reads, bool writes) in cases)
            {
                await Task.WhenAll(Kinds.Select(async kind => Assert.Equal(
                    (kind.Name, grant, (reads, writes)), (kind.Name, grant, await TryAsync(cluster, kind, user)))));
            }
        }

        static bool Has(string right, string part) => right.Contains(part, StringComparison.Ordinal);
    }

    private static async Task<(bool Reads, bool Writes)> TryAsync(KindCluster cluster, KindSample kind, UserLogin user)
    {
        using KindConnection client = cluster.Connect(kind, "a");
        Assert.True(await kind.LoginAsync(client, user), $"{user.Name} logs in to {kind.Name}");
        bool writes = await Ledger.SendAsync(kind, client, $"{Guid.NewGuid():N}:") is [Answer.Done];
        return (await client.TryAsync(kind.ReadAsync, null) is not null, writes);
    }
}
