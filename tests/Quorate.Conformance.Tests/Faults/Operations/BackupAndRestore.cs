using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Backs up the cluster while marks are written, restores the backup twice, and looks for the marks.</summary>
internal static class BackupAndRestore
{
    private const string Copy = "restored";
    private const int MostMarks = 20;

    /// <summary>Restores the whole backup into a new cluster, and one keyspace into the cluster under faults.</summary>
    public static async Task RunAsync(FaultScene scene)
    {
        await scene.HoldAsync(1000, 6000);
        if (scene.Stop.IsCancellationRequested) { return; }
        FaultCluster cluster = scene.Cluster;
        string place = Path.Combine(cluster.Directory, "backups");
        string[] key = cluster.BackupKeyFile is { } file ? ["--backup-key-file", file] : [];
        string[] kind = scene.Random.Next(2) == 0 ? ["--incremental"] : [];

        List<(int Number, bool IsAcknowledged)> marks = [];
        await scene.UntilAsync("a mark", async _ =>
        {
            marks = [await cluster.Marks.WriteAsync(scene.AnyNode())];
            return marks[0].IsAcknowledged;
        });
        long since = scene.Now;
        scene.Note("backup");
        var random = new Random(scene.Random.Next());
        Task backup = scene.RepeatAsync(["backup", "--all", "--to", place, .. kind, .. key]);
        while (!backup.IsCompleted && marks.Count < MostMarks)
        {
            marks.Add(await cluster.Marks.WriteAsync(random.Next(scene.Nodes)));
        }

        await backup;
        double[] shares = await RestoreClusterAsync(cluster, ["restore", place, .. key], marks);

        string source = Marks.KeyValueKeyspaces[scene.Random.Next(Marks.KeyValueKeyspaces.Length)];
        scene.Journal.Fault("restore", source);
        await scene.RepeatAsync(["restore", place, "--keyspace", source, "--as", Copy, .. key]);
        foreach (((int number, _), double expected) in marks.Zip(shares))
        {
            double? share = null;
            await scene.UntilAsync("a read of the restored keyspace", async _ =>
                (share = await cluster.Marks.ReadAsync(scene.AnyNode(), number, source, Copy)) is not null);
            Assert.True(share == expected, $"The restored {source} has {share} of mark {number}, but not {expected}.");
        }

        await scene.UntilAsync("the deletion of the restored keyspace", async stop =>
            await scene.TryAsync(["keyspace", "delete", Copy, "--yes"], stop)
            || await cluster.AskAsync(Rpcs.KeyspaceList, new() { Name = Copy }) is { Keyspaces: [] });
        scene.Strike(since, isSeen: true);
    }

    // Returns 1 for each mark that the backup has, and 0 for each other one.
    private static async Task<double[]> RestoreClusterAsync(
        FaultCluster source, string[] restore, List<(int Number, bool IsAcknowledged)> marks)
    {
        string directory = Directory.CreateDirectory(Path.Combine(source.Directory, Copy)).FullName;
        var shape = new ClusterShape { Members = 1, IsSecure = source.Shape.IsSecure };
        double[] shares;
        using (var lab = new NetworkLab(shape.Members, seed: 1))
        using (var target = new FaultCluster(lab, directory, FaultNeeds.None, [], shape))
        {
            try
            {
                await target.Commands.DemandAsync(
                    [.. restore, "--replicas", "all", "--endpoints", $"{target.Endpoints.Single()}"]);
                target.Login = source.Login;
                shares = await ReadAsync(target.Marks, [.. marks.Select(static mark => mark.Number)]);
                Assert.Empty(target.Complaints);
            }
            finally
            {
                target.SaveLogs(directory);
            }
        }

        // The marks were written one after another, and the first was acknowledged before the backup began.
        int needed = Math.Max(1, Array.LastIndexOf(shares, 1.0));
        foreach (((int number, bool isAcknowledged), double share) in marks.Zip(shares).Take(needed))
        {
            Assert.True(share == 1 || !isAcknowledged, $"The backup lacks mark {number}: {string.Join(' ', shares)}");
        }

        Directory.Delete(directory, recursive: true);
        return shares;
    }

    private static async Task<double[]> ReadAsync(Marks restored, int[] numbers)
    {
        Func<int, double> topic = await restored.ReadTopicAsync(), queue = await restored.ReadQueueAsync();
        await restored.DemandObjectAsync(numbers[0]);
        List<double> shares = [];
        foreach (int number in numbers)
        {
            List<double?> parts = [topic(number), queue(number)];
            foreach (string keyspace in Marks.KeyValueKeyspaces)
            {
                double? share = null;
                await Eventually.TrueAsync(
                    async () => (share = await restored.ReadAsync(0, number, keyspace, keyspace)) is not null,
                    detail: () => restored.LastFailure);
                parts.Add(share);
            }

            Assert.True(
                parts.Distinct().ToArray() is [0.0 or 1.0],
                $"The backup has only a part of the transaction of mark {number}: {string.Join(' ', parts)}");
            shares.Add(parts[0]!.Value);
        }

        return [.. shares];
    }
}
