using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Lifecycle;

public class LifecycleTaskTests
{
    [Fact]
    public void The_leader_retries_a_pass_until_it_succeeds_and_then_rests()
    {
        using var cluster = new UpkeepCluster();
        for (int i = 0; i < 300; i++) { cluster.Index.Put($"logs/{i}"); }
        cluster.Index.Put("kept");
        byte[] rules = LifecycleXmlTests.Stored(
            "<Rule><Status>Enabled</Status><Prefix>logs/</Prefix><Expiration><Days>1</Days></Expiration></Rule>");
        cluster.Index.Ok(new SetDocument(cluster.Index.Ref, BucketDocument.Lifecycle, rules));
        cluster.Index.Pass(TimeSpan.FromDays(2));

        cluster[0].IsDown = true;
        cluster.Pass(70);
        Assert.Equal(301, BucketQueries.Usage(cluster.Index.Store, cluster.Index.Bucket).Objects);
        cluster[0].IsDown = false;
        cluster.Pass(70);
        Assert.Equal("kept", Listings.Objects(cluster.Index.Store, cluster.Index.Bucket, new()).Entries.Single().Key);
        int wakes = cluster.Wakes;
        cluster.Pass(70);
        Assert.Equal(wakes, cluster.Wakes);
    }
}
