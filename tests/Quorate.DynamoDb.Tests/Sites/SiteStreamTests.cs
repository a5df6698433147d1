using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Xunit;
using static Quorate.DynamoDb.Tests.Sites.TestSite;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Sites;

/// <summary>The logs of changes at the sites, and the stream that they deliver to the first shard.</summary>
public sealed class SiteStreamTests
{
    private const long Day = 24 * 60 * 60 * 1000;

    private readonly TestSite[] _all = Found(3, StreamMode.Shared);
    private readonly TableHarness _first = new();

    public SiteStreamTests() => _first.Create(Definition(streams: true));

    private TestSite A => _all[0];

    private TestSite B => _all[1];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_change_and_expiry_is_recorded_once_although_its_site_is_gone(bool isShared)
    {
        TestSite[] sites = isShared ? _all : Found(3, StreamMode.Local);
        sites[0].Put(1, 10);
        sites[0].Put(1, 11);
        sites[0].Delete(1);
        sites[0].Put(2, ("t", N(5)));
        sites[0].Do(new ExpireItems(A.Table.Id, Now: 6, [new(5, sites[0].Find(2).Row)]));
        sites[1].Pull(sites[0]);
        Exchange(sites[1..]);
        Deliver(sites[2], sites[1]);
        Assert.Equal("Insert10 Modify11 Remove Insert Expire", Events(isShared ? _first : sites[2].Harness));

        Exchange(sites);
        Deliver(sites);
        Exchange(sites);
        Assert.Equal(isShared ? 5 : 0, _first.Count(RowKind.StreamRecord));
        Assert.All(sites, static site => Assert.Equal(
            (0, 0, 0L), (site.Harness.Count(RowKind.Change), site.Harness.Count(RowKind.Feed), site.Head.Tombstones)));
    }

    [Fact]
    public void An_item_that_two_sites_expire_has_one_record_for_each_of_its_lives()
    {
        B.Wall += 1000;
        for (int life = 0; life < 2; life++)
        {
            A.Put(1, ("t", N(5)));
            Exchange(_all);
            var expire = new ExpireItems(A.Table.Id, Now: 6, [new(5, A.Find(1).Row)]);
            A.Do(expire);
            B.Do(expire);
            Exchange(_all);
            Deliver(_all);
        }

        Assert.Equal("Insert Expire Insert Expire", Events(_first));
    }

    [Fact]
    public void The_last_record_is_the_winner_of_a_conflict_with_all_additions()
    {
        A.Wall += 1000;
        A.Put(1, 10);
        B.Put(1, 20);
        A.Add(2, 1);
        B.Add(2, 2);
        Deliver(A, B);
        Exchange(_all);
        Deliver(_all);
        Assert.Equal("Insert10 Insert1 Modify3", Events(_first));
    }

    [Fact]
    public void A_write_is_delivered_only_once_a_peer_has_it_and_keeps_its_tombstone_until_then()
    {
        A.Put(1, 10);
        A.Delete(1);
        Assert.Null(DeliverRecords.Next(A.Store, isCaughtUp: true));
        Exchange(_all);
        Assert.Equal(1, A.Head.Tombstones);
        Deliver(A);
        Assert.Equal(("Insert10 Remove", 0), (Events(_first), A.Head.Tombstones));
    }

    [Fact]
    public void A_site_that_returns_after_days_repeats_no_record()
    {
        A.Put(1, 10);
        Exchange(_all);
        Deliver(_all);
        A.Put(2, 20);
        Exchange(A, B);
        Deliver(A, B);
        _first.Clock += 2 * Day;
        A.Put(3, 30);
        Exchange(_all);
        Deliver(_all);
        Assert.Equal("Insert10 Insert20 Insert30", Events(_first));

        A.Put(4, 40);
        Exchange(_all);
        Deliver(_all);
        Assert.Equal(("Insert30 Insert40", 2), (Events(_first), _first.Count(RowKind.StreamVersion)));
        Assert.All(
            _first.Store.Records.Concat(A.Store.Records),
            static row => Assert.True(DynamoDbKind.Machine.Dumps.IsWellFormed(row.Key, row.Value)));
    }

    [Fact]
    public void A_change_reaches_its_stream_after_its_table_was_deleted()
    {
        A.Put(1, 10);
        var probe = new ProbeStream(A.Table.Id, A.Table.Stream!.Id);
        _first.Ok(new DeleteTable(A.Table.Id));
        A.Harness.Ok(new DeleteTable(A.Table.Id));
        Assert.True(StreamProbe.In(A.Harness.Read(probe)).IsOpen);
        Deliver(A);
        Assert.Equal(("Insert10", false), (Events(_first), StreamProbe.In(A.Harness.Read(probe)).IsOpen));
    }

    [Fact]
    public void An_added_site_delivers_nothing_that_it_has_copied()
    {
        A.Put(1, 10);
        var roster = new SiteRoster(2, [A.Id, B.Id, new(4)]);
        var added = new TestSite(roster.Sites[2], roster, isAdded: true, StreamMode.Shared);
        A.Tend(roster);
        Exchange(A, B, added);
        Assert.Equal(10, added.Get(1));
        Assert.Null(DeliverRecords.Next(added.Store, isCaughtUp: true));
    }

    [Fact]
    public void An_upgrade_closes_the_stream_of_a_site_and_keeps_its_records()
    {
        var site = new TestSite(A.Id, A.Links.Roster, streams: true);
        site.Put(1, 10);
        Assert.Equal(0, site.Harness.Count(RowKind.ChangeHead));
        site.Do(new TendSite(site.Id, IsAdded: false, site.Links.Roster) { Mode = StreamMode.Shared });
        site.Put(1, 11);
        Deliver(site);
        Assert.Equal(("Insert10", "Modify11"), (Events(site.Harness), Events(_first)));
        Assert.False(PageOf(site.Harness).IsEnabled);
        Assert.True(StreamProbe.In(site.Harness.Read(new ProbeStream(A.Table.Id, A.Table.Stream!.Id))).HasOwnRecords);
    }

    private StreamPage PageOf(TableHarness shard) =>
        StreamPage.Decode(shard.Read(new ReadStream(A.Table.Id, A.Table.Stream!.Id, Limit: 100)).Payload.Span);

    private string Events(TableHarness shard) => string.Join(' ', PageOf(shard).Records.Select(
        static record => $"{record.Event}{(record.New?["v"] ?? record.New?["n"])?.AsNumber().ToInt64()}"));

    // A site that has heard nobody delivers its own writes at once.
    private void Deliver(params TestSite[] sites)
    {
        foreach (TestSite site in sites)
        {
            bool isCaughtUp = site.Links.Peers.Any(static peer => peer.WasReached);
            if (DeliverRecords.Next(site.Store, isCaughtUp) is not var (command, position)) { continue; }
            _first.Ok(command);
            site.Do(new TendSite(site.Id, IsAdded: false, site.Links.Roster)
            {
                Mode = StreamMode.Shared,
                Delivered = position,
            });
        }
    }
}
