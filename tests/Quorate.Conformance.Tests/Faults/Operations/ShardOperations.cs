using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Operations that change the shards of a keyspace.</summary>
internal static class ShardOperations
{
    private const int MostShards = 6;

    /// <summary>The operator converts a keyspace to shards, or adds shards to one.</summary>
    public static async Task AddShardsAsync(FaultScene scene)
    {
        await scene.HoldAsync(1000, 6000);
        KeyspaceListResponse? list = await scene.Cluster.AskAsync(Rpcs.KeyspaceList, new());
        KeyspaceInfo? keyspace = list?.Keyspaces
            .Where(static one => FaultCluster.ShardableKeyspaces.Contains(one.Name) && one.Groups < MostShards)
            .MinBy(one => (one.Groups, scene.Random.Next()));
        if (keyspace is null || scene.Stop.IsCancellationRequested) { return; }

        int shards = Math.Max(1, keyspace.Groups) + scene.Random.Next(1, 3);
        long since = scene.Now;
        scene.Journal.Fault("add-shards", $"{keyspace.Name} {shards}");
        await scene.RepeatAsync("keyspace", "update", keyspace.Name, "--shards", $"{shards}");
        await scene.UntilAsync($"{shards} shards of {keyspace.Name}", async _ =>
            await scene.Cluster.AskAsync(Rpcs.KeyspaceList, new() { Name = keyspace.Name }) is { } now
            && now.Keyspaces.Single().Groups == shards);
        scene.Strike(since, isSeen: true);
    }
}
