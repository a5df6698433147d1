using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;
using Xunit;

namespace Quorate.S3.Tests.Upkeep;

/// <summary>The chunks of a standby region. Members 0 to 2 begin as the voters, and members 3 to 5 stand by.</summary>
public class StandbyChunkTests
{
    [Fact]
    public void The_holders_of_a_spread_volume_prefer_different_fragments()
    {
        int[] numbers = [1, 4, 5];
        IEnumerable<MemberTraits> holders =
            numbers.Select(static one => new MemberTraits(new((ulong)one), "", Weight: 1) { StandbyNumber = one });
        Assert.Equal(
            [0, 2, 1], StandbyFragments.Number(holders, 3).Select(static one => StandbyFragments.OwnOf(one.Number, 3)));
    }

    [Theory]
    [InlineData(0, 0, 3)]
    [InlineData(2, 1, 2)]
    public void A_takeover_counts_and_reports_only_the_chunks_that_have_not_arrived(int data, int parity, int failing)
    {
        using var cluster = new UpkeepCluster(new(data, parity), standbys: 3);
        cluster.Put("copied");
        cluster.Pass(10);
        Assert.Equal(new MissingChunks("objects", 0, 0), CountMissing(cluster, survivors: 3));
        Assert.Equal(new MissingChunks("objects", data == 0 ? 0 : 1, 0), CountMissing(cluster, survivors: 1));

        // Too few standby members get the next chunk.
        ChunkMember[] full = cluster.Chunks.Members[^failing..];
        Array.ForEach(full, static member => member.IsDiskFull = true);
        cluster.Put("missing");
        cluster.Pass(10);
        Assert.Equal(new MissingChunks("objects", 1, 0), CountMissing(cluster, survivors: 3));

        TakeOver(cluster);
        cluster.Pass(20);
        Assert.All(cluster.HealthChecks[3..], static check => Assert.Single(check()));
    }

    [Fact]
    public void A_chunk_that_only_the_index_names_is_counted_and_reported_as_lost()
    {
        using var cluster = new UpkeepCluster(standbys: 3);
        Array.ForEach(cluster.Chunks.Members[3..], static member => member.IsDiskFull = true);
        StoredBody body = cluster.Put(key: null, isAdded: false);
        Array.ForEach(cluster.Chunks.Members[..3], member => member.Disk.Delete(ChunkMember.PathOf(body)));
        cluster.Commit("key", body);
        cluster.Pass(3);
        Assert.Equal(new MissingChunks("objects", 1, 0), CountMissing(cluster, survivors: 3));
        TakeOver(cluster);
        cluster.Pass(10);
        ChunkId[] ids = [UpkeepCluster.IdOf(body)];
        Task<ChunkId[]> lost = cluster.Upkeeps[3].FindLostAsync(body.Chunks[0].Volume, ids, CancellationToken.None);
        Assert.Equal(ids, cluster.Chunks.Run(lost));
    }

    [Fact]
    public void Copies_make_progress_while_the_queue_is_never_empty_but_not_past_a_forgotten_chunk()
    {
        var queue = new RepairQueue(capacity: 2);
        Assert.Null(Add(1));
        Assert.Null(Add(2));
        queue.Remove(new(default, 1));
        Assert.Equal(1, Add(3));

        queue.Add(new(default, 4), spare: -1, TimeSpan.FromSeconds(4)); // This displaces chunk 3.
        queue.Remove(new(default, 2));
        queue.HasOverflowed = false;
        queue.Add(new(default, 3), spare: 0, TimeSpan.FromSeconds(5));
        Assert.Null(queue.TakeProgress(5));

        long? Add(byte number)
        {
            queue.Add(new(default, number), spare: 0, TimeSpan.FromSeconds(number));
            return queue.TakeProgress(number);
        }
    }

    [Fact]
    public void A_member_fetches_no_fragments_while_its_index_waits_for_other_members()
    {
        using var cluster = new UpkeepCluster(new(2, 1), standbys: 3);
        Array.ForEach(cluster.Chunks.Members[4..], static member => member.IsDown = true);
        cluster[3].Gate = new(null!) { OfferedSnapshot = new(1) };
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        Assert.Equal(ChunkStatus.Missing, Inspect(cluster, cluster[3], body).Status);
        cluster[4].IsDown = false;
        cluster.Pass(20);
        Assert.Equal(ChunkStatus.Ok, Inspect(cluster, cluster[3], body).Status);
        Assert.False(cluster[3].Gate!.IsWaiting);
    }

    [Fact]
    public void At_an_older_level_a_missing_chunk_counts_although_the_own_index_does_not_name_it()
    {
        using var cluster = new UpkeepCluster(standbys: 3) { Level = FeatureLevel.StandbyMembers };
        Array.ForEach(cluster.Chunks.Members[3..], static member => member.IsDiskFull = true);
        cluster.Put(key: null);
        cluster.Pass(3);
        Assert.Equal(new MissingChunks("objects", 1, 0), CountMissing(cluster, survivors: 3));
    }

    [Fact]
    public void The_chunks_of_a_lost_write_never_count_as_lost()
    {
        using var cluster = new UpkeepCluster(standbys: 3);
        Array.ForEach(cluster.Chunks.Members[3..], static member => member.IsDiskFull = true);
        cluster.Put(key: null);
        cluster.Pass(3);
        Assert.Equal(new MissingChunks("objects", 0, 0), CountMissing(cluster, survivors: 3));
        TakeOver(cluster);
        for (int step = 0; step < 100; step++)
        {
            cluster.Pass(0.1);
            Assert.Empty(cluster.HealthChecks[3..].SelectMany(static check => check()));
        }

        Assert.Equal(0, cluster.Ledger.Head.Chunks);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void An_object_survives_a_takeover_after_only_the_ledger_has_dropped_its_chunk(int data, int parity)
    {
        using var cluster = new UpkeepCluster(new(data, parity), standbys: 3);
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        cluster.Ledger.Apply(LedgerCommands.Drop([UpkeepCluster.IdOf(body)]));
        cluster.Pass(3);
        Assert.Equal((3, 0), cluster.StateOf(body));
        TakeOver(cluster);
        cluster.Pass(10);
        Assert.Equal((3, 3), cluster.StateOf(body));
    }

    [Fact]
    public void Chunks_that_a_slow_disk_keeps_from_being_counted_do_not_pass_as_present()
    {
        using var cluster = new UpkeepCluster(standbys: 3);
        Array.ForEach(cluster.Chunks.Members[3..], static member => member.IsDiskFull = true);
        cluster.Put("key");
        cluster.Pass(3);
        cluster[4].DiskDelay = TimeSpan.FromSeconds(3.5);
        Assert.Equal(new MissingChunks("objects", 0, 1), CountMissing(cluster, survivors: 3));
        cluster[4].DiskDelay = cluster[3].DiskDelay;
        cluster.Pass(10);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void No_chunk_counts_as_lost_while_the_new_voters_verify_their_files(int data, int parity)
    {
        using var cluster = new UpkeepCluster(new(data, parity), standbys: 3);
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        cluster[4].DiskDelay = cluster[5].DiskDelay = TimeSpan.FromSeconds(1);
        TakeOver(cluster);
        for (int step = 0; step < 200; step++)
        {
            cluster.Pass(0.1);
            Assert.Empty(cluster.HealthChecks[3..].SelectMany(static check => check()));
        }

        cluster[4].DiskDelay = cluster[5].DiskDelay = cluster[3].DiskDelay;
        cluster.Pass(10);
        Assert.Equal(3, cluster.StateOf(body).Held);
    }

    [Fact]
    public void No_chunk_counts_as_lost_after_a_single_standby_member_has_taken_over()
    {
        using var cluster = new UpkeepCluster(standbys: 1);
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        cluster.IsMapPromoted = true;
        cluster.Pass(3);
        cluster[3].DiskDelay = TimeSpan.FromSeconds(1);
        TakeOver(cluster);
        var client = new VolumeClient(cluster.NodeOf(3), cluster.Upkeeps[3]);
        for (int step = 0; step < 100; step++)
        {
            VolumeStatus? status =
                cluster.Chunks.Run(client.StatusAsync(body.Chunks[0].Volume, CancellationToken.None));
            Assert.Equal(0, status!.Count(ChunkHealth.Lost));
            Assert.Empty(cluster.HealthChecks[3]());
            cluster.Pass(0.1);
        }

        cluster[3].DiskDelay = cluster[0].DiskDelay;
        cluster.Pass(10);
        Assert.Equal(1, cluster.StateOf(body).Held);
    }

    [Fact]
    public void The_old_voters_keep_their_fragments_after_a_switch_and_refill_a_gap_with_the_missing_one()
    {
        using var cluster = new UpkeepCluster(new(2, 1), standbys: 3);
        StoredBody[] bodies = [cluster.Put("a"), cluster.Put("b"), cluster.Put("c")];
        int?[] before = OldFragments();
        cluster.Promote(isTakeover: false); // The standby members have no chunk yet.
        cluster.Pass(30);
        Assert.All(bodies, body => Assert.Equal((6, 3), cluster.StateOf(body)));
        Assert.Equal(before, OldFragments());
        Assert.Equal("0", LagOf(cluster, member: 0));

        Array.ForEach(bodies, body => cluster[1].Disk.Delete(ChunkMember.PathOf(body)));
        cluster.Pass(20);
        Assert.Equal(before, OldFragments());

        int?[] OldFragments() => [.. bodies.SelectMany(body =>
            cluster.Chunks.Members.Take(3).Select(member => Inspect(cluster, member, body).Header?.Fragment))];
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void From_any_state_the_fragments_spread_and_no_step_loses_a_distinct_one(int members)
    {
        const int Fragments = 3;
        for (int state = 0; state < 1 << (2 * members); state++)
        {
            // Two bits give each member a fragment, or no file.
            var all = new StandbyHolder[members];
            for (int i = 0; i < members; i++)
            {
                int bits = (state >> (2 * i)) & 3;
                all[i] = new(i + 1, bits < Fragments ? bits : null);
            }

            for (int round = 0; !StandbyFragments.IsSettled(all, Fragments); round++)
            {
                Assert.InRange(round, 0, members);

                // All members act at once, on the same view.
                StandbyHolder[] seen = all;
                all = [.. seen.Select(one => one with { Fragment = StandbyFragments.Choose(one, seen, Fragments) })];
                Assert.Superset(Distinct(seen), Distinct(all));
            }

            Assert.Equal(Math.Min(members, Fragments), Distinct(all).Count);
        }

        static HashSet<int> Distinct(StandbyHolder[] holders) =>
            [.. holders.Select(static one => one.Fragment).OfType<int>()];
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void The_lag_is_infinite_until_the_member_has_caught_up_once(bool lacksChunk, bool lacksLog)
    {
        using var cluster = new UpkeepCluster(standbys: 3) { StandbyLag = lacksLog ? TimeSpan.MaxValue : null };
        cluster[3].IsDiskFull = lacksChunk;
        cluster.Put("old");
        Assert.Equal("+Inf", LagOf(cluster, member: 3));
        cluster.Pass(10);
        Assert.Equal("+Inf", LagOf(cluster, member: 3));
        (cluster[3].IsDiskFull, cluster.StandbyLag) = (false, TimeSpan.Zero);
        cluster.Pass(10);
        Assert.Equal("0", LagOf(cluster, member: 3));

        cluster[3].IsDiskFull = true;
        cluster.Put("new");
        cluster.Pass(6);
        Assert.Matches(@"^[456](\.|$)", LagOf(cluster, member: 3));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void The_scrub_repairs_a_damaged_file_of_a_standby_member(int data, int parity)
    {
        using var cluster = new UpkeepCluster(new(data, parity), standbys: 3);
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        cluster[4].Damage(body, block: 0);
        Assert.Equal(ChunkStatus.Damaged, Inspect(cluster, cluster[4], body).Status);
        cluster[4].ScrubBytesPerSecond = 1 << 20;
        cluster.Pass(20);
        Assert.Equal(ChunkStatus.Ok, Inspect(cluster, cluster[4], body).Status);
    }

    private static void TakeOver(UpkeepCluster cluster)
    {
        Array.ForEach(cluster.Chunks.Members[..3], static member => member.IsDown = true);
        cluster.Promote(isTakeover: true);
    }

    private static MissingChunks CountMissing(UpkeepCluster cluster, int survivors)
    {
        IEnumerable<NodeId> members = cluster.Chunks.Members.Skip(3).Take(survivors).Select(static one => one.Node);
        var plan = new RecoveryPlan { Survivors = [.. members] };
        return Assert.Single(cluster.Chunks.Run(cluster.Upkeeps[3].CountMissingAsync(plan, CancellationToken.None)));
    }

    private static ChunkReport Inspect(UpkeepCluster cluster, ChunkMember member, StoredBody body) =>
        cluster.Chunks.Run(member.Service.Files.InspectAsync(
            body.Chunks[0].Volume, UpkeepCluster.IdOf(body), ChunkCheck.Content));

    private static string LagOf(UpkeepCluster cluster, int member)
    {
        const string Sample = "quorate_s3_standby_lag_seconds ";
        var page = new MetricsText();
        cluster.Upkeeps[member].WriteMetrics(page, keyspace: null);
        string[] lines = page.ToString().Split('\n');
        return lines.Single(static line => line.StartsWith(Sample, StringComparison.Ordinal))[Sample.Length..];
    }
}
