using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ChunkReadTests
{
    private static readonly byte[] Bytes = ChunkCluster.Bytes(1_100_003);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 2)]
    public void Any_member_reads_any_range_with_two_members_down(int data, int parity)
    {
        using var cluster = new ChunkCluster(6, new(data, parity), new() { ChunkBytes = 550_001, MinCodedBytes = 1 });
        StoredBody body = cluster.Put(Bytes);
        var random = new Prng(1);
        for (int i = 0; i < 100; i++)
        {
            cluster[0].IsDown = cluster[1].IsDown = i >= 50;
            int from = random.Below(Bytes.Length);
            int to = Math.Min(Bytes.Length, from + random.Below(1 << random.Below(22)));
            cluster.AssertReads(Bytes, body, 2 + random.Below(4), from..to);
        }
    }

    [Fact]
    public void A_member_with_a_good_copy_asks_no_other()
    {
        using var cluster = new ChunkCluster(3);
        StoredBody body = cluster.Put(Bytes);
        long events = cluster[0].Disk.Events + cluster[2].Disk.Events;
        cluster.AssertReads(Bytes, body, 1);
        Assert.Equal(events, cluster[0].Disk.Events + cluster[2].Disk.Events);
    }

    [Fact]
    public void Copies_with_different_bad_blocks_add_up_and_the_damage_is_reported()
    {
        using var cluster = new ChunkCluster(3);
        StoredBody body = cluster.Put(Bytes);
        HashSet<NodeId> reported = [];
        foreach (ChunkMember one in cluster.Members) { one.Service.Files.Damaged = (_, _) => reported.Add(one.Node); }
        cluster[0].Damage(body, block: 3);
        cluster[1].Damage(body, block: 10);
        cluster[2].Disk.Delete(ChunkMember.PathOf(body));
        cluster.AssertReads(Bytes, body);
        Assert.Equal(3, reported.Count);

        cluster[0].Damage(body, block: 10);
        Assert.Equal(
            RequestOutcome.NoLeader, Assert.Throws<BodyStoreException>(() => cluster.AssertReads(Bytes, body)).Outcome);
    }

    [Fact]
    public void Wrong_bytes_are_never_served()
    {
        using var cluster = new ChunkCluster(4);
        StoredBody body = cluster.Put(Bytes);
        StoredBody other = body with { Chunks = [body.Chunks[0] with { Crc = 1 }] };
        Assert.Throws<BodyStoreException>(() => cluster.AssertReads(Bytes, other));
        cluster[3].HasBadNetwork = true;
        Assert.Throws<BodyStoreException>(() => cluster.AssertReads(Bytes, body, 3));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    public void A_silent_member_delays_a_download_once_but_is_awaited_if_it_is_needed(int data, int parity)
    {
        using var cluster = new ChunkCluster(3, new(data, parity), new() { ChunkBytes = 200_000, MinCodedBytes = 1 });
        StoredBody body = cluster.Put(Bytes);
        cluster[0].DiskDelay = TimeSpan.FromSeconds(5);
        cluster.AssertReads(Bytes, body);
        Assert.InRange(cluster.Now.TotalMilliseconds, 200, 300);

        cluster[1].Disk.Erase();
        cluster[2].IsDown = data == 0;
        cluster.AssertReads(Bytes, body);
    }

    [Fact]
    public void A_learner_serves_a_chunk_that_no_voter_has()
    {
        using var cluster = new ChunkCluster(4);
        StoredBody body = cluster.Put(Bytes);
        cluster.Placements[body.Chunks[0].Volume] =
            [new(new(2), new(2), ReplicaRole.Learner), new(new(4), new(4), ReplicaRole.Voter)];
        cluster.AssertReads(Bytes, body, 3);
    }

    [Fact]
    public void A_coded_chunk_takes_half_as_much_again_and_survives_any_two_losses()
    {
        using var cluster = new ChunkCluster(7, new(4, 2));
        StoredBody body = cluster.Put(Bytes);
        Assert.Equal(Crc32C.Compute(Bytes), body.Chunks[0].Crc);
        Assert.InRange(cluster.Members.Sum(static one => one.Disk.UsedBytes()) / (double)Bytes.Length, 1.5, 1.501);
        for (int lost = 0; lost < 64; lost++)
        {
            for (int i = 0; i < 6; i++) { cluster[i].IsDown = ((lost >> i) & 1) == 1; }
            if (int.PopCount(lost) <= 2) { cluster.AssertReads(Bytes, body, 6); }
            else { Assert.Throws<BodyStoreException>(() => cluster.AssertReads(Bytes, body, 6)); }
        }
    }

    [Fact]
    public void Fragments_are_found_on_unexpected_members_and_a_duplicate_counts_once()
    {
        using var cluster = new ChunkCluster(6, new(4, 2));
        StoredBody body = cluster.Put(Bytes);
        string path = ChunkMember.PathOf(body);
        byte[][] files = [.. cluster.Members.Select(member => member.Disk.ReadAll(path))];
        int[] shuffled = [3, 3, 4, 0, 0, 2];
        for (int i = 0; i < 6; i++) { cluster[i].Disk.Put(path, files[shuffled[i]]); }
        cluster.AssertReads(Bytes, body);
    }

    [Theory]
    [InlineData(1_000_000, false, false)]
    [InlineData(1_100_000, true, false)]
    [InlineData(1_100_000, false, true)]
    public void A_chunk_is_replicated_if_it_is_small_or_a_fragment_has_no_place(int length, bool isDown, bool isFull)
    {
        using var cluster = new ChunkCluster(6, new(4, 2));
        (cluster[5].IsDown, cluster[5].IsDiskFull) = (isDown, isFull);
        cluster.AssertReads(Bytes[..length], cluster.Put(Bytes[..length]));
        cluster.Pass(1);
        Assert.True(Assert.Single(cluster.Rows).Value.Shape.Erasure.IsNone);
        Assert.Equal(3, cluster.Members.Sum(static member => member.Disk.Files().Count));
    }
}
