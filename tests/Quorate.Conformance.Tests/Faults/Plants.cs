namespace Quorate.Conformance.Tests.Faults;

/// <summary>A bug that a test plants, to see whether the suite finds it.</summary>
/// <remarks>
/// It acts on one last probe of each protocol, with new keys. Nothing writes after that, so the final reads must show
/// it, however slow the machine is.
/// </remarks>
/// <param name="Name">What it is.</param>
/// <param name="RunAsync">Runs the probe with the bug.</param>
/// <param name="Histories">The histories whose models must find it, or none if all must.</param>
internal sealed record Plant(string Name, Func<RoundClients, Task> RunAsync, params string[] Histories)
{
    public static readonly Plant[] All =
    [
        new("a write is acknowledged and not done", static clients => ProbeAsync(clients, PlantedBug.Misdirects)),
        new(
            "a write is applied twice", static clients => ProbeAsync(clients, PlantedBug.Repeats),
            "etcd", "redis-lists", "redis-queues", "kafka-log", "dynamodb", "amqp-work", "amqp-archive", "sqs", "sns",
            "transactions"),
        new(
            "a read is answered with what was true before",
            static clients => ProbeAsync(clients, PlantedBug.ReadsStale), "etcd", "register"),
        new("all disks go back to what they held a while ago", OldDisksAsync),
    ];

    private static async Task ProbeAsync(RoundClients clients, PlantedBug bug)
    {
        clients.Scene.UseNewKeys();
        clients.Scene.Bug = bug;
        await clients.ProbeAsync(0);
        clients.Scene.Bug = PlantedBug.None;
    }

    // This is what a power failure would leave of a cluster that acknowledges writes before it flushes them.
    private static async Task OldDisksAsync(RoundClients clients)
    {
        await WhileDownAsync(clients.Scene, "copy-disks", DirectoryImage.Copy);
        await ProbeAsync(clients, PlantedBug.None);
        await WhileDownAsync(clients.Scene, "old-disks", static (directory, old) =>
        {
            Directory.Delete(directory, recursive: true);
            Directory.Move(old, directory);
        });
    }

    private static async Task WhileDownAsync(LoadScene scene, string name, Action<string, string> work)
    {
        scene.Journal.Fault(name, "all");
        IDisposable[] down = [.. scene.Members.Select(scene.Cluster.KeepDown)];
        foreach (int node in scene.Members)
        {
            scene.Cluster.Kill(node);
            string directory = scene.Cluster.DataDirectoryOf(node);
            work(directory, directory + ".old");
        }

        foreach (IDisposable held in down) { held.Dispose(); }
        await Liveness.DemandReadinessAsync(scene.Cluster);
    }
}
