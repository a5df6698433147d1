using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Asks the ledgers whether a member can leave the cluster without a loss of chunks.</summary>
internal static class RemovalCheck
{
    private const int VolumesAtOnce = 64;

    /// <inheritdoc cref="IChunkDoor.ObjectionToRemovalAsync"/>
    public static async Task<string?> RunAsync(INodeClient node, NodeId member, CancellationToken stop)
    {
        KeyspaceList list = node.Keyspaces;
        IEnumerable<(string Keyspace, ShardId Volume)> held =
            from keyspace in list.All.Concat(list.Restoring)
            where keyspace.Machine == S3Kind.Machine.Id
            from volume in keyspace.Volumes
            where node.Volumes.PlacementsOf(volume.Shard)?.Wanted.Any(place => place.Node == member) == true
            select (keyspace.Name, volume.Shard);
        foreach ((string Keyspace, ShardId Volume)[] batch in held.Chunk(VolumesAtOnce))
        {
            string?[] objections =
                await Task.WhenAll(batch.Select(one => AskAsync(one.Keyspace, one.Volume))).ConfigureAwait(false);
            if (objections.OfType<string>().FirstOrDefault() is { } objection) { return objection; }
        }

        return null;

        async Task<string?> AskAsync(string keyspace, ShardId volume)
        {
            VolumeStatus status = await new VolumeClient(node).FreshStatusAsync(volume, stop).ConfigureAwait(false)
                ?? throw new ChunkDoorException(RequestOutcome.NoLeader, $"volume {volume.Value} has no quorum");
            return status.DependsOn(member)
                ? $"some objects of keyspace {keyspace} cannot be read without this member; nothing was changed. "
                    + "Start the members that are down, and drain this one. If its data is lost, run "
                    + $"'quorate s3 give-up --keyspace {keyspace}' first"
                : null;
        }
    }
}
