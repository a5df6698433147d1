using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// A takeover loses the last writes and nothing older: the survivors can read every object, version and part of the
/// index that continues. <see cref="ChunkInvariant"/> then checks that those chunks stay and are repaired.
/// </summary>
internal sealed class TakeoverInvariant(SimCluster cluster, ShardId index, ChunkInvariant chunks)
{
    private readonly Dictionary<int, (LogIndex Applied, ChunkId[] InUse)> _sealed = [];
    private readonly Dictionary<int, ChunkId[]> _beforeGate = []; // What a new member had applied without waiting.
    private LogIndex _incompleteUntil;
    private bool _isChecked;

    /// <summary>Starts to check the keyspace.</summary>
    public void Watch()
    {
        cluster.Changed += Heard;
        foreach (SimNode node in cluster.Nodes)
        {
            node.OnPublished(_ => _incompleteUntil =
                LogIndex.Max(
                    _incompleteUntil, node.Core?.Volumes.ChunkGateOf(index)?.IncompleteUntil ?? LogIndex.Zero));
        }
    }

    private void Heard(int node, NodeEvent change)
    {
        if (change is { Name: "standby-state", Detail: "state=catchingup" } && !_beforeGate.ContainsKey(node))
        {
            _beforeGate[node] = Read(node)?.InUse ?? [];
        }
        else if (change is { Name: "standby-state", Detail: "state=sealed" })
        {
            if (Read(node) is { } state) { _sealed[node] = state; }
        }
        else if (change.Name == "shard-forced" && change.Shard == index && !_isChecked)
        {
            _isChecked = true;
            if (_sealed.TryGetValue(node, out var state)) { Check(node, state.Applied, state.InUse); }
        }
    }

    private (LogIndex Applied, ChunkId[] InUse)? Read(int node)
    {
        using IDisposable aside = cluster.Nodes[node].Disk.SuspendFaults();
        using IReadView? view = cluster.Nodes[node].Core?.OpenLocalView(index);
        return view is null
            ? null
            : (view.AppliedIndex, [.. BodyQueries.ChunksInUse(view).Select(static one => one.Id)]);
    }

    private void Check(int node, LogIndex applied, ChunkId[] inUse)
    {
        // The promise excludes a member that is still catching up: from a snapshot, from a gap that it has logged, or
        // with the objects that it had when it became a standby member.
        bool isPromised = !cluster.Recovery!.MayTearTransactions && applied >= _incompleteUntil;
        SimNode[] survivors = [.. cluster.Nodes.Where(static node => !node.IsGivenUp)];
        cluster.Note(-1, $"{index} continues with {inUse.Length} chunks; they are promised: {isPromised}");
        foreach (ChunkId id in inUse)
        {
            SimChunk? chunk = chunks.Find(id);
            bool isReadable = chunk is not null && chunk.CountOn(survivors) >= chunk.Needed;
            cluster.Demand(
                isReadable || !isPromised || _beforeGate.GetValueOrDefault(node, []).Contains(id), SimCheck.Protocol,
                $"{index} continues from entry {applied} with an object whose chunk {id} the survivors lack");

            // Only the lost history has released it.
            if (isReadable) { chunk!.IsReleased = false; }
        }
    }
}
