using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Tells a keyspace's group where this node serves it to cluster clients, as soon as there is one, and again whenever that is another.</summary>
internal static class ServingPlace
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Keeps it told until it is cancelled.</summary>
    public static async Task KeepAsync(RedisKeyspace keyspace, string host, int port, CancellationToken stops)
    {
        ShardId told = default;
        using var timer = new PeriodicTimer(Pause);
        try
        {
            do
            {
                if (keyspace.TryFind(out ShardId shard, out _) && shard != told && await TryTellAsync(keyspace.Node, shard, host, port).ConfigureAwait(false)) { told = shard; }
            }
            while (await timer.WaitForNextTickAsync(stops).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            // The server stops.
        }
    }

    private static async Task<bool> TryTellAsync(INodeClient node, ShardId shard, string host, int port)
    {
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view)
        {
            if (ServingNodes.Find(view, node.Node) == (host, port)) { return true; }
        }

        var command = new ByteWriter();
        ServingNodes.Write(command, node.Node, host, port);
        return (await node.ProposeAsync(shard, command.ToArray()).ConfigureAwait(false)).Outcome == RequestOutcome.Done;
    }
}
