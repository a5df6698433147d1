using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// The snapshots that a replica sends and receives (Raft paper, section 7). A leader streams its flushed files to each
/// follower whose next entry has been compacted away. The follower passes the complete snapshot to its Raft core, and
/// installs it if the core accepts it. A transfer has a stream id, and begins with an offer that lists the files. Each
/// received snapshot becomes a new generation, a numbered directory of the storage engine.
/// </summary>
internal sealed class SnapshotTransfers(
    ShardLoop loop, Replica replica, RaftCore raft, int machineId, EngineKeys keys)
{
    private const long ReserveBytes = 256L * 1024 * 1024;

    private readonly List<SnapshotSender> _senders = []; // Invariant: at most one sender for each follower.
    private SnapshotReceiver? _receiver;

    // A completely received snapshot, while Raft decides whether to accept it. Invariant: its generation and its index
    // are higher than the replica's current generation and applied index.
    private (StorageEngine Engine, int Generation, LogPosition Position)? _received;
    private NodeId _receiverFrom;
    private ulong _lastOversizedStream; // The last stream that did not fit on the disk.

    // The entries after this index are retained until the tick _catchUpUntil, for followers that have just installed a
    // snapshot.
    private LogIndex _catchUpFrom;
    private long _catchUpUntil;

    /// <summary>The highest generation number that is in use or reserved for a snapshot.</summary>
    public int LastGeneration { get; private set; } = replica.Generation;

    /// <summary>True if no transfer is in progress, and no entries are retained for a follower.</summary>
    public bool IsIdle => _senders.Count == 0 && _catchUpUntil == 0 && _receiver is null && _received is null;

    /// <inheritdoc cref="ShardStatus.IsReceivingSnapshot"/>
    public bool IsReceiving => _receiver is not null;

    /// <summary>
    /// See <see cref="ShardLoop.MaySendSnapshotChunk"/>. The rate limit is ignored once the entries after the snapshot
    /// approach their memory limit, because dropping those entries would restart the transfer.
    /// </summary>
    public bool MaySend(int bytes) =>
        (replica.LogBytes > loop.Config.ShardCatchUpLogBytes / 2 && loop.LogBytes > loop.Config.CatchUpLogBytes / 2)
        || loop.MaySendSnapshotChunk(replica.Shard, bytes);

    /// <summary>The snapshots that are being sent to new replicas.</summary>
    public IEnumerable<SnapshotSendStatus> Outgoing =>
        _senders.Where(sender => IsNewReplica(sender.To)).Select(static sender => sender.Progress);

    /// <summary>Counts a sent chunk towards the node's rebalancing traffic, if it is for a new replica.</summary>
    public void CountSent(ReplicaId to, int bytes)
    {
        if (IsNewReplica(to)) { loop.MovedBytes += bytes; }
    }

    // A voter that needs a snapshot is not new: it had the state, and has fallen behind.
    private bool IsNewReplica(ReplicaId member) =>
        replica.Shard != ShardId.Cluster && raft.Membership.IsLearner(member);

    /// <summary>
    /// Starts the snapshots that Raft requests, or stops all of them if the replica can no longer send.
    /// </summary>
    public void Start()
    {
        if (raft.Role != Role.Leader || replica.IsHalted)
        {
            // The next tick drops the entries that were retained for these transfers.
            if (_senders.Count > 0) { _catchUpUntil = Math.Max(_catchUpUntil, loop.Now); }
            CloseSenders();
            return;
        }

        foreach (ReplicaId to in raft.ReplicasNeedingSnapshot)
        {
            NodeId node = replica.NodeOf(to);
            if (node == NodeId.None || _senders.Exists(sender => sender.To == to)) { continue; }

            // A snapshot at index 0 would give the follower nothing, not even the membership.
            if (replica.Engine.Flushed.Index == LogIndex.Zero)
            {
                replica.RequestFlush();
                continue;
            }

            EngineCheckpoint checkpoint = replica.Engine.OpenCheckpoint();
            Invariant.Holds(
                checkpoint.Position.Index <= raft.Commit,
                $"a snapshot at {checkpoint.Position} is ahead of the commit index {raft.Commit}");
            var offer = new SnapshotOffer(
                replica.Shard, machineId, replica.Id, to, raft.Term, loop.NextUniqueId(), checkpoint.Position,
                checkpoint.Files, checkpoint.Manifest);
            raft.SnapshotStarted(to, checkpoint.Position);
            _senders.Add(new(replica, this, checkpoint, offer, node, DirectoryOf(replica.Generation)));
            loop.Report(
                replica.Shard, "snapshot-started",
                $"to={to} index={offer.Position.Index} bytes={offer.Files.Sum(file => file.Length)}");
        }
    }

    /// <summary>
    /// The last entry that the log may drop. The entries after a snapshot are retained for the follower that is
    /// receiving it or has just installed it, because that follower would otherwise need another snapshot at once. This
    /// retention is bounded, because the log is in memory.
    /// </summary>
    public LogIndex MaxCompactableIndex
    {
        get
        {
            LogIndex last = loop.Now < _catchUpUntil ? _catchUpFrom : new LogIndex(ulong.MaxValue);
            foreach (SnapshotSender sender in _senders) { last = LogIndex.Min(last, sender.Position.Index); }
            return replica.LogBytes > loop.Config.ShardCatchUpLogBytes && loop.LogBytes > loop.Config.CatchUpLogBytes
                ? new LogIndex(ulong.MaxValue)
                : last;
        }
    }

    /// <summary>Stops keeping entries for followers, once they have had the time to catch up.</summary>
    /// <returns>True if the log may drop more entries now.</returns>
    public bool TryEndCatchUp()
    {
        if (_catchUpUntil == 0 || loop.Now < _catchUpUntil || _senders.Count > 0 || replica.IsHalted) { return false; }
        _catchUpUntil = 0;
        return true;
    }

    /// <summary>Ticks the senders, and abandons the transfers that have failed or are obsolete.</summary>
    public void Tick()
    {
        // A later leader has sent entries instead, so no other offer will replace the offer that is being received.
        if (_receiver is { IsFinishing: false, Offer: var offer }
            && offer.Term < raft.Term && offer.Position.Index <= raft.Commit)
        {
            AbandonReceiver();
        }

        for (int i = _senders.Count - 1; i >= 0; i--)
        {
            if (_senders[i].Tick()) { continue; }

            // A scrub, which verifies all checksums, locates the corruption.
            if (_senders[i].IsUnreadable) { loop.Scrubber.ScrubNow(replica.Shard); }
            EndSender(_senders[i], succeeded: false);
        }
    }

    /// <summary>Handles a follower's progress report for a snapshot from this replica.</summary>
    public void OnProgress(in SnapshotProgress progress)
    {
        ulong stream = progress.Stream;
        if (_senders.Find(sender => sender.Stream == stream) is { } sender &&
            sender.OnProgress(progress) is { } succeeded)
        {
            // The follower may have rejected data that is corrupt on this node, and that no reader has noticed.
            if (!succeeded) { loop.Scrubber.ScrubNow(replica.Shard); }
            EndSender(sender, succeeded);
        }
    }

    private void EndSender(SnapshotSender sender, bool succeeded)
    {
        _senders.Remove(sender);
        sender.Close();
        if (succeeded)
        {
            LogIndex sent = sender.Position.Index;
            _catchUpFrom = loop.Now < _catchUpUntil ? LogIndex.Min(_catchUpFrom, sent) : sent;

            // The longer the log is, the longer the follower needs to catch up.
            long backlogBytes = Math.Min(replica.LogBytes, loop.Config.CatchUpLogBytes);
            long catchUpTimeouts = backlogBytes / Math.Max(1, loop.Config.LogRetainBytes);
            _catchUpUntil = loop.Now + (Math.Max(10, catchUpTimeouts) * loop.Config.Raft.ElectionTicks);
        }
        else
        {
            _catchUpUntil = Math.Max(_catchUpUntil, loop.Now);
        }

        raft.ReportSnapshot(sender.To, succeeded);
        loop.Report(
            replica.Shard, succeeded ? "snapshot-sent" : "snapshot-gave-up",
            $"to={sender.To} index={sender.Position.Index}");
        replica.MarkDirty();
    }

    /// <summary>Handles a leader's offer of a snapshot.</summary>
    public void OnOffer(NodeId from, SnapshotOffer offer)
    {
        if (replica.IsTombstoned || offer.To != replica.Id || offer.Term < raft.Term) { return; }
        if (_receiver is { } receiver)
        {
            if (receiver.Offer.Stream == offer.Stream)
            {
                receiver.OnRepeatedOffer();
                return;
            }

            // The earlier snapshot has arrived completely, so it is not abandoned. The leader repeats the new offer if
            // necessary.
            if (receiver.IsFinishing) { return; }
            Probes.SnapshotReplaced.Hit();
            AbandonReceiver();
        }

        if (replica.Gate.LacksSpace || !HasRoomFor(offer)) { return; }
        if (!replica.Gate.AdmitsSnapshot(offer.Position.Index)) { return; }

        // Each attempt gets its own directory, because an abandoned offer may be repeated while the files of its first
        // attempt are still being deleted.
        int generation = ++LastGeneration;
        _receiver = new(replica, this, offer, from, ReplicaStore.Incoming(replica.Directory, generation), generation);
        _receiverFrom = from;
        replica.Quiet.End();
    }

    // A snapshot that does not fit would fill the disk, fail, and be sent again forever. The leader repeats an
    // unanswered offer, and there may be room by then.
    private bool HasRoomFor(SnapshotOffer offer)
    {
        long bytes = offer.Files.Sum(static file => file.Length);
        if (loop.Config.Placement?.DiskSpace?.Invoke() is not (var total, >= 0 and var free)) { return true; }

        // A standby member keeps a reserve of free space, because no quorum needs its replica.
        if (replica.Gate.IsEnabled && replica.Shard != ShardId.Cluster)
        {
            free = Math.Max(0, free - Math.Min(ReserveBytes, total / 10));
        }

        if (bytes <= free) { return true; }
        if (_lastOversizedStream != offer.Stream)
        {
            loop.Report(
                replica.Shard, "snapshot-refused",
                $"reason=\"{bytes} bytes do not fit on the disk, which has {free} left\"");
        }

        _lastOversizedStream = offer.Stream;
        return false;
    }

    /// <summary>Passes a chunk to the receiver of its stream.</summary>
    public void OnChunk(in SnapshotChunk chunk)
    {
        if (replica.Buggify("lose-piece") || replica.Gate.LacksSpace) { return; }
        if (_receiver is { } receiver && receiver.Offer.Stream == chunk.Stream) { receiver.OnChunk(chunk); }
    }

    /// <summary>Passes a complete and verified snapshot to Raft, and reports the result to the leader.</summary>
    public void OnReceiveCompleted(SnapshotReceiver receiver)
    {
        Invariant.Holds(receiver == _receiver, $"the abandoned generation {receiver.Generation} is complete");
        _receiver = null;
        SnapshotOffer offer = receiver.Offer;
        int generation = receiver.Generation;
        if (offer.Position.Index > raft.Commit && offer.Position.Index > replica.Applied)
        {
            StorageEngine engine =
                StorageEngine.Open(loop.Files, DirectoryOf(generation), loop.Config.Engine, keys, loop.Cache);
            Membership membership = ReadMembership(engine);
            Invariant.Holds(
                engine.Flushed == offer.Position, $"files stand at {engine.Flushed}, offered {offer.Position}");
            _received = (engine, generation, offer.Position);
            var header = new MessageHeader(replica.Shard, offer.From, replica.Id, offer.Term);
            raft.Step(new InstallSnapshot(header, new(offer.Position, membership)));
            replica.MarkDirty();
            replica.CollectReady();
        }

        // Raft rejected the snapshot, because this replica has caught up or is in a later term.
        if (_received is { } unused)
        {
            Probes.SnapshotUnused.Hit();
            unused.Engine.Dispose();
            _received = null;
        }

        if (replica.Generation != generation) { DeleteGeneration(generation); }
        PeerFrame.AddProgress(
            replica.FrameTo(_receiverFrom), new(replica.Shard, offer.Stream, SnapshotState.Installed, 0));
    }

    /// <summary>Abandons a snapshot after a disk error or corrupt data. The leader tries again later.</summary>
    public void OnReceiveFailed(SnapshotReceiver receiver, Exception failure)
    {
        loop.Report(replica.Shard, "snapshot-refused", $"reason=\"{failure.Message}\"");
        PeerFrame.AddProgress(
            replica.FrameTo(_receiverFrom), new(replica.Shard, receiver.Offer.Stream, SnapshotState.Failed, 0));
        _receiver = null;
        receiver.Abandon();
    }

    private Membership ReadMembership(StorageEngine engine) =>
        engine.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record) &&
        HostRecords.TryReadMembership(record, out Membership? membership, new()) && membership is not null
            ? membership
            : throw new CorruptFileException(replica.Directory, 0, "the received snapshot has no membership record");

    /// <summary>
    /// Returns the received engine, which Raft has accepted, and stops sending the old engine's files.
    /// </summary>
    public (StorageEngine Engine, int Generation) TakeReceived(LogPosition position)
    {
        Invariant.Holds(
            _received is { } r && r.Position == position, $"took {position}, received {_received?.Position}");
        (StorageEngine engine, int generation, _) = _received!.Value;
        Invariant.Holds(
            generation > replica.Generation && position.Index > replica.Applied,
            $"generation {generation} at {position} replaces {replica.Generation} at {replica.Applied}");
        _received = null;
        CloseSenders();
        return (engine, generation);
    }

    /// <summary>Deletes the files of a generation that is not in use, in a job.</summary>
    public void DeleteGeneration(int generation) => loop.Cleanup.Run(
        $"{replica.Shard} delete old files",
        () => ReplicaStore.DeleteGeneration(loop.Files, replica.Directory, generation));

    /// <summary>Aborts the snapshot that is being received, if there is one.</summary>
    public void AbandonReceiver()
    {
        _receiver?.Abandon();
        _receiver = null;
    }

    /// <summary>Ends all snapshots that are being sent, and closes received files that were not installed.</summary>
    public void Close()
    {
        CloseSenders();
        _received?.Engine.Dispose();
    }

    private string DirectoryOf(int generation) => ReplicaStore.Generation(replica.Directory, generation);

    private void CloseSenders()
    {
        foreach (SnapshotSender sender in _senders) { sender.Close(); }
        _senders.Clear();
    }
}
