using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// Log compaction and snapshots (Raft paper, section 7). The host, which is the caller of this class, stores and
/// transfers the snapshot data.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// The replicas to which the host should send a snapshot, sorted by id. Each of these replicas needs entries that
    /// have been compacted, or has no membership yet.
    /// </summary>
    public ImmutableArray<ReplicaId> ReplicasNeedingSnapshot
    {
        get
        {
            ImmutableArray<ReplicaId>.Builder? replicas = null;
            foreach (Progress peer in _peers)
            {
                if (peer.Id == _id || peer.RemovalAge > 0 || !peer.ShouldSendSnapshot(_log)) { continue; }
                (replicas ??= ImmutableArray.CreateBuilder<ReplicaId>()).Add(peer.Id);
            }

            return replicas?.ToImmutable() ?? [];
        }
    }

    /// <summary>
    /// Discards all entries up to and including an index. The effects of those entries must be durable in the state
    /// machine's own files.
    /// </summary>
    /// <param name="index">At most the applied index.</param>
    public void CompactLog(LogIndex index)
    {
        Invariant.Holds(index <= _applied, $"compacting up to {index}, applied up to {_applied}");
        _log.Compact(index);
    }

    /// <summary>
    /// Reports that the host has started to send a snapshot. The leader pauses replication to that follower until the
    /// outcome is known.
    /// </summary>
    /// <param name="to">
    /// The follower. The call has no effect if this replica does not replicate to that follower.
    /// </param>
    /// <param name="position">The last entry that the snapshot includes.</param>
    public void SnapshotStarted(ReplicaId to, LogPosition position)
    {
        if (to != _id && Peer(to) is { } peer) { peer.BecomeSnapshot(position.Index); }
    }

    /// <summary>Reports that the host has finished or aborted a snapshot transfer.</summary>
    /// <param name="to">The follower. The call has no effect if no transfer to that follower is in progress.</param>
    /// <param name="succeeded">True if the follower received the snapshot.</param>
    public void ReportSnapshot(ReplicaId to, bool succeeded)
    {
        if (Peer(to) is not { State: ProgressState.Snapshot } peer) { return; }
        if (succeeded) { peer.OnSnapshotDelivered(); }
        else { peer.OnSnapshotFailed(); }

        // The follower is installing the snapshot or is unreachable. Probing resumes when the follower responds to the
        // snapshot or to a heartbeat.
        peer.BecomeProbe(pause: true);
    }

    private void HandleSnapshot(MessageHeader header, SnapshotMeta snapshot)
    {
        if (snapshot.Position.Index <= _commit)
        {
            AcknowledgeAppend(header.From, _commit);
        }
        else if (_log.Matches(snapshot.Position))
        {
            Probes.SnapshotNotNeeded.Hit();

            // The log already contains everything in the snapshot. A snapshot includes only committed entries, so
            // commit up to its position and keep the log.
            CommitTo(snapshot.Position.Index);
            AcknowledgeAppend(header.From, snapshot.Position.Index);
        }
        else
        {
            Restore(snapshot);
            AcknowledgeAppend(header.From, snapshot.Position.Index);
        }
    }

    private void Restore(SnapshotMeta snapshot)
    {
        _log.Restore(snapshot.Position);
        _pendingWrites.TruncateAfter(LogIndex.Zero); // Outstanding writes belong to the replaced log.
        _commit = snapshot.Position.Index;
        _applied = _commit;
        _applying = _commit;
        _membership = snapshot.Membership;
        _receivedSnapshot = snapshot;
    }
}
