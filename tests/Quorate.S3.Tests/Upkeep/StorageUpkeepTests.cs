using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Index;
using Xunit;

namespace Quorate.S3.Tests.Upkeep;

public class StorageUpkeepTests
{
    private const int ManyEpochs = 5 * UpkeepCluster.EpochSeconds;

    [Theory]
    [InlineData(0, 0, 3)]
    [InlineData(4, 2, 6)]
    public void A_deleted_and_a_corrupt_file_heal_and_then_nothing_wakes_a_shard(int data, int parity, int all)
    {
        using var cluster = new UpkeepCluster(new(data, parity));
        cluster[2].ScrubBytesPerSecond = 1 << 20;
        StoredBody body = cluster.Put("key");
        cluster.Pass(10);
        Delete(cluster, body, 1);
        cluster[2].Damage(body, block: 0);
        cluster.Pass(20);
        Assert.Equal((all, all), cluster.StateOf(body));
        Assert.All(cluster.Chunks.Members, member => Assert.Equal(ChunkStatus.Ok, Inspect(cluster, member, body)));
        int wakes = cluster.Wakes;
        cluster.Pass(ManyEpochs);
        Assert.Equal(wakes, cluster.Wakes);
    }

    [Fact]
    public void Repair_keeps_to_its_rate_and_begins_with_the_fewest_holders()
    {
        using var cluster = new UpkeepCluster();
        (cluster[1].MoveBytesPerSecond, StoredBody[] bodies) = (900, [cluster.Put("a"), cluster.Put("b")]);
        cluster[2].IsDiskFull = true;
        Delete(cluster, bodies[0], 1);
        Delete(cluster, bodies[1], 1, 2);
        cluster.Pass(8);
        Assert.Equal([false, true], bodies.Select(body => cluster[1].Disk.Exists(ChunkMember.PathOf(body))));
        cluster.Pass(8);
        Assert.Equal([(3, 3), (2, 2)], bodies.Select(cluster.StateOf));
    }

    [Fact]
    public void The_last_copy_stays_although_it_is_damaged_and_the_loss_is_reported()
    {
        using var cluster = new UpkeepCluster();
        cluster[0].ScrubBytesPerSecond = 1 << 20;
        StoredBody body = cluster.Put("key");
        cluster[0].Damage(body, block: 0);
        Delete(cluster, body, 1, 2);
        cluster.Pass(ManyEpochs);
        Assert.Equal((1, 0), cluster.StateOf(body));
        Assert.Equal(StorageUpkeep.LostChunksCheck, Assert.Single(cluster.HealthChecks[0]()).Check);

        cluster[0].Damage(body, block: 0); // The same bit flips back, as after a temporary fault.
        cluster.Pass(20);
        Assert.Equal((3, 3), cluster.StateOf(body));
        Assert.Empty(cluster.HealthChecks[0]());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_dead_upload_is_collected_but_a_slow_one_can_commit(bool isAdded)
    {
        using var cluster = new UpkeepCluster();
        (StoredBody dead, StoredBody slow) = (cluster.Put(null, isAdded), cluster.Put(null));
        cluster.Pass(1.9 * UpkeepCluster.EpochSeconds);
        Assert.Equal(1u, BodyQueries.Epoch(cluster.Index.Store));
        cluster.Commit("slow", slow);
        cluster.Pass(ManyEpochs);
        Assert.Equal(((0, 0), (3, 3)), (cluster.StateOf(dead), cluster.StateOf(slow)));
    }

    // The sweep finds a chunk that has a row in the ledger, and the search for stray files finds one that has none.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_dead_upload_stays_for_two_epochs(bool isAdded)
    {
        using var cluster = new UpkeepCluster(limits: S3Limits.Default);
        StoredBody dead = cluster.Put(null, isAdded);
        while (cluster.StateOf(dead).Files > 0 && cluster.Chunks.Now.Days == 0)
        {
            cluster.Chunks.Skip(TimeSpan.FromMinutes(10));
            cluster.Pass(2);
        }

        Assert.InRange(cluster.Chunks.Now.TotalHours, 12, 16);
    }

    [Theory]
    [InlineData(0, 0, 3)]
    [InlineData(4, 2, 6)]
    public void A_chunk_that_a_recovery_took_from_the_ledger_is_adopted_and_repaired(int data, int parity, int all)
    {
        using var cluster = new UpkeepCluster(new(data, parity));
        StoredBody body = cluster.Put("key", isAdded: false);
        Delete(cluster, body, 0, 2);
        RaiseEpochs(cluster);
        cluster.Pass(20);
        Assert.Equal((all, all), cluster.StateOf(body));
        cluster.Chunks.AssertReads(ChunkCluster.Bytes(9000), body);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void Nothing_is_deleted_during_a_restore_or_without_a_state(bool isRestoring, bool hasState)
    {
        using var cluster = new UpkeepCluster { IsRestoring = isRestoring, HasLedgerState = hasState };
        StoredBody[] bodies = [cluster.Put(null), cluster.Put(null, isAdded: false)];
        RaiseEpochs(cluster);
        cluster.Pass(ManyEpochs);
        Assert.Equal([(3, 3), (3, 0)], bodies.Select(cluster.StateOf));
        (cluster.IsRestoring, cluster.HasLedgerState) = (false, true);
        cluster.Pass(20);
        Assert.Equal([(0, 0), (0, 0)], bodies.Select(cluster.StateOf));
    }

    [Fact]
    public void A_stale_view_of_a_half_restored_index_deletes_nothing()
    {
        var halfRestored = new IndexHarness();
        for (int i = 0; i < 2; i++) { halfRestored.Ok(new RaiseEpoch(TimeSpan.Zero)); }
        using var cluster = new UpkeepCluster { StaleIndex = (CheckedStore)halfRestored.Store };
        StoredBody[] bodies = [cluster.Put("a"), cluster.Put("b", isAdded: false)];
        RaiseEpochs(cluster);
        cluster.Pass(ManyEpochs);
        Assert.Equal([(3, 3), (3, 3)], bodies.Select(cluster.StateOf));
    }

    [Fact]
    public void Trash_stays_until_its_volume_has_dropped_the_chunks()
    {
        using var cluster = new UpkeepCluster { HasLedgerQuorum = false };
        StoredBody body = cluster.Put("key");
        cluster.Index.Delete("key");
        cluster.Index.Pass(IndexHarness.Grace);
        cluster.Pass(10);
        Assert.Equal([body.Id], cluster.Index.Trash);
        cluster.HasLedgerQuorum = true;
        cluster.Pass(10);
        Assert.Empty(cluster.Index.Trash);
        Assert.Equal((0, 0), cluster.StateOf(body));
    }

    // A recovery can take the cluster's map back to a time before the volume had its id.
    [Fact]
    public void Trash_of_an_unknown_volume_stays_only_until_a_current_map_can_be_read()
    {
        using var cluster = new UpkeepCluster();
        StoredBody body = cluster.Put(null);
        cluster.Commit("key", body with { Chunks = [body.Chunks[0] with { Volume = cluster.Node.Keyspaces.Next }] });
        cluster.Index.Delete("key");
        cluster.Index.Pass(IndexHarness.Grace);
        cluster.HasLedgerState = false; // No shard but the index can be read.
        cluster.Pass(10);
        Assert.Equal([body.Id], cluster.Index.Trash);
        cluster.HasLedgerState = true;
        cluster.Pass(10);
        Assert.Empty(cluster.Index.Trash);
    }

    [Theory]
    [InlineData(true, false, 0)]
    [InlineData(false, true, 0)]
    [InlineData(false, false, 3)]
    public void A_lack_of_space_ends_the_grace_period_but_no_hold(bool isFull, bool isOverQuota, int left)
    {
        using var cluster = new UpkeepCluster();
        (StoredBody free, StoredBody held) = (cluster.Put("free"), cluster.Put("held"));
        cluster.Index.Ok(new HoldContent(cluster.Index.Find("held")!.Content, IndexHarness.Grace));
        cluster.Index.Delete("free");
        cluster.Index.Delete("held");
        (cluster[0].IsDiskFull, cluster[0].HasReachedQuota) = (isFull, isOverQuota);
        cluster.Pass(3);
        Assert.Equal(((left, left), (3, 3)), (cluster.StateOf(free), cluster.StateOf(held)));
    }

    [Fact]
    public void Check_names_the_affected_objects_and_give_up_frees_only_the_dead_holder()
    {
        using var cluster = new UpkeepCluster();
        for (int i = 0; i < IndexLimits.Batch; i++) { cluster.Index.Put($"inline{i}"); }
        cluster.Index.Ok(new CreateBucket("a"));
        (StoredBody safe, StoredBody stuck) = (cluster.Put("safe"), cluster.Put("stuck"));
        cluster.Index.Upload(
            new(cluster.Index.Ref, "part", default, default, false, "ann"),
            new NewBody(default, cluster.Put(null), new('0', 32)));
        Assert.Equal("1003", Administer(cluster, StorageAdmin.Check));
        cluster[2].IsDown = true;
        Delete(cluster, stuck, 0, 1);
        cluster.Pass(3);
        Assert.Equal("safe:degraded stuck:unavailable part:degraded 1003", Administer(cluster, StorageAdmin.Check));
        Assert.False(CanSpare());

        Assert.Equal("1", Administer(cluster, StorageAdmin.GiveUp));
        Assert.Equal("safe:degraded stuck:lost part:degraded 1003", Administer(cluster, StorageAdmin.Check));
        Assert.Equal((3, 3), cluster.StateOf(safe));
        Assert.True(CanSpare());

        cluster[2].IsDown = false;
        cluster.Pass(10);
        Assert.Equal((3, 3), cluster.StateOf(stuck));

        bool CanSpare() =>
            cluster.Ledger.Machine.CanRemoveReplica(new(3), LedgerHarness.Replicas("12"), static _ => true);
    }

    [Fact]
    public void A_full_repair_queue_keeps_the_most_urgent_chunks_and_asks_for_the_rest_later()
    {
        var queue = new RepairQueue(capacity: 2);
        foreach (int spare in new[] { 1, 2, 0 }) { queue.Add(new(default, (uint)spare), spare, default); }
        Assert.Equal([0, 1], queue.Due(default).Select(static one => one.Spare));
        Assert.False(queue.NeedsRefill);
        queue.Remove(default);
        Assert.True(queue.NeedsRefill);
    }

    [Fact]
    public void Damaged_questions_from_other_members_are_declined()
    {
        using var cluster = new UpkeepCluster();
        StoredBody body = cluster.Put("key");
        ReadOnlyMemory<byte> question = new FindRowsQuery(isFresh: false, [UpkeepCluster.IdOf(body)]).Encode();
        Assert.False(IsAnswered(ChunkCluster.Index, question.Length));
        Assert.Equal(
            [question.Length],
            Enumerable.Range(0, question.Length + 1).Where(length => IsAnswered(body.Chunks[0].Volume, length)));

        bool IsAnswered(ShardId shard, int length) => !cluster.Chunks.Run(
            cluster.Upkeeps[0].AnswerAsync(shard, question[..length], default)).Reply.IsEmpty;
    }

    private static void Delete(UpkeepCluster cluster, StoredBody body, params int[] members) =>
        Array.ForEach(members, member => cluster[member].Disk.Delete(ChunkMember.PathOf(body)));

    private static ChunkStatus Inspect(UpkeepCluster cluster, ChunkMember member, StoredBody body) =>
        cluster.Chunks.Run(member.Service.Files.InspectAsync(
            body.Chunks[0].Volume, UpkeepCluster.IdOf(body), ChunkCheck.Content)).Status;

    private static void RaiseEpochs(UpkeepCluster cluster)
    {
        for (int i = 0; i < 2; i++)
        {
            cluster.Ledger.RaiseEpoch();
            cluster.Index.Ok(new RaiseEpoch(TimeSpan.Zero));
        }
    }

    // Returns the objects of all pages, and the sum of their counts.
    private static string Administer(UpkeepCluster cluster, string name)
    {
        KindCommand command = StorageAdmin.CommandsOf(() => cluster.Upkeeps[0]).Single(one => one.Name == name);
        (string objects, long count) = ("", 0);
        for (string? next = ""; next is not null;)
        {
            var request = new KindRequest(
                cluster.Node, cluster.Chunks.Keyspace, cluster.ViewOfIndex(), Convert.FromBase64String(next), default);
            JsonNode page = JsonNode.Parse(cluster.Chunks.Run(command.Serve(request)).Span)!;
            objects += string.Concat(page["items"]!.AsArray().Select(static one => $"{one!["key"]}:{one["state"]} "));
            (count, next) = (count + (long)page["count"]!, (string?)page["next"]);
        }

        return $"{objects}{count}";
    }
}
