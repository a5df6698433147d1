using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Tables that nobody reads are read in the background.</summary>
public sealed class ScrubTests
{
    // Goal: rot in a table that nobody reads is found, told and mended by the other members; and it is the background reading that finds it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Rot_in_a_cold_file_is_found_without_a_read(bool scrubs)
    {
        ShardId shard = new(1);
        var options = new SimOptions
        {
            FlushEntries = 100,
            FlushAsleepTicks = long.MaxValue, // A flush leads to merges, which read.
            ScrubBytesPerSecond = scrubs ? 100_000 : 0,
        };
        using var cluster = SimCluster.Start(5, options);
        cluster.Run(TimeSpan.FromSeconds(10), new RegisterWorkload());
        cluster.RunUntil(c => c.ReplicasAgree(), TimeSpan.FromSeconds(5));
        cluster.RunTo(cluster.Now + 40_000_000); // The last search for overwritten rows reads tables too.
        SimNode node = cluster.Nodes.First(candidate => candidate != cluster.LeaderOf(shard));
        string file = node.Disk.Files().First(name => name.EndsWith(".sst", StringComparison.Ordinal));
        node.MarkDamaged(isInLog: false);
        node.Disk.FlipBit(file, 40);
        long until = cluster.Now + 20_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(21));

        Assert.Equal(scrubs, cluster.Reported.ContainsKey("scrub-found"));
        Assert.Equal(scrubs, cluster.Reported.ContainsKey("replica-damaged"));
        Assert.Equal(scrubs, cluster.Reported.ContainsKey("replica-healed"));
        Assert.Equal(scrubs ? 1 : 0, node.Core!.StatusOf(shard)!.ScrubDamage);
        Assert.Equal(scrubs, cluster.Nodes.All(each => each.Core!.StatusOf(shard)!.ScrubbedBytes > 0));
        if (scrubs) { cluster.RunUntil(c => c.ReplicasAgree(), TimeSpan.FromSeconds(5)); }
    }

    [Fact]
    public void A_single_member_reports_corruption_from_its_start_until_a_scrub_finds_none()
    {
        var options = new SimOptions
        {
            Nodes = 1,
            FlushEntries = 100,
            FlushAsleepTicks = long.MaxValue,
            ScrubBytesPerSecond = 100_000,
        };
        using var cluster = SimCluster.Start(5, options);
        cluster.Run(TimeSpan.FromSeconds(10), new RegisterWorkload());
        cluster.RunTo(cluster.Now + 40_000_000);
        SimNode node = cluster.Nodes[0];
        string file = node.Disk.Files().Where(static name => name.EndsWith(".sst", StringComparison.Ordinal))
            .MaxBy(LengthOf)!;
        long bit = 8 * (LengthOf(file) / 2); // A start reads the first block and the last.
        node.MarkDamaged(isInLog: false);
        node.Disk.FlipBit(file, bit);
        cluster.RunUntil(_ => IsDamaged(), TimeSpan.FromSeconds(20));

        Restart();
        Assert.True(IsDamaged());
        cluster.RunUntil(_ => node.Core!.StatusOf(ShardId.First)!.ScrubDamage > 0, TimeSpan.FromSeconds(20));
        Assert.True(IsDamaged());

        node.Disk.FlipBit(file, bit);
        Restart();
        Assert.True(IsDamaged());
        cluster.RunUntil(_ => !IsDamaged(), TimeSpan.FromSeconds(20));
        Restart();
        Assert.False(IsDamaged());

        bool IsDamaged() => node.Core!.StatusOf(ShardId.First)!.IsDamaged;

        long LengthOf(string path)
        {
            using IFile open = node.Disk.Open(path, OpenMode.Read);
            return open.Length;
        }

        void Restart()
        {
            node.Kill();
            node.Start();
        }
    }
}
