using Quorate.Fixtures;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Index;

public class IndexLockTests
{
    private const long Day = TimeSpan.MillisecondsPerDay;

    private readonly IndexHarness _index = new(hasObjectLock: true);

    [Theory]
    [InlineData(RetentionMode.Governance, false, IndexStatus.Locked)]
    [InlineData(RetentionMode.Governance, true, IndexStatus.Ok)]
    [InlineData(RetentionMode.Compliance, true, IndexStatus.Locked)]
    public void Only_governance_can_be_bypassed(RetentionMode mode, bool bypasses, IndexStatus status)
    {
        _index.Ok(new SetObjectLock(_index.Ref, new(mode, Days: 2, 0)));
        VersionId? version = _index.Put("k").Version;
        Assert.NotNull(_index.Delete("k").Marker);
        var shorten = new SetRetention(_index.Ref, "k", version, mode, _index.Wall + Day, bypasses);
        Assert.Equal(status, _index.Do(shorten).Status);
        _index.Ok(shorten with { RetainUntil = _index.Wall + (3 * Day), BypassesGovernance = false });
        _index.Pass(TimeSpan.FromDays(2));
        Assert.Equal(status, _index.Delete("k", version, bypasses).Status);
        _index.Pass(TimeSpan.FromDays(1));
        _index.Delete("k", version);
        Assert.Null(_index.Find("k", version));
    }

    [Fact]
    public void A_wall_clock_that_jumps_unlocks_nothing()
    {
        long real = _index.Wall;
        var settings = new ObjectSettings([], [], new(RetentionMode.Compliance, real + Day, default));
        VersionId? before = _index.Put("k", settings: settings).Version;
        _index.Wall += 100 * Day;
        _index.Ok(new SetRetention(_index.Ref, "k", before, RetentionMode.Compliance, real + Day + 1));

        // The door's clock is right again, but stamps never go back.
        var put = new PutObject(_index.Ref, "k", IndexHarness.Inline("y"), settings) { Caller = new(null, real) };
        VersionId?[] versions = [before, _index.Ok(put).Version];
        Assert.All(versions, version => Assert.Equal(IndexStatus.Locked, _index.Delete("k", version).Status));
        _index.Pass(TimeSpan.FromDays(1));
        Assert.All(versions, version => Assert.Equal(IndexStatus.Ok, _index.Delete("k", version).Status));
    }

    [Fact]
    public void A_legal_hold_cannot_be_bypassed_and_is_not_copied()
    {
        var create = new CreateUpload(_index.Ref, "k", new([], [], new(default, 0, LegalHold.On)));
        VersionId? version = _index.Ok(_index.Upload(create, _index.Chunked())).Version;
        Assert.Equal(IndexStatus.Locked, _index.Delete("k", version, bypasses: true).Status);
        _index.Ignores(new SetVersioning(_index.Ref, false), IndexStatus.InvalidBucketState);
        _index.Ok(new CopyObject(_index.Ref, "k", "k"));
        Assert.Equal(default, _index.Find("k")!.Lock);
        _index.Ok(new SetLegalHold(_index.Ref, "k", version, IsOn: false));
        Assert.Equal(IndexStatus.Ok, _index.Delete("k", version).Status);
        new IndexHarness().Ignores(create, IndexStatus.NoObjectLock);
    }
}
