using Quorate.Checking.Disk;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Clusters on disks that follow the file rules of Windows.</summary>
public sealed class WindowsFilesTests
{
    private const string FirstGeneration = "shards/1/gen-000001/";

    private static readonly ShardId Shard = new(1);

    private static readonly SimOptions Options =
        new() { WindowsFiles = true, FlushEntries = 50, LogRetainBytes = 1024, ScrubBytesPerSecond = 1_000_000 };

    [Fact]
    public void A_directory_keeps_its_name_while_a_file_below_it_is_open()
    {
        var disk = new SimDisk { HasWindowsRules = true };
        disk.Put("a/b/kept", "x"u8);
        disk.Put("a/deleted", "x"u8);
        using IFile deleted = disk.Open("a/deleted", OpenMode.Read);
        disk.Delete("a/deleted");
        using (disk.Open("a/b/kept", OpenMode.Read))
        {
            Assert.Equal(DiskFault.InUse, Assert.Throws<DiskException>(() => disk.Rename("a", "c")).Fault);
        }

        disk.Rename("a", "c");
        Assert.Equal(["c/b/kept"], disk.Files());
    }

    // Goal: an open file neither stops the member nor lets its damaged files come back into use.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void Damaged_files_are_set_aside_once_they_are_closed(bool restarts)
    {
        using var cluster = SimCluster.Start(1, Options);
        var workload = new RegisterWorkload { ThinkMillis = 20 };
        cluster.Run(TimeSpan.FromSeconds(3), workload);
        SimNode node = cluster.Nodes.First(one => one != cluster.LeaderOf(Shard));
        IFile held = node.Disk.Open(Manifest(node), OpenMode.Read);
        node.MarkDamaged(isInLog: false);
        foreach (string table in node.Disk.Files().Where(IsTable)) { node.Disk.FlipBit(table, 40); }
        cluster.Run(TimeSpan.FromSeconds(6), workload);
        Assert.Equal(1, cluster.Reported.GetValueOrDefault("replica-set-aside"));
        Assert.Contains("shards/1/damaged", node.Disk.Files());
        Assert.True(HasFirstGeneration(node));

        if (restarts)
        {
            node.Kill();
            node.Start();
        }
        else
        {
            held.Dispose();
        }

        cluster.RunUntil(static c => c.Reported.ContainsKey("replica-healed"), within: TimeSpan.FromSeconds(60));
        cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(60));
        Assert.False(HasFirstGeneration(node));
        Assert.Equal(1, cluster.Reported["replica-damaged"]);
        Assert.DoesNotContain("fatal", cluster.Reported.Keys);
        workload.Check();
    }

    [Fact]
    public void Files_that_a_snapshot_replaced_are_deleted_once_they_are_closed()
    {
        using var cluster = SimCluster.Start(1, Options);
        var workload = new RegisterWorkload { ThinkMillis = 20 };
        cluster.Run(TimeSpan.FromSeconds(3), workload);
        SimNode node = cluster.Nodes.First(one => one != cluster.LeaderOf(Shard));
        cluster.Network.Partition(new SortedSet<int> { node.Index });
        cluster.Run(TimeSpan.FromSeconds(8), workload);
        using (node.Disk.Open(Manifest(node), OpenMode.Read))
        {
            cluster.Heal();
            cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(60));
            cluster.Run(TimeSpan.FromSeconds(2), workload);
            Assert.Contains(node.Disk.Files(), static name => name.Contains("/gen-000002/", StringComparison.Ordinal));
            Assert.True(HasFirstGeneration(node));
        }

        cluster.RunUntil(_ => !HasFirstGeneration(node), within: TimeSpan.FromSeconds(70));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("damage")]
    [InlineData("snapshots")]
    [InlineData("keyspaces")]
    public void The_scenarios_that_rename_directories_hold(string scenario)
    {
        SimPlan plan = Scenarios.All.Single(one => one.Name == scenario).Plan(1);
        Assert.Null(SimRun.Execute(plan with { Options = plan.Options with { WindowsFiles = true } }).Failure);
    }

    private static bool IsTable(string name) => name.EndsWith(".sst", StringComparison.Ordinal);

    // No compaction deletes it.
    private static string Manifest(SimNode node) => node.Disk.Files()
        .Last(static name => name.StartsWith(FirstGeneration, StringComparison.Ordinal) && !IsTable(name));

    private static bool HasFirstGeneration(SimNode node) =>
        node.Disk.Files().Any(static name => name.StartsWith(FirstGeneration, StringComparison.Ordinal));
}
