using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ChunkWriteTests
{
    private static readonly byte[] Small = ChunkCluster.Bytes(200_000);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(65_536, 1)]
    [InlineData((4 << 20) + 65_537, 2)]
    public void An_acknowledged_body_survives_a_power_cut_on_every_replica(int length, int chunks)
    {
        using var cluster = new ChunkCluster(3);
        byte[] bytes = ChunkCluster.Bytes(length);
        StoredBody body = cluster.Put(bytes);
        Assert.Equal(chunks, body.Chunks.Length);
        Assert.Equal(Crc32C.Compute(bytes.AsSpan(0, body.Chunks[0].Length)), body.Chunks[0].Crc);
        Assert.All(cluster.Rows.Values.First().Receipts, static one => Assert.Equal(ChunkCluster.Epoch, one.Epoch));
        foreach (ChunkMember member in cluster.Members)
        {
            member.Disk.Crash();
            member.IsDown = true;
        }

        for (int member = 0; member < 3; member++) { cluster.AssertReads(bytes, body, member); }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    [InlineData(250_000)]
    public void A_body_of_unknown_length_ends_with_its_source(int length)
    {
        using var cluster = new ChunkCluster(1, limits: new() { ChunkBytes = 100_000 });
        byte[] bytes = ChunkCluster.Bytes(length);
        StoredBody body = cluster.Run(
            cluster[0].Bodies.WriteAsync(cluster.NewId(), null, ChunkCluster.SourceOf(bytes), default));
        Assert.Equal(length, body.Length);
        cluster.AssertReads(bytes, body);
    }

    [Fact]
    public void An_upload_that_spans_a_recovery_fails()
    {
        using var cluster = new ChunkCluster(3, limits: new() { ChunkBytes = 50_000 });
        BodySource source = ChunkCluster.SourceOf(Small);
        BodyStoreException failure = Assert.Throws<BodyStoreException>(
            () => cluster.Run(cluster[0].Bodies.WriteAsync(cluster.NewId(), Small.Length, ReadAsync, default)));
        Assert.Contains("recovered during the upload", failure.Message, StringComparison.Ordinal);
        cluster.AssertReads(Small, cluster.Put(Small));

        ValueTask<int> ReadAsync(Memory<byte> buffer)
        {
            if (cluster.Rows.Count > 0) { cluster[0].LostMembers = [cluster[2].Node]; }
            return source(buffer);
        }
    }

    [Theory]
    [InlineData(SimIoKind.Create, DiskFault.Full)]
    [InlineData(SimIoKind.Write, DiskFault.Full)]
    [InlineData(SimIoKind.Sync, DiskFault.Failed)]
    [InlineData(SimIoKind.SyncDirectory, DiskFault.Failed)]
    public void A_disk_error_gives_no_receipt(SimIoKind step, DiskFault fault) =>
        AssertNoReceipt(member => member.Disk.Fault = io => io.Kind == step ? fault : null);

    [Fact]
    public void Damage_in_transit_gives_no_receipt() => AssertNoReceipt(static member => member.HasBadNetwork = true);

    [Fact]
    public void A_replica_that_is_replaced_during_the_write_gives_no_receipt() =>
        AssertNoReceipt(static member => member.Disk.Fault = io =>
        {
            if (io.Kind == SimIoKind.SyncDirectory) { member.Replica = new(99); }
            return null;
        });

    [Fact]
    public void A_dead_or_slow_member_does_not_delay_the_write()
    {
        AssertNoReceipt(static member => member.IsDown = true);
        AssertNoReceipt(static member => member.DiskDelay = TimeSpan.FromSeconds(30));
    }

    [Fact]
    public void Concurrent_writes_share_directory_syncs()
    {
        using var cluster = new ChunkCluster(3);
        int syncs = 0;
        cluster[1].Disk.Fault = io =>
        {
            if (io.Kind == SimIoKind.SyncDirectory) { syncs++; }
            return null;
        };
        cluster.Run(Task.WhenAll(
            Enumerable.Range(0, 100).Select(_ => cluster.PutAsync(1000, ChunkCluster.SourceOf(Small)))));
        cluster[1].Disk.Crash();
        Assert.Equal(100, cluster[1].Disk.Files().Count);
        Assert.InRange(syncs, 1, 10);
    }

    [Theory]
    [InlineData(RequestOutcome.NoLeader)]
    [InlineData(RequestOutcome.Unknown)]
    public void A_write_outlasts_an_election_under_new_numbers(RequestOutcome outcome)
    {
        using var cluster = new ChunkCluster(3, limits: new() { ChunkBytes = 100_000 });
        cluster.AddOutcome = () => cluster.Now < TimeSpan.FromSeconds(3) ? outcome : RequestOutcome.Done;
        StoredBody body = cluster.Put(Small);
        cluster.Pass(1);
        Assert.NotEqual(0u, body.Chunks[0].Number);
        Assert.Equal(
            body.Chunks.Select(static chunk => chunk.Number), cluster.Rows.Keys.Select(static id => id.Number).Order());
        cluster.AssertReads(Small, body);
    }

    [Fact]
    public void A_connection_from_before_a_restart_costs_no_receipt()
    {
        using var cluster = new ChunkCluster(3);
        cluster.Put(Small);
        cluster[1].BreakConnections();
        cluster.Put(Small);
        Assert.All(cluster.Rows.Values, static row => Assert.Equal(3, row.Receipts.Length));
    }

    [Theory]
    [InlineData(RequestOutcome.NoLeader)]
    [InlineData(RequestOutcome.NoSpace)]
    [InlineData(RequestOutcome.OverQuota)]
    public void A_refusal_names_its_reason_and_leaves_no_file(RequestOutcome reason)
    {
        using var cluster = new ChunkCluster(3);
        cluster[1].IsDown = cluster[2].IsDown = reason == RequestOutcome.NoLeader;
        cluster[0].IsDiskFull = cluster[2].IsDiskFull = reason == RequestOutcome.NoSpace;
        cluster[0].HasReachedQuota = reason == RequestOutcome.OverQuota;
        Assert.Equal(reason, Assert.Throws<BodyStoreException>(() => cluster.Put(Small)).Outcome);
        cluster.Pass(1);
        Assert.Empty(cluster.Rows);
        Assert.All(cluster.Members, static member => Assert.Empty(member.Disk.Files()));
    }

    [Fact]
    public void A_failed_or_abandoned_upload_drops_its_chunks()
    {
        using var cluster = new ChunkCluster(3, limits: new() { ChunkBytes = 60_000 });
        Assert.Throws<EndOfStreamException>(() => cluster.Run(cluster.PutAsync(300_000, ChunkCluster.SourceOf(Small))));
        cluster[0].Bodies.Abandon(cluster.Put(Small));
        cluster.Pass(1);
        Assert.Empty(cluster.Rows);
    }

    [Fact]
    public void A_volume_is_added_when_the_others_are_full()
    {
        using var cluster = new ChunkCluster(3, limits: new() { ChunkBytes = 20_000, VolumeChunks = 4 });
        StoredBody body = cluster.Put(Small);
        Assert.Equal([4, 4, 2], body.Chunks.CountBy(static chunk => chunk.Volume).Select(static pair => pair.Value));
        cluster.AssertReads(Small, body);
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(4, 3)]
    [InlineData(9, 6)]
    public void The_number_of_open_volumes_follows_the_number_of_members(int members, int volumes)
    {
        using var cluster = new ChunkCluster(members);
        for (int i = 0; i < 20; i++)
        {
            cluster.Put([1]);
            cluster.Pass(2);
        }

        Assert.Equal(volumes, cluster.Keyspace.Volumes.Length);
    }

    private static void AssertNoReceipt(Action<ChunkMember> harm)
    {
        using var cluster = new ChunkCluster(3);
        harm(cluster[2]);
        cluster.Put(Small);
        Assert.Equal([1UL, 2UL], Assert.Single(cluster.Rows).Value.Receipts.Select(static one => one.Replica.Value));
        Assert.InRange(cluster.Now.TotalMilliseconds, 0, 60);
    }
}
