using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.S3.Machine;
using Quorate.Simulation.Tests.Sweeps;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Clusters that encrypt their disks, and the repair of files that cannot be read.</summary>
public sealed class EncryptionTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold() => Sweep.First("encryption", seeds: 7);

    // Both plans damage chunk files.
    [Theory]
    [Trait("Category", "Long")]
    [InlineData("volumes")]
    [InlineData("erasure")]
    public void Encrypted_chunks_are_repaired(string scenario)
    {
        SimPlan plan = Enumerable.Range(1, 50).Select(seed => Sweep.Plan(scenario, (ulong)seed))
            .First(static plan => plan.Faults.Any(static fault => fault is S3.Simulation.ChunkRot));
        SimResult result = SimRun.Execute(plan with { Options = plan.Options with { EncryptsAtRest = true } });
        Assert.Null(result.Failure);
        Assert.True(result.Struck.ContainsKey("D9") || result.Struck.ContainsKey("D12"));
    }

    // The runs without encryption show that the marks can be found.
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Category", "Slow")]
    public void The_marks_of_keys_reach_only_a_disk_without_encryption(bool isS3, bool encrypts)
    {
        var options = new SimOptions { FlushEntries = 10, EncryptsAtRest = encrypts };
        using var cluster = SimCluster.Start(
            1, isS3 ? options with { Keyspaces = 1, KeyspaceKind = S3Kind.Machine, ClusterGroup = true } : options);
        bool isFound = false;
        cluster.Nodes[0].Disk.Writing += (_, _, bytes) =>
            isFound |= bytes.IndexOf(isS3 ? CiphertextInvariant.StoredMark : CiphertextInvariant.Mark) >= 0;
        cluster.RunUntil(static c => c.Shards.All(shard => c.LeaderOf(shard) is not null), TimeSpan.FromSeconds(60));
        if (isS3) { cluster.CreateKeyspaces(TimeSpan.FromSeconds(60)); }
        SimWorkload workload = isS3
            ? new S3.Simulation.S3RegisterWorkload { Mark = Encoding.ASCII.GetString(CiphertextInvariant.Mark) }
            : new RegisterWorkload { Store = new EtcdRegisters { Mark = CiphertextInvariant.Mark.ToArray() } };
        cluster.Run(TimeSpan.FromSeconds(4), workload);
        Assert.True(workload.Acknowledged > 0);
        Assert.Equal(!encrypts, isFound);
    }

    [Theory]
    [InlineData(".sst", false)]
    [InlineData(".sst", true)]
    [InlineData("MANIFEST", false)]
    [InlineData("MANIFEST", true)]
    public void A_file_that_cannot_be_read_at_the_start_is_healed(string suffix, bool encrypts) =>
        DemandHealing(encrypts, disk => disk.Fault = io =>
            io.Kind == SimIoKind.Read && IsOfFirstGeneration(io.Path, suffix) ? DiskFault.Failed : null);

    [Theory]
    [InlineData(".sst", 20)]
    [InlineData(".sst", 4096 + 30)]
    [InlineData("MANIFEST", 4096 + 75)]
    public void Damaged_ciphertext_is_healed(string suffix, int offset) => DemandHealing(encrypts: true, disk =>
    {
        foreach (string path in disk.Files().Where(path => IsOfFirstGeneration(path, suffix)))
        {
            disk.FlipBit(path, 8 * offset);
        }
    });

    private static bool IsOfFirstGeneration(string path, string suffix) =>
        path.Contains("/gen-000001/", StringComparison.Ordinal) && path.EndsWith(suffix, StringComparison.Ordinal);

    private static void DemandHealing(bool encrypts, Action<SimDisk> damage)
    {
        using var cluster = SimCluster.Start(1, new SimOptions { FlushEntries = 20, EncryptsAtRest = encrypts });
        var workload = new RegisterWorkload();
        cluster.Run(TimeSpan.FromSeconds(4), workload);
        SimNode node = cluster.Nodes[0];
        node.Kill();
        node.MarkDamaged(isInLog: false);
        damage(node.Disk);
        node.Start();
        cluster.Run(TimeSpan.FromSeconds(2), workload);
        cluster.RunUntil(static c => c.Reported.ContainsKey("replica-healed"), within: TimeSpan.FromSeconds(60));
        cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(60));
        Assert.DoesNotContain("fatal", cluster.Reported.Keys);
        workload.Check();
    }
}
