using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Doors.Host;

/// <summary>Makes the keyspaces that this member's settings take for granted.</summary>
internal static class KeyspaceMaker
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    // A new cluster learns its feature level within moments, and readiness waits for these keyspaces.
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Makes each that is not there yet, as soon as all members know its kind. Another member may do the same meanwhile.</summary>
    public static async Task MakeAsync(
        INodeClient node, IReadOnlyList<string> names, MachineKind kind, TimeProvider time, INodeLog log,
        CancellationToken stop)
    {
        long began = time.GetTimestamp();
        foreach (string name in names)
        {
            while (node.Keyspaces.FindIncludingRestoring(name) is null)
            {
                bool? isMissing =
                    node.Level < kind.Level ? null : await IsMissingAsync(node, name, stop).ConfigureAwait(false);
                if (isMissing is false) { break; }
                var create = new KvCommand.KeyspaceCreate(name, QuotaBytes: 0) { Machine = kind.Id };
                if (isMissing is true) { await MemberCommands.ProposeAsync(node, create, stop).ConfigureAwait(false); }
                bool isEarly = isMissing is null && time.GetElapsedTime(began) < Readiness.LimitForAbsent;
                await Task.Delay(isEarly ? FirstPause : Pause, time, stop).ConfigureAwait(false);
            }

            if (node.Keyspaces.FindIncludingRestoring(name) is not null) { continue; }
            string reason = "it was deleted, so its port serves nothing until an operator creates it again: "
                + $"quorate keyspace create {name} --kind {kind.Name}";
            log.Write(LogSeverity.Warning, "keyspace-deleted", new("keyspace", name), new("reason", reason));
        }
    }

    /// <summary>
    /// True if the keyspace has yet to be created. A keyspace that an operator has deleted is not created again, since
    /// it would come back without its users and be open to everyone.
    /// </summary>
    /// <returns>Null if the cluster cannot be read now.</returns>
    public static async ValueTask<bool?> IsMissingAsync(INodeClient node, string name, CancellationToken stop)
    {
        ShardId keeper = node.ClusterShard;
        using IReadView? view = (await node.ReadAsync(keeper, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View;
        if (view is null || keeper != node.ClusterShard) { return null; }
        return node.Keyspaces.FindIncludingRestoring(name) is null && !DeletedKeyspaces.Contains(view, name);
    }
}
