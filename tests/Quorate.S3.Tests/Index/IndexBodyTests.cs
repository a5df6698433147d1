using Quorate.Fixtures;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Xunit;

namespace Quorate.S3.Tests.Index;

public class IndexBodyTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(1);

    private readonly IndexHarness _index = new();

    [Fact]
    public void A_body_is_trash_one_grace_period_after_its_last_reference()
    {
        ContentRef content = PutAndDelete();
        _index.Pass(IndexHarness.Grace - Instant);
        Assert.Equal(ChunkFate.Listed, FateOf(content.Id));
        _index.Pass(Instant);
        Assert.Equal([content.Id], _index.Trash);
        _index.Ignores(new HoldContent(content, Hour), IndexStatus.NoSuchKey);
        Assert.Null(_index.Machine.NextDeadline);
    }

    [Fact]
    public void Skipping_the_grace_period_spares_a_held_body()
    {
        (ContentRef held, ContentRef free) = (PutAndDelete(), PutAndDelete());
        _index.Ok(new HoldContent(held, Hour));
        Assert.Equal(2, _index.Ok(new SkipGrace()).Number);
        Assert.False(BodyQueries.HasGrace(_index.Store));
        _index.Pass(Hour - Instant);
        Assert.Equal([free.Id], _index.Trash);
        _index.Pass(Instant);
        Assert.Equal([held.Id, free.Id], _index.Trash);
    }

    [Fact]
    public void A_backup_stops_all_trash_and_learns_of_a_break_in_its_hold()
    {
        _index.Ok(new HoldForBackup(1, Hour));
        _index.Ok(new HoldForBackup(2, Hour));
        PutAndDelete();
        _index.Ok(new HoldForBackup(2, TimeSpan.Zero));
        _index.Restart();
        _index.Pass(Hour - Instant);
        _index.Ok(new HoldForBackup(1, Hour, IsRenewal: true));
        _index.Pass(Hour - Instant);
        _index.Ok(new SkipGrace());
        Assert.Empty(_index.Trash);
        _index.Pass(Instant);
        Assert.Single(_index.Trash);
        _index.Ignores(new HoldForBackup(1, Hour, IsRenewal: true), IndexStatus.HoldExpired);
    }

    [Theory]
    [InlineData(1, ChunkFate.Undecided, IndexStatus.Ok)]
    [InlineData(2, ChunkFate.Garbage, IndexStatus.BodyTooOld)]
    public void A_chunk_is_garbage_only_when_its_body_is_refused(int epochs, ChunkFate verdict, IndexStatus status)
    {
        NewBody late = _index.Chunked();
        for (int i = 1; i <= epochs; i++)
        {
            _index.Pass(Hour);
            Assert.Equal(i, _index.Ok(new RaiseEpoch(Hour)).Number);
            _index.Ignores(new RaiseEpoch(Hour), IndexStatus.Ok);
        }

        Assert.Equal(verdict, FateOf(late.Stored!.Id));
        Assert.Equal(status, _index.Do(new PutObject(_index.Ref, "k", late)).Status);
    }

    [Fact]
    public void A_second_offer_does_not_harm_a_listed_body()
    {
        var put = new PutObject(_index.Ref, "k", _index.Chunked(), default, new(IfNoneMatch: "*"));
        _index.Ok(put);
        _index.Ignores(put, IndexStatus.Malformed);
    }

    [Fact]
    public void The_uploads_of_a_deleted_bucket_are_freed_in_steps()
    {
        _index.Upload(new(_index.Ref, "k"), [.. Enumerable.Range(0, 2500).Select(_ => _index.Chunked())]);
        _index.Ok(new DeleteBucket(_index.Ref));
        Assert.Equal(3, _index.Pass(Instant));
        Assert.Equal("H" + new string('T', 2500), _index.RowKinds);
    }

    private ChunkFate FateOf(BodyId id) => DeletionRules
        .Judge(new(9), new(id, 3), BodyQueries.Epoch(_index.Store), BodyQueries.Find(_index.Store, id)).Fate;

    private ContentRef PutAndDelete()
    {
        _index.Put("k", _index.Chunked());
        ContentRef content = _index.Find("k")!.Content;
        _index.Delete("k");
        return content;
    }
}
