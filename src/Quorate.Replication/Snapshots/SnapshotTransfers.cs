using Quorate.Core;
using Quorate.Raft;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// The snapshots that a replica sends and receives. A leader streams its flushed files to followers whose next entries
/// are gone. A follower offers the complete files to its Raft core; the replica installs them if the core wants them.
/// </summary>
internal sealed class SnapshotTransfers(
    ShardLoop loop, Replica replica, RaftCore raft, int machineId, EngineKeys keys)
{
    private const long ReserveBytes = 256L * 1024 * 1024;

    private readonly List<SnapshotSender> _senders = [];
    private SnapshotReceiver? _receiver;
    private (StorageEngine Engine, int Generation, LogPosition Position)? _received;
    private NodeId _receiverFrom;
    private ulong _tooLarge; // The last stream that did not fit on the disk.
    private LogIndex _catchUpFrom;
    private long _catchUpUntil;

    /// <summary>The last number of a generation that is in use, or about to be.</summary>
    public int LastGeneration { get; private set; } = replica.Generation;

    /// <summary>True if no snapshot is under way, and no log is kept for a follower.</summary>
    public bool IsIdle => _senders.Count == 0 && _catchUpUntil == 0 && _receiver is null && _received is null;

    /// <summary>
    /// See <see cref="ShardLoop.MaySend"/>. No piece is delayed when the log behind the snapshot can hardly be kept any
    /// longer, because the transfer would have to start again.
    /// </summary>
    public bool MaySend(int bytes) =>
        (replica.LogBytes > loop.Config.ShardCatchUpLogBytes / 2 && loop.LogBytes > loop.Config.CatchUpLogBytes / 2)
        || loop.MaySend(replica.Shard, bytes);

    /// <summary>Copies that it sends to members that have none.</summary>
    public IEnumerable<SentCopy> Sent =>
        _senders.Where(sender => IsNew(sender.To)).Select(static sender => sender.Progress);

    /// <summary>A piece of a snapshot went out.</summary>
    public void CountSent(ReplicaId to, int bytes)
    {
        if (IsNew(to)) { loop.MovedBytes += bytes; }
    }

    // Who has a vote had a copy, and has fallen behind.
    private bool IsNew(ReplicaId member) => replica.Shard != ShardId.Cluster && raft.Membership.IsLearner(member);

    /// <summary>Starts the snapshots that Raft wants, or ends all if the replica cannot send any more.</summary>
    public void Start()
    {
        if (raft.Role != Role.Leader || replica.IsHalted)
        {
            // The next tick forgets what was kept for them.
            if (_senders.Count > 0) { _catchUpUntil = Math.Max(_catchUpUntil, loop.Now); }
            CloseSenders();
            return;
        }

        foreach (ReplicaId to in raft.SnapshotsWanted)
        {
            NodeId place = replica.PlaceOf(to);
            if (place == NodeId.None || _senders.Exists(sender => sender.To == to)) { continue; }

            // Without entries it would tell the follower nothing, not even who the members are.
            if (replica.Engine.Flushed.Index == LogIndex.Zero)
            {
                replica.RequestFlush();
                continue;
            }

            EngineCheckpoint checkpoint = replica.Engine.OpenCheckpoint();
            var offer = new SnapshotOffer(
                replica.Shard, machineId, replica.Id, to, raft.Term, loop.NextStream(), checkpoint.Position,
                checkpoint.Files, checkpoint.Manifest);
            raft.SnapshotStarted(to, checkpoint.Position);
            _senders.Add(new(replica, this, checkpoint, offer, place, DirectoryOf(replica.Generation)));
            loop.Report(
                replica.Shard, "snapshot-started",
                $"to={to} index={offer.Position.Index} bytes={offer.Files.Sum(file => file.Length)}");
        }
    }

    /// <summary>
    /// The last entry that the log may forget. The entries behind a snapshot are kept for the follower that gets it, or
    /// has just got it; otherwise it would need the next snapshot at once. There is a limit, as the log is in memory.
    /// </summary>
    public LogIndex LastToForget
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
    /// <returns>True if the log may forget more now.</returns>
    public bool TryEndCatchUp()
    {
        if (_catchUpUntil == 0 || loop.Now < _catchUpUntil || _senders.Count > 0 || replica.IsHalted) { return false; }
        _catchUpUntil = 0;
        return true;
    }

    /// <summary>Repeats what may be lost, and gives up the snapshots that cannot be sent or are obsolete.</summary>
    public void Tick()
    {
        // A later leader has sent entries instead, so no other offer will replace this one.
        if (_receiver is { IsFinishing: false, Offer: var offer }
            && offer.Term < raft.Term && offer.Position.Index <= raft.Commit)
        {
            AbandonReceiver();
        }

        for (int i = _senders.Count - 1; i >= 0; i--)
        {
            if (_senders[i].Tick()) { continue; }
            if (_senders[i].IsUnreadable) { loop.Scrubber.ScrubNow(replica.Shard); } // Finds what is damaged.
            EndSender(_senders[i], succeeded: false);
        }
    }

    /// <summary>A follower says how far it is with a snapshot from here.</summary>
    public void Progressed(in SnapshotProgress progress)
    {
        ulong stream = progress.Stream;
        if (_senders.Find(sender => sender.Stream == stream) is { } sender &&
            sender.Progressed(progress) is { } succeeded)
        {
            // What it refuses may have been damaged here, where nobody has read it.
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

            // The longer the log is, the longer the follower takes.
            long keptBytes = Math.Min(replica.LogBytes, loop.Config.CatchUpLogBytes);
            long kept = keptBytes / Math.Max(1, loop.Config.LogRetainBytes);
            _catchUpUntil = loop.Now + (Math.Max(10, kept) * loop.Config.Raft.ElectionTicks);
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

    /// <summary>A leader offers a snapshot.</summary>
    public void Offered(NodeId from, SnapshotOffer offer)
    {
        if (replica.IsTombstoned || offer.To != replica.Id || offer.Term < raft.Term) { return; }
        if (_receiver is { } receiver)
        {
            if (receiver.Offer.Stream == offer.Stream)
            {
                receiver.OfferedAgain();
                return;
            }

            if (receiver.IsFinishing) { return; } // It is whole; the newcomer is offered again if it is still needed.
            Probes.SnapshotReplaced.Hit();
            AbandonReceiver();
        }

        if (replica.Gate.LacksSpace || !HasRoomFor(offer)) { return; }
        if (!replica.Gate.AdmitsSnapshot(offer.Position.Index)) { return; }

        // A directory of its own: an offer that was given up may come again, while the files of the first time
        // are still being deleted.
        int generation = ++LastGeneration;
        _receiver = new(replica, this, offer, from, ReplicaStore.Incoming(replica.Directory, generation), generation);
        _receiverFrom = from;
        replica.Quiet.End();
    }

    // A snapshot that does not fit would fill the disk, fail, and be sent again without end. An offer without an answer
    // is repeated, and there may be room by then.
    private bool HasRoomFor(SnapshotOffer offer)
    {
        long bytes = offer.Files.Sum(static file => file.Length);
        if (loop.Config.Placement?.Space?.Invoke() is not (var total, >= 0 and var free)) { return true; }

        // A standby member leaves the reserve alone, because no quorum needs its replica.
        if (replica.Gate.IsOn && replica.Shard != ShardId.Cluster)
        {
            free = Math.Max(0, free - Math.Min(ReserveBytes, total / 10));
        }

        if (bytes <= free) { return true; }
        if (_tooLarge != offer.Stream)
        {
            loop.Report(
                replica.Shard, "snapshot-refused",
                $"reason=\"{bytes} bytes do not fit on the disk, which has {free} left\"");
        }

        _tooLarge = offer.Stream;
        return false;
    }

    /// <summary>A piece of a snapshot.</summary>
    public void ChunkReceived(in SnapshotChunk chunk)
    {
        if (replica.Buggify("lose-piece") || replica.Gate.LacksSpace) { return; }
        if (_receiver is { } receiver && receiver.Offer.Stream == chunk.Stream) { receiver.Received(chunk); }
    }

    /// <summary>All files are here, verified, under their final name.</summary>
    public void Received(SnapshotReceiver receiver)
    {
        _receiver = null;
        SnapshotOffer offer = receiver.Offer;
        int generation = receiver.Generation;
        if (offer.Position.Index > raft.Commit && offer.Position.Index > replica.Applied)
        {
            StorageEngine engine =
                StorageEngine.Open(loop.Files, DirectoryOf(generation), loop.Config.Engine, keys, loop.Cache);
            Membership membership = MembershipIn(engine);
            Invariant.Holds(
                engine.Flushed == offer.Position, $"files stand at {engine.Flushed}, offered {offer.Position}");
            _received = (engine, generation, offer.Position);
            var header = new MessageHeader(replica.Shard, offer.From, replica.Id, offer.Term);
            raft.Step(new InstallSnapshot(header, new(offer.Position, membership)));
            replica.MarkDirty();
            replica.CollectReady();
        }

        // The Raft core did not want it (we have caught up, or a newer leader rules): then it is of no use.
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

    /// <summary>The disk is full, or what came is damaged: the leader tries again later.</summary>
    public void Failed(SnapshotReceiver receiver, Exception failure)
    {
        loop.Report(replica.Shard, "snapshot-refused", $"reason=\"{failure.Message}\"");
        PeerFrame.AddProgress(
            replica.FrameTo(_receiverFrom), new(replica.Shard, receiver.Offer.Stream, SnapshotState.Failed, 0));
        _receiver = null;
        receiver.Abandon();
    }

    private Membership MembershipIn(StorageEngine engine) =>
        engine.TryGet(HostRecords.MembershipKey, out ReadOnlySpan<byte> record) &&
        HostRecords.TryReadMembership(record, out Membership? membership, new()) && membership is not null
            ? membership
            : throw new CorruptFileException(replica.Directory, 0, "the received snapshot has no membership record");

    /// <summary>Hands over the received files, which Raft has accepted. Snapshots of the old files end.</summary>
    public (StorageEngine Engine, int Generation) TakeReceived(LogPosition position)
    {
        Invariant.Holds(
            _received is { } r && r.Position == position, $"took {position}, received {_received?.Position}");
        (StorageEngine engine, int generation, _) = _received!.Value;
        _received = null;
        CloseSenders();
        return (engine, generation);
    }

    /// <summary>Deletes the files of a generation that is not in use, in a job.</summary>
    public void DeleteGeneration(int generation) => loop.Cleanup.Run(
        $"{replica.Shard} delete old files",
        () => ReplicaStore.DeleteGeneration(loop.Files, replica.Directory, generation));

    /// <summary>Gives up the snapshot that is being received, if there is one.</summary>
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
