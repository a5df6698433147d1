using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;
using Xunit;

namespace Quorate.S3.Tests.Chunks;

public sealed class ChunkRepairTests
{
    private static readonly byte[] Bytes = ChunkCluster.Bytes(300_001);

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(4, 2, false)]
    [InlineData(4, 2, true)]
    public void A_repair_restores_the_same_file_durably(int data, int parity, bool isAdopted)
    {
        using var cluster = new ChunkCluster(6, new(data, parity), new() { MinCodedBytes = 1 });
        StoredBody body = cluster.Put(Bytes);
        (ChunkId id, (ShardId volume, ChunkShape shape, Receipt[] receipts)) = cluster.Rows.Single();
        if (isAdopted) { shape = shape with { FragmentCrcs = [] }; }
        foreach (Receipt receipt in receipts)
        {
            ChunkMember member = cluster[(int)receipt.Replica.Value - 1];
            byte[] file = member.Disk.ReadAll(ChunkMember.PathOf(body));
            member.Damage(body, block: 1);
            Assert.Equal(ChunkStatus.Damaged, Inspect());
            ChunkShape wrong = shape with { Crc = 1, FragmentCrcs = [.. shape.FragmentCrcs.Select(static _ => 1u)] };
            Assert.NotEqual(ChunkStatus.Ok, Repair(wrong));
            member.Disk.Fault = static io => io.Kind == SimIoKind.Sync ? DiskFault.Failed : null;
            Assert.Equal(ChunkStatus.Failed, Repair(shape));
            Assert.Equal(ChunkStatus.Damaged, Inspect()); // The suspect copy stays until a good one is synced.

            member.Disk.ClearFaults();
            Assert.Equal(ChunkStatus.Ok, Repair(shape));
            member.Disk.Crash();
            Assert.Equal(ChunkStatus.Ok, Inspect());
            Assert.Equal(file, member.Disk.ReadAll(Assert.Single(member.Disk.Files())));

            ChunkStatus Repair(ChunkShape expected) =>
                cluster.Run(member.Service.RepairAsync(volume, id, expected, receipt.Fragment, default)).Status;

            ChunkStatus Inspect() =>
                cluster.Run(member.Service.Files.InspectAsync(volume, id, ChunkCheck.Content)).Status;
        }
    }

    [Fact]
    public void A_file_that_is_being_written_is_busy()
    {
        using var cluster = new ChunkCluster(3);
        cluster[2].DiskDelay = TimeSpan.FromSeconds(5);
        cluster.Put(Bytes);
        (ChunkId id, (ShardId volume, _, _)) = cluster.Rows.Single();
        ChunkFiles files = cluster[2].Service.Files;
        Assert.Equal(ChunkStatus.Busy, cluster.Run(files.InspectAsync(volume, id, ChunkCheck.Header)).Status);
        Assert.Equal(ChunkStatus.Busy, cluster.Run(files.UnlinkAsync(volume, id)));
        cluster.Pass(20);
        Assert.Equal(ChunkStatus.Ok, cluster.Run(files.InspectAsync(volume, id, ChunkCheck.Content)).Status);
    }

    [Fact]
    public void After_a_kill_unsynced_files_are_made_durable_and_leftovers_are_deleted()
    {
        using var cluster = new ChunkCluster(1);
        SimDisk disk = cluster[0].Disk;
        disk.IgnoresSyncs = true;
        StoredBody body = cluster.Put(Bytes);
        disk.IgnoresSyncs = false;
        disk.Open(ChunkMember.PathOf(body) + ChunkFile.TemporarySuffix, OpenMode.Create).Dispose();
        (ChunkId id, (ShardId volume, _, _)) = cluster.Rows.Single();
        Assert.Equal([id], cluster.Run(cluster[0].Service.Files.ListAsync(volume)));
        cluster.Run(cluster[0].Service.Files.InspectAsync(volume, id, ChunkCheck.Durable));
        disk.Crash();
        Assert.Single(disk.Files());
        cluster.AssertReads(Bytes, body);
    }
}
