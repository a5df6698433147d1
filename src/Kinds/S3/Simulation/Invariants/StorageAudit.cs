using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// The state that a healed cluster must reach: the index, the ledgers and the directories have the same chunks, each
/// with its full redundancy, and nothing else.
/// </summary>
internal sealed class StorageAudit(SimCluster cluster, ShardId index, ChunkInvariant chunks)
{
    private IEnumerable<SimNode> Running => cluster.Nodes.Where(static node => node.Core is not null);

    private IEnumerable<ShardId> Volumes =>
        cluster.LeaderOf(cluster.Keeper)!.Core!.Keyspaces.Find(index)!.Volumes.Select(static one => one.Shard);

    /// <summary>Describes something that remains to be repaired or collected, or returns null.</summary>
    public string? FindProblem()
    {
        if (!cluster.ReplicasAgree()) { return "the replicas do not agree"; }
        HashSet<ChunkId> listed = [];
        return Look(index, (view, _) =>
        {
            listed.UnionWith(ChunkInvariant.IdsOf(BodyQueries.Bodies(view)));
            return ReferenceCounts.FindUnused(view) is { } unused ? $"body {unused.Id} stays without a reference"
                : BodyQueries.HasGrace(view) ? "a grace period does not end"
                : BodyQueries.Trash(view) is [var trash, ..] ? $"body {trash.Id} stays in the trash"
                : ReferenceCounts.FindProblem(view);
        }) ?? Volumes.Select(volume => Look(volume, (view, status) => Problems(view, status, listed).FirstOrDefault()))
            .FirstOrDefault(static problem => problem is not null);
    }

    /// <summary>Makes unlinks durable, as a kernel soon would, so that a power cut brings no garbage back.</summary>
    public void SyncDeletions()
    {
        foreach (SimNode node in Running)
        {
            foreach (string directory in Volumes.Select(SimChunk.DirectoryOf).Where(node.Disk.Exists))
            {
                node.Disk.SyncDirectory(directory);
            }
        }
    }

    private string? Look(ShardId shard, Func<IReadView, ShardStatus, string?> look)
    {
        SimNode leader = cluster.LeaderOf(shard)!;
        try
        {
            using IReadView? view = leader.Core!.OpenLocalView(shard);
            return view is null ? $"the leader of {shard} has no state" : look(view, leader.Core.StatusOf(shard)!);
        }
        catch (CorruptFileException damage) when (leader.IsDamaged)
        {
            return damage.Message;
        }
    }

    private IEnumerable<string> Problems(IReadView ledger, ShardStatus status, HashSet<ChunkId> listed)
    {
        SimNode[] members = [.. Running.Where(node => status.Members.Any(member => member.Node == node.Id))];
        SimNode[] standbys = [.. members.Where(static node => node.Core!.Map.IsStandby(node.Id))];
        SimNode[] voters = [.. members.Except(standbys)];
        foreach (LedgerRow row in LedgerQueries.Rows(ledger).Where(row => !listed.Contains(row.Id)))
        {
            yield return $"the ledger of {status.Shard} keeps chunk {row.Id}, which the index does not list";
        }

        foreach (SimNode node in members)
        {
            foreach (string name in node.Disk.List(SimChunk.DirectoryOf(status.Shard)))
            {
                bool isLive = ChunkFile.ParseName(name) is { } id && listed.Contains(id);
                if (!isLive) { yield return $"{node.Id} keeps the file {name} of {status.Shard}, which is garbage"; }
            }
        }

        foreach (SimChunk chunk in chunks.Live.Where(chunk => chunk.Volume == status.Shard))
        {
            // After a quorum loss, only what the survivors have can regain its redundancy.
            if (cluster.Recovery is { HasLostWrites: true } && chunk.CountOn(Running) < chunk.Needed) { continue; }
            HolderSet? holders = LedgerQueries.Find(ledger, chunk.Id)?.Set;
            if (chunk.CountOn(voters) < voters.Length)
            {
                IEnumerable<NodeId> having =
                    Running.Where(node => chunk.FragmentOn(node) is not null).Select(static node => node.Id);
                yield return $"{chunk} has {chunk.CountOn(voters)} of {voters.Length} files, on "
                    + $"{string.Join(", ", having)}; its ledger lists {string.Join(", ", holders?.Holders ?? [])}";
            }

            if (chunk.CountOn(standbys) < Math.Min(standbys.Length, voters.Length))
            {
                yield return $"{chunk} has {chunk.CountOn(standbys)} files on {standbys.Length} standby members";
            }

            foreach (SimNode node in voters)
            {
                ReplicaId replica = node.Core!.StatusOf(status.Shard)!.Replica;
                bool isRight = holders?.FragmentOf(replica) == chunk.FragmentOn(node);
                if (!isRight) { yield return $"the ledger does not list the file that {node.Id} has of {chunk}"; }
            }
        }
    }
}
