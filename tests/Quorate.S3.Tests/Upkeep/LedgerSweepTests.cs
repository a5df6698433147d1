using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Upkeep;

public class LedgerSweepTests
{
    [Fact]
    public void A_ledger_is_compared_with_the_index_again_only_after_it_has_changed()
    {
        using var cluster = new UpkeepCluster();
        for (int i = 0; i < 20; i++) { cluster.Put($"key-{i}", length: 100); }
        cluster.Pass(UpkeepCluster.EpochSeconds);
        CheckedStore index = cluster.StaleIndex = ((CheckedStore)cluster.Index.Store).Clone();
        cluster.Pass(UpkeepCluster.EpochSeconds);
        Assert.Equal(0, index.BytesMoved);

        cluster.StaleIndex = null;
        StoredBody orphan = cluster.Put(key: null);
        cluster.Pass(5 * UpkeepCluster.EpochSeconds);
        Assert.Equal((0, 0), cluster.StateOf(orphan));
    }
}
