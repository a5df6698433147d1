using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Lifecycle;

public sealed class TimedBucketsTests : IDisposable
{
    private const string Rules = """
        <Rule><Status>Enabled</Status><Filter><Tag><Key>old</Key><Value/></Tag></Filter>
        <Expiration><Days>10</Days></Expiration></Rule>
        <Rule><Status>Enabled</Status><Prefix>locked</Prefix>
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>
        """;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly UpkeepCluster _cluster = new();
    private readonly TimedBuckets _buckets = new();

    private IndexHarness Index => _cluster.Index;

    [Fact]
    public void A_bucket_is_scanned_again_only_after_a_change_or_at_a_deadline()
    {
        Index.Put("k");
        Index.Ok(Configure());
        Assert.Equal((true, false), (ScansAfter(0), ScansAfter(1)));
        Index.Ok(new CreateBucket("other", "ann", false));
        Assert.False(ScansAfter(1));

        Index.Ok(new SetTags(Index.Ref, "k", null, [new("old", "")]));
        Assert.Equal((true, false), (ScansAfter(0), ScansAfter(7)));
        Index.Put("new");
        Assert.Equal((true, false), (ScansAfter(0), ScansAfter(0)));
        Assert.True(ScansAfter(2));
        Assert.Null(Index.Find("k"));
    }

    [Fact]
    public void The_end_of_a_retention_is_a_deadline()
    {
        Index.Ok(new SetVersioning(Index.Ref, true));
        Index.Ok(new SetObjectLock(Index.Ref, new(RetentionMode.Compliance, Days: 5, Years: 0)));
        VersionId? first = Index.Put("locked").Version;
        Index.Put("locked");
        Index.Ok(Configure());
        Assert.Equal((true, false, true), (ScansAfter(3), ScansAfter(1), ScansAfter(2)));
        Assert.Null(Index.Find("locked", first));
    }

    [Fact]
    public void Below_the_feature_level_nothing_is_stamped_and_no_scan_is_skipped()
    {
        Index.Put("k");
        ApplyAtOldLevel(Configure());
        ApplyAtOldLevel(new RecordTime());
        Assert.DoesNotContain("M", Index.RowKinds, StringComparison.OrdinalIgnoreCase);
        using IReadView view = _cluster.ViewOfIndex();
        Bucket bucket = Assert.Single(_buckets.Read(view));
        _buckets.Settle(bucket, new(long.MaxValue, long.MaxValue));
        Assert.False(_buckets.IsSettled(bucket, default));

        // Once stamps have begun, an entry of a leader that does not know the level yet leaves one too.
        Assert.Equal((true, true, false), (ScansAfter(0), ScansAfter(0), ScansAfter(0)));
        ApplyAtOldLevel(new PutObject(Index.Ref, "k", IndexHarness.Inline("y"), default));
        Assert.True(ScansAfter(0));
    }

    /// <inheritdoc/>
    public void Dispose() => _cluster.Dispose();

    private SetDocument Configure() => new(Index.Ref, BucketDocument.Lifecycle, LifecycleXmlTests.Stored(Rules));

    private void ApplyAtOldLevel(IndexCommand command)
    {
        Index.Level = FeatureLevel.ProportionalWork - 1;
        Index.Ok(command);
        Index.Level = FeatureLevel.Newest;
    }

    // Makes a pass as the lifecycle task does. Returns true if it had to scan the bucket.
    private bool ScansAfter(int days)
    {
        Index.Pass(days * Day);
        using IReadView view = _cluster.ViewOfIndex();
        Bucket bucket = Assert.Single(_buckets.Read(view));
        Moment now = Index.Ok(new RecordTime()).Time;
        if (_buckets.IsSettled(bucket, now)) { return false; }
        var scan =
            new LifecycleScan(bucket, new(BucketQueries.Document(view, bucket, BucketDocument.Lifecycle)!, Day), now);
        while (!scan.IsDone) { scan.Next(Index.Store).ForEach(command => Index.Ok(command)); }
        _buckets.Settle(bucket, scan.NextDue);
        return true;
    }
}
