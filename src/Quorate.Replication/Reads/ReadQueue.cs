using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// The reads that wait at a replica. All linearizable reads that arrive in one iteration of the event loop share one
/// ReadIndex request, called a round (Raft thesis, section 6.4). A session read needs only the log position that its
/// client has already seen. If the replica is behind that position, the read waits briefly for the missing entries,
/// which are usually in flight, and then falls back to ReadIndex.
/// </summary>
internal sealed class ReadQueue(ShardLoop loop, Replica replica, RaftCore raft, ReplicaClock clock)
{
    private const int SessionWaitMilliseconds = 50;

    private readonly List<ReadRequest> _sessionReads = [];
    private readonly List<ReadRound> _rounds = [];
    private ReadRound _nextRound = new();
    private ReadRound? _spareRound; // An empty round, kept for reuse.
    private int _waitingReads; // Invariant: the number of reads in _sessionReads, _nextRound and _rounds.

    /// <summary>The result of the latest answered round; null until a round is answered. Thread-safe.</summary>
    public ReadProof? LastRound { get; private set; }

    /// <summary>The result of the latest round whose index this replica has applied. Thread-safe.</summary>
    public ReadProof? LastServedRound { get; private set; }

    /// <summary>
    /// The context (request id) of the last round. It starts at a random value in each incarnation of the node, so that
    /// a late response to an earlier incarnation is not mistaken for a response to this incarnation.
    /// </summary>
    public ulong LastContext { get; private set; } = loop.Session;

    /// <summary>True if no read waits.</summary>
    public bool IsIdle => NewReads.Count + _rounds.Count + _sessionReads.Count == 0;

    private List<ReadRequest> NewReads => _nextRound.Requests;

    /// <summary>Continues the contexts of an earlier replica in the same incarnation of the node.</summary>
    public void ContinueAfter(ulong context)
    {
        Invariant.Holds(IsIdle, $"{_waitingReads} reads wait for earlier contexts");
        LastContext = context;
    }

    /// <summary>Queues a read. It is always completed, at the latest by its deadline.</summary>
    public void Read(ReadRequest request)
    {
        if (_waitingReads >= loop.Config.MaxWaitingReads)
        {
            request.Complete(RequestOutcome.TooBusy, null);
            return;
        }

        request.DeadlineTick = replica.RequestTick + loop.Config.RequestTicks;
        request.Served = default;
        if (TryQueueSessionRead(request)) { return; }
        NewReads.Add(request);
        _waitingReads++;
        replica.MarkDirty();
    }

    /// <summary>Begins a round without a reader, to refresh <see cref="LastRound"/>.</summary>
    public void RefreshReadProof() => Read(new ProofRefreshRequest { Shard = replica.Shard });

    /// <summary>Asks Raft for a read index on behalf of all new reads.</summary>
    public void BeginRound()
    {
        if (NewReads.Count == 0 || (raft.Leader.IsNone && raft.Role != Role.Leader)) { return; }
        Invariant.Holds(_spareRound is not { Requests.Count: > 0 }, $"a served round still has reads");
        LastContext = unchecked(LastContext + 1);
        (_nextRound.Context, _nextRound.RequestedTick, _nextRound.RequestedAt, _nextRound.Index) =
            (LastContext, loop.Now, loop.Milliseconds, null);
        _rounds.Add(_nextRound);
        _nextRound = _spareRound ?? new();
        _spareRound = null;
        raft.ReadIndex(LastContext);
    }

    /// <summary>Records the read indexes that Raft has confirmed, and serves the reads that are ready.</summary>
    public void HandleReadStates(in Ready ready)
    {
        foreach (ReadState state in ready.Reads)
        {
            if (FindRound(state.Context) is not { } round) { continue; }
            round.Index ??= state.Index;
            LastRound = NewerProof(LastRound, round);
        }

        foreach (ulong context in ready.DroppedReads)
        {
            // Retry after a heartbeat interval: there is no leader, or the leader cannot answer yet.
            if (FindRound(context) is { Index: null } round)
            {
                round.RequestedTick = loop.Now - ReadRetryTicks + loop.Config.Raft.HeartbeatTicks;
            }
        }

        if (!ready.Reads.IsEmpty) { Serve(); }
    }

    // One proof per tick is enough, because all rounds of a tick have the same start time.
    private static ReadProof NewerProof(ReadProof? current, ReadRound round) =>
        current is not null && current.RequestedAt >= round.RequestedAt
            ? current
            : new(round.RequestedAt, round.Index!.Value);

    private ReadRound? FindRound(ulong context)
    {
        foreach (ReadRound round in _rounds)
        {
            if (round.Context == context) { return round; }
        }

        return null;
    }

    /// <summary>Completes the reads whose read index or session position this replica has applied.</summary>
    public void Serve()
    {
        if (replica.IsHalted) { return; }
        ServeSessionReads();
        LogIndex applied = replica.Engine.Applied.Index;
        for (int i = 0; i < _rounds.Count;)
        {
            ReadRound round = _rounds[i];
            if (round.Index is not { } index || index > applied)
            {
                i++;
                continue;
            }

            _rounds.RemoveAt(i);
            LastServedRound = NewerProof(LastServedRound, round);
            _waitingReads -= round.Requests.Count;
            foreach (ReadRequest request in round.Requests)
            {
                request.Clock = clock.Estimate;
                request.Complete(RequestOutcome.Done, replica.Engine.OpenReadView());
            }

            round.Requests.Clear();
            _spareRound = round;
        }
    }

    // Half an election timeout, like etcd's 500 ms, so that one lost message does not make a read time out.
    private int ReadRetryTicks => Math.Max(1, loop.Config.Raft.ElectionTicks / 2);

    /// <summary>Retries the unanswered rounds, and fails the reads that are past their deadline.</summary>
    public void Tick()
    {
        if (loop.Config.VerifiesCounters) { Verify(); }
        bool isRetryDue = false;
        foreach (ReadRound round in _rounds)
        {
            isRetryDue |= round.Index is null && loop.Now - round.RequestedTick >= ReadRetryTicks;
        }

        if (isRetryDue || replica.Buggify("ask-again")) { Retry(); }
        foreach (ReadRound round in _rounds) { FailExpired(round.Requests); }
        _rounds.RemoveAll(round => round.Requests.Count == 0);
        TickSessionReads();
        FailExpired(NewReads);
    }

    /// <summary>
    /// Merges all unanswered rounds into the next round. A later read index is also valid for their reads.
    /// </summary>
    public void Retry()
    {
        foreach (ReadRound round in _rounds)
        {
            if (round.Index is not null) { continue; }
            Probes.ReadIndexRetried.Hit();
            NewReads.AddRange(round.Requests);
        }

        _rounds.RemoveAll(round => round.Index is null);
    }

    private void Verify()
    {
        int reads = _sessionReads.Count + NewReads.Count;
        foreach (ReadRound round in _rounds) { reads += round.Requests.Count; }
        Invariant.Holds(reads == _waitingReads, $"found {reads} waiting reads, kept {_waitingReads}");
    }

    private void FailExpired(List<ReadRequest> requests)
    {
        if (requests.Count == 0) { return; }
        int expiredCount = requests.RemoveAll(request =>
        {
            if (request.DeadlineTick > replica.RequestTick) { return false; }
            Probes.ReadTimedOut.Hit();
            request.Complete(raft.Leader.IsNone ? RequestOutcome.NoLeader : RequestOutcome.Unknown, null);
            return true;
        });
        _waitingReads -= expiredCount;
    }

    /// <summary>Fails all reads, because the replica closes.</summary>
    public void Close(RequestOutcome outcome)
    {
        foreach (ReadRound round in _rounds) { NewReads.AddRange(round.Requests); }
        _rounds.Clear();
        NewReads.AddRange(_sessionReads);
        _sessionReads.Clear();
        foreach (ReadRequest request in NewReads) { request.Complete(outcome, null); }
        NewReads.Clear();
        _waitingReads = 0;
    }

    // Returns false if the read needs ReadIndex: it is not a session read, or the local state cannot be compared with
    // the session's position.
    private bool TryQueueSessionRead(ReadRequest request)
    {
        if (request.Level.Kind != ReadKind.Session || replica.IsHalted || replica.IsBlank) { return false; }
        if (replica.IsBehindRestore) { return false; }
        if (!request.Level.Seen!.TryGetPosition(replica.Shard, loop.Keyspaces, out _)) { return false; }
        request.FallbackTick = loop.Now + Math.Max(1, SessionWaitMilliseconds / loop.Config.TickMilliseconds);
        _sessionReads.Add(request);
        _waitingReads++;
        ServeSessionReads();
        replica.MarkDirty();
        return true;
    }

    private void ServeSessionReads()
    {
        if (_sessionReads.Count == 0 || replica.IsHalted || replica.IsBlank) { return; }
        using IReadView view = replica.Engine.OpenReadView();
        _waitingReads -= _sessionReads.RemoveAll(request =>
        {
            if (!SatisfiesSession(request, view)) { return false; }
            request.Clock = clock.Estimate;
            request.Served = new(ReadKind.Session, 0);
            request.Complete(RequestOutcome.Done, replica.Engine.OpenReadView());
            return true;
        });
    }

    private bool SatisfiesSession(ReadRequest request, IReadView view)
    {
        try
        {
            return request.Level.IsSatisfiedBy(view, replica.Shard, loop.Keyspaces);
        }
        catch (Exception error) when (error is DiskException or CorruptFileException)
        {
            return false; // The read itself will hit the same error, and report it.
        }
    }

    // Session reads that have waited long enough fall back to ReadIndex. The list is ordered by that deadline.
    private void TickSessionReads()
    {
        int expiredCount = 0;
        while (expiredCount < _sessionReads.Count && _sessionReads[expiredCount].FallbackTick <= loop.Now)
        {
            expiredCount++;
        }

        if (expiredCount == 0) { return; }
        NewReads.AddRange(_sessionReads[..expiredCount]);
        _sessionReads.RemoveRange(0, expiredCount);
    }

    private sealed class ReadRound
    {
        public List<ReadRequest> Requests { get; } = [];

        public ulong Context { get; set; }

        public long RequestedTick { get; set; }

        public long RequestedAt { get; set; }

        public LogIndex? Index { get; set; }
    }

    private sealed class ProofRefreshRequest : ReadRequest
    {
        public override void Complete(RequestOutcome outcome, IReadView? view) => view?.Dispose();
    }
}
