using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Door.Notifications;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;
using Quorate.S3.Tests.Lifecycle;
using Xunit;

namespace Quorate.S3.Tests.Notifications;

/// <summary>The events in the index.</summary>
public sealed class OutboxTests
{
    private readonly IndexHarness _index = new();

    /// <summary>Returns rules that send all events to the queue that the first letter of their key names.</summary>
    internal static SetDocument Rules(BucketRef bucket, long maxPending = 100)
    {
        var rules = new NotificationRules([Rule("a"), Rule("b")], maxPending, "xml"u8.ToArray());
        return new(bucket, BucketDocument.Notifications, rules.Encode());

        static NotificationRule Rule(string name) => new("id", int.MaxValue, name, "", new("sqs", "work", name, ""));
    }

    [Fact]
    public void A_full_outbox_refuses_only_the_changes_that_need_it()
    {
        _index.Ok(Rules(_index.Ref, maxPending: 2));
        _index.Put("a1");
        CompleteUpload complete = _index.Upload(new(_index.Ref, "a3"), IndexHarness.Inline("x"));
        _index.Put("a2");
        _index.Put("b1");
        _index.Restart();
        IndexCommand[] refused =
        [
            new PutObject(_index.Ref, "a3", IndexHarness.Inline("x")), new CopyObject(_index.Ref, "a3", "b1"),
            new SetTags(_index.Ref, "a1", null, []), complete, new ExpireVersions(_index.Ref, [Expired("a1")]),
        ];
        Assert.All(refused, command => _index.Ignores(command, IndexStatus.OutboxFull));
        Assert.Equal(
            [IndexStatus.OutboxFull, IndexStatus.Ok],
            _index.Ok(new DeleteObjects(_index.Ref, [new("a1"), new("b1")])).Deleted.Select(static one => one.Status));
        _index.Put("c1");
        Assert.Equal(["Put a1", "Put a2", "Put b1", "Delete b1"], Events(_index));

        Outbox full = Outbox.All(_index.Store)[0];
        Assert.Equal(1, _index.Ok(new RemoveEvents(full.Key, full.First)).Number);
        _index.Ignores(new RemoveEvents(full.Key, full.First), IndexStatus.Ok);
        _index.Ok(complete);
        Assert.Equal(["Put a2", "CompleteUpload a3"], Events(_index)[..2]);
    }

    [Fact]
    public void A_wall_clock_that_jumps_expires_no_event()
    {
        _index.Ok(Rules(_index.Ref));
        _index.Put("a");
        var expire = new RemoveEvents(Outbox.All(_index.Store)[0].Key, ulong.MaxValue, TimeSpan.FromDays(4));
        _index.Wall += (long)TimeSpan.FromDays(5).TotalMilliseconds;
        _index.Ignores(expire, IndexStatus.Ok);
        _index.Pass(TimeSpan.FromDays(4));
        Assert.Equal(1, _index.Ok(expire).Number);
        Assert.DoesNotContain(_index.RowKinds, static kind => kind is 'E' or 'O');
    }

    [Fact]
    public void A_restored_index_keeps_the_cursor_of_old_events_and_takes_another_for_new_ones()
    {
        _index.Ok(Rules(_index.Ref));
        Put(request: 7);
        _index.Restart();
        Put(request: 8);
        ((CheckedStore)_index.Store).AdmitsHostKeys = true;
        new HistoryEpoch(_index.Wall).Write(_index.Store);
        _index.Restart();
        Put(request: 9);
        Assert.Equal([(7UL, 2L), (9, 1)], Outbox.All(_index.Store).Select(static one => (one.Key.History, one.Count)));

        // New events must not overtake the old ones.
        List<Outbox> newestFirst = [.. Outbox.All(_index.Store).OrderByDescending(static one => one.First)];
        Assert.Equal(7UL, NotificationRelay.Sendable(newestFirst).Single().Key.History);

        // A member of an earlier release would refuse these rows.
        Assert.Equal(
            "dEEENOO",
            string.Concat(_index.Rows()
                .Where(static row => S3Kind.Machine.Dumps.LevelOf(row.Key, row.Value) > FeatureLevel.First)
                .Select(static row => (char)IndexRows.KindOf(row.Key))));

        void Put(ulong request) =>
            _index.Ok(new PutObject(_index.Ref, "a", IndexHarness.Inline("x")) { Origin = new(request, "ann", "::1") });
    }

    [Fact]
    public void Lifecycle_rules_report_what_they_expire_and_wait_for_a_full_outbox()
    {
        using var cluster = new UpkeepCluster();
        IndexHarness index = cluster.Index;
        index.Ok(new SetVersioning(index.Ref, true));
        foreach (string key in new[] { "a1", "a2", "b1" }) { index.Put(key); }
        index.Ok(Rules(index.Ref, maxPending: 1));
        index.Ok(new SetDocument(index.Ref, BucketDocument.Lifecycle, LifecycleXmlTests.Stored(
            "<Rule><Status>Enabled</Status><Prefix></Prefix><Expiration><Days>1</Days></Expiration></Rule>")));
        index.Pass(TimeSpan.FromDays(2));
        cluster.Pass(70);
        Assert.Equal(["ExpireMarker a1", "ExpireMarker b1"], Events(index));
        Assert.False(index.Find("a2")!.IsMarker);
        Assert.Equal("s3.amazonaws.com", Outbox.All(index.Store)[0].Events(index.Store, 0, max: 1)[0].Origin.User);
    }

    private static string[] Events(IndexHarness index) =>
    [
        .. Outbox.All(index.Store).SelectMany(outbox => outbox.Events(index.Store, after: 0, max: 100))
            .Select(static one => $"{one.Type} {one.Key}"),
    ];

    private ExpiredVersion Expired(string key) => new(key, _index.Find(key)!.Sequence, 0, _index.Find(key)!.Sequence);
}
