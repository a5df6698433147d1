using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;
using static Quorate.Fixtures.KindChecks;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What a restore into a new data directory promises for every kind of keyspace.</summary>
public sealed class KindOfflineRestoreTests
{
    private static readonly (SettingKey, string)[] ThreeLoops = [(SettingKeys.Loops, "3")];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_data_directory_that_is_restored_from_dumps_has_their_state()
    {
        KindSample[] kinds = [.. KindSample.All];
        await using var cluster = new KindCluster(kinds, "a") { Settings = ThreeLoops };
        await cluster.CreateAsync();
        Ledger[] ledgers = await Task.WhenAll(kinds.Select(kind => WriteSmallAndLargeAsync(cluster, kind)));

        // Without its ports no door writes to a keyspace, so the restored state can be compared.
        (string File, uint Hash)[] dumps = await Task.WhenAll(kinds.Select(cluster.DumpAsync));
        await using var restored = new KindCluster(kinds, "r") { Settings = ThreeLoops };
        await restored.RestoreAsync(dumps.Select(static dump => dump.File));
        await restored.StartAsync(["r"], hasKindPorts: false);
        foreach ((KindSample kind, (string file, uint hash)) in kinds.Zip(dumps))
        {
            (string File, uint Hash) again = await restored.DumpAsync(kind);
            if (kind.KeepsHash) { Assert.Equal(hash, again.Hash); }
            else { Assert.Equal(KindRestoreTests.RowsOf(file), kind.WithoutMark(KindRestoreTests.RowsOf(again.File))); }
        }

        await restored.StartAsync(["r"]);
        await Task.WhenAll(kinds.Zip(ledgers, (kind, ledger) => WriteAndCompareAsync(restored, kind, ledger, "r")));
    }
}
