namespace Quorate.Conformance.Tests.Faults;

/// <summary>A disk that puts one write at the wrong offset of a file, and reports success.</summary>
internal static class MisdirectedWrites
{
    /// <summary>
    /// Misdirects a write to the log or a table, and restarts the member, which then reads all its files. The clients'
    /// histories show whether wrong data was served.
    /// </summary>
    public static async Task RunAsync(FaultScene scene)
    {
        await scene.HoldAsync(1000, 4000);
        FaultCluster cluster = scene.Cluster;
        using IDisposable? repair = scene.Stop.IsCancellationRequested ? null : cluster.TryBeginRepair();
        if (repair is null) { return; }
        int node = await scene.LeaderOftenAsync();
        Shim shim = cluster.ShimOf(node);
        bool isTable = scene.Random.Next(3) > 0;

        // A log that has lost its end is like an old disk, which a member can repair only while all others answer.
        using IDisposable? calm = isTable ? null : await scene.TryStandStillAsync(keepsSteadyFaults: false);
        if (!isTable && calm is null) { return; }
        (int said, long before) = (cluster.Servers[node].Log.Length, shim.Misdirections);
        long since = scene.Now;
        using (cluster.ExpectEnds(node))
        {
            shim.Misdirect(isTable ? MisdirectedFile.Table : MisdirectedFile.Log);
            await scene.WaitForAsync(() => shim.Misdirections > before, seconds: 15);
            shim.Misdirect(null);
            if (shim.Misdirections == before) { return; }

            string file = shim.MisdirectedPath;
            scene.Journal.Fault("misdirect-write", file);
            await scene.HoldAsync(100, isTable ? 3000 : 500);
            cluster.Kill(node);

            // A log file that the member no longer needs, or that looks torn, is no reason to report anything.
            await scene.UntilAsync($"n{node} to find the damage in {file}", _ =>
                Task.FromResult(IsDetected() || (cluster.IsServing(node) && !(isTable && File.Exists(file)))));
            bool isDetected = IsDetected();
            calm?.Dispose();
            if (!isTable) { await MemberOperations.ReplaceAsync(scene, node); }
            else { await scene.UntilAsync($"the repair of {file}", _ => Task.FromResult(!File.Exists(file))); }
            await scene.UntilSafeAsync();
            scene.Strike(since, isDetected);
        }

        bool IsDetected() => cluster.HasSaid(node, said, "replica-damaged", "scrub-found", " is damaged");
    }
}
