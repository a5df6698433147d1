using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.DynamoDb.Tests.Sites.TestSite;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Sites;

/// <summary>Single rules of versions, conflicts, counters and old disks.</summary>
public sealed class SiteMachineTests
{
    private readonly TestSite[] _all = Found(3);

    private TestSite A => _all[0];

    private TestSite B => _all[1];

    private TestSite C => _all[2];

    [Fact]
    public void A_write_that_has_lost_is_not_confirmed_after_two_other_sites_have_written_in_turn()
    {
        A.Put(1, 10);
        var write = new AppliedWrite(A.Id, default, [A.Find(1).Row], [A.Find(1).Version.Stamp]);
        Assert.True(write.SurvivesIn(A.Store, hasRivals: false));
        B.Wall += 1000;
        B.Put(1, 20);
        A.Pull(B);
        A.Put(1, 11);
        C.Pull(A);
        C.Put(1, 30);
        Assert.False(write.SurvivesIn(C.Store, hasRivals: false));
    }

    [Fact]
    public void A_new_leader_inherits_the_promised_times_and_refuses_the_writes_of_the_old_one()
    {
        var write = new WriteItem(A.Update(1, UpdateAction.Add("n", N(1))));
        A.Do(new PromiseTimes(Term: 1, B.Id, Time: 100));
        Assert.True(new PromiseTimes(Term: 1, B.Id, Time: 200).IsKeptIn(A.Store));
        Assert.Equal(0, SitePromises.Of(A.Store).In(term: 1).For(B.Id).Forgotten);
        Assert.Equal(ReplyStatus.Ok, A.Do(write, term: 1).Status);

        A.Do(new PromiseTimes(Term: 2, Writer: default, Time: 0));
        Assert.True(SitePromises.Of(A.Store).In(term: 2).For(B.Id).Forgotten >= 200);
        Assert.Equal(ReplyStatus.Throttled, A.Do(write, term: 1).Status);
        Assert.Equal(ReplyStatus.Stale, A.Do(new PromiseTimes(Term: 1, B.Id, Time: 300)).Status);
        Assert.Equal(1, A.Get(1, "n"));
        Assert.All(A.Store.Records, row => Assert.True(DynamoDbKind.Machine.Dumps.IsWellFormed(row.Key, row.Value)));
    }

    [Fact]
    public void A_write_beats_what_its_site_has_seen_or_purged_and_is_no_conflict()
    {
        A.Wall *= 1000;
        A.Put(1, 10);
        A.Delete(2);
        B.Pull(A);
        C.Pull(B);
        A.Pull(B);
        B.Pull(A);
        B.Pull(C);
        Assert.Equal((1, 0), (A.Head.Tombstones, B.Head.Tombstones));
        B.Put(1, 11);
        B.Put(2, 20);
        Exchange(_all);
        Assert.All(_all, static site => Assert.Equal((11, 20, 0), (site.Get(1), site.Get(2), site.Head.Conflicts)));
    }

    [Fact]
    public void The_loser_of_concurrent_writes_is_recorded_once_for_seven_days()
    {
        A.Wall += 5000;
        A.Delete(1);
        B.Put(1, 10);
        C.Pull(B);
        Exchange(_all);
        Item record = Assert.Single(A.Conflicts);
        Assert.Equal(record, Assert.Single(B.Conflicts));
        Assert.Equal(
            Item.Of(
                ("table", S("t")), ("key", AttributeValue.Map(ItemOf("p", 1))),
                ("lost", AttributeValue.Map(ItemOf("p", 1, ("v", N(10))))),
                ("lostSite", N(2)), ("lostAt", N(1000)), ("winnerSite", N(1)), ("winnerAt", N(1005))),
            record.Without("id"));

        A.Wall += 7 * TimeSpan.MicrosecondsPerDay;
        Assert.False(SiteBook.NeedsTidying(A.Store, A.Head, A.Links, A.Wall));
        Assert.True(SiteBook.NeedsTidying(A.Store, A.Head, A.Links, ++A.Wall));
        A.Tend();
        Assert.Empty(A.Conflicts);
    }

    [Fact]
    public void A_loser_that_is_nested_to_the_limit_is_recorded_too()
    {
        AttributeValue deep = N(1);
        for (int level = 1; level < TableLimits.MaxDepth; level++) { deep = AttributeValue.List([deep]); }
        A.Put(1, ("v", deep));
        B.Put(1, 10);
        Exchange(A, B);
        Assert.Equal(deep, Assert.Single(A.Conflicts)["lost.v"]);
    }

    [Fact]
    public void A_late_batch_does_not_bring_a_purged_item_back()
    {
        A.Put(1, 10);
        MergeBatch late = B.Fetch(A)!;
        A.Delete(1);
        Exchange(_all);
        Assert.Equal((0, ReplyStatus.Stale, null), (B.Head.Tombstones, B.Do(late).Status, B.Get(1)));
    }

    [Fact]
    public void Concurrent_additions_all_count_until_a_put_resets_the_counter()
    {
        A.Put(1, ("n", N(100)));
        Exchange(_all);
        A.Add(1, 1);
        B.Add(1, 20);
        C.Add(1, -4);
        Exchange(_all);
        Assert.All(_all, static site => Assert.Equal((117, 0), (site.Get(1, "n"), site.Head.Conflicts)));

        A.Put(1, ("n", N(0)));
        B.Add(1, 5);
        Exchange(_all);
        Assert.All(_all, static site => Assert.Equal(0, site.Get(1, "n")));
        Assert.Contains(
            _all.SelectMany(static site => site.Conflicts), one => N(122).Equals(one["lost"]!.AsMap()["n"]));
    }

    [Fact]
    public void A_counter_refuses_other_updates_and_an_overflow()
    {
        A.Add(1, long.MaxValue);
        UpdateAction[] actions = [UpdateAction.Add("n", N(1)), UpdateAction.Set("n", N(1)), UpdateAction.Remove("n")];
        Assert.All(actions, one => Assert.Equal(ReplyStatus.Invalid, A.Do(new WriteItem(A.Update(1, one))).Status));
        Assert.Equal(long.MaxValue, A.Get(1, "n"));
    }

    [Fact]
    public void A_site_with_an_old_disk_gets_its_writes_back_and_is_heard_again()
    {
        A.Add(1, 1);
        CheckedStore image = A.Store.Clone();
        A.Add(1, 2);
        A.Put(2, 20);
        Exchange(_all);
        A.Restart(image);
        A.Add(1, 4);
        A.Put(3, 30);
        Exchange(_all);
        Assert.All(_all, static site => Assert.Equal((7, 20, 30), (site.Get(1, "n"), site.Get(2), site.Get(3))));
        Assert.True(A.Head.IsServing);
    }

    [Fact]
    public void A_site_behind_a_purge_hands_over_only_its_newer_writes_even_to_an_added_site()
    {
        A.Put(1, 10);
        Exchange(_all);
        CheckedStore image = A.Store.Clone();
        B.Delete(1);
        Exchange(_all);
        A.Restart(image);
        A.Put(2, 20);
        var roster = new SiteRoster(2, [A.Id, B.Id, new(4)]);
        var added = new TestSite(roster.Sites[2], roster, isAdded: true);
        A.Tend(roster);
        Exchange(A, added);
        Assert.False(added.Harness.Machine.IsCaughtUp);
        A.Pull(B);
        Assert.Equal(ReplyStatus.NotServing, A.Do(new WriteBatch([])).Status);
        Assert.False(A.Links.MayBeReplaced(A.Head));
        Exchange(A, B, added);
        Assert.All([B, added], static site => Assert.Equal((null, 20), (site.Get(1), site.Get(2))));
        Assert.True(A.Links.MayBeReplaced(A.Head) && added.Harness.Machine.IsCaughtUp);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(15)]
    [InlineData(16)]
    [InlineData(40)]
    public void An_image_of_any_age_revives_no_item_and_loses_no_new_write(int restarts)
    {
        A.Put(1, 10);
        CheckedStore image = A.Store.Clone();
        for (int i = 0; i < restarts; i++) { A.Restart(); }
        Exchange(_all);
        B.Delete(1);
        Exchange(_all);
        Assert.Equal(0, B.Head.Tombstones);

        A.Restart(image);
        A.Wall += 1000;
        A.Put(2, 20);
        A.Restart();
        A.Wall = 1;
        A.Put(3, 30);
        B.Pull(A); // The old site does not know yet that it is stale.
        var roster = new SiteRoster(2, [A.Id, B.Id, new(4)]);
        var added = new TestSite(roster.Sites[2], roster, isAdded: true);
        A.Tend(roster);
        Exchange(A, B);
        Exchange(A, added);
        Exchange(A, B, added);
        Assert.All([B, added], static site => Assert.Equal((null, 20, 30), (site.Get(1), site.Get(2), site.Get(3))));
        Assert.True(A.Links.MayBeReplaced(A.Head));
    }

    [Fact]
    public void An_addition_at_a_very_old_image_counts_although_its_clock_is_behind()
    {
        A.Put(1, 10);
        CheckedStore image = A.Store.Clone();
        for (int i = 0; i < 20; i++) { A.Restart(); }
        B.Add(2, 20);
        Exchange(_all);
        B.Delete(1);
        Exchange(_all);
        A.Restart(image);
        A.Wall = 1;
        A.Add(2, 1);
        Exchange(_all);
        Assert.Equal((null, 21), (B.Get(1), B.Get(2, "n")));
    }

    [Fact]
    public void A_site_knows_the_versions_of_a_peer_only_after_it_has_merged_them()
    {
        Exchange(_all);
        B.Put(1, 10);
        Assert.Equal((false, true, false), (Knows(1), Knows(2), Knows()));
        C.Pull(B);
        A.Pull(C);
        Assert.Equal((true, false), (Knows(1), Knows()));
        Exchange(_all);
        Assert.True(Knows());

        // The peer no longer has a version of an item that the old disk still holds.
        CheckedStore image = A.Store.Clone();
        B.Delete(1);
        Exchange(_all);
        A.Restart(image);
        Assert.Equal((0, 10, false), (B.Head.Tombstones, A.Get(1), Knows(1)));

        bool Knows(params int[] keys)
        {
            ImmutableArray<byte[]> rows = [.. keys.Select(key => A.Find(key).Row)];
            return SiteVersions.Of(B.Store, rows).AreKnownIn(A.Store, B.Id, rows);
        }
    }

    [Fact]
    public void A_batch_waits_for_a_new_table_and_skips_a_deleted_one()
    {
        TableDefinition other = A.Harness.Create(Plain with { Name = "other" });
        A.Do(new WriteItem(new(other.Id, WriteAction.Put, ItemOf("p", 1))));
        A.Put(1, 10);
        Assert.Equal(ReplyStatus.CatalogueBehind, B.Do(B.Fetch(A)!).Status);
        B.Harness.Create(Plain with { Name = "other" });
        B.Harness.Ok(new DeleteTable(B.Table.Id));
        Assert.True(B.Pull(A));
        Assert.Equal(1, B.Harness.Count(RowKind.Item));
        B.Harness.Ok(new DeleteTable(other.Id));
        B.Store.CompactAll();
        Assert.Equal(0, B.Harness.Count(RowKind.Feed) + B.Harness.Count(RowKind.ItemVersion));
    }

    [Fact]
    public void No_change_of_a_batch_makes_the_machine_throw_or_write_a_malformed_row()
    {
        A.Add(1, 5);
        A.Delete(2);
        B.Put(1, 10);
        B.Put(2, 20);
        byte[] valid = new AtSite(7, 1000, B.Fetch(A)!.ToBytes()).ToBytes();
        var random = new Prng(1);
        for (int i = 0; i < 10 * valid.Length; i++)
        {
            byte[] command = [.. valid];
            command[i % valid.Length] = (byte)random.Below(random.Chance(1, 2) ? 4 : 256);
            var copy = new TableHarness(store: B.Store.Clone());
            copy.Apply(command);
            Assert.True(copy.Store.Records.All(row => DynamoDbKind.Machine.Dumps.IsWellFormed(row.Key, row.Value)));
        }
    }
}
