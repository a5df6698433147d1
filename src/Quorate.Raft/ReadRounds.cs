using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>A ReadIndex request that waits on the leader.</summary>
/// <param name="From">The requesting replica: a follower or the leader itself.</param>
/// <param name="Context">An ID that identifies the request in the result.</param>
internal readonly record struct WaitingRead(ReplicaId From, ulong Context);

/// <summary>A batch of reads that one round of heartbeats confirms.</summary>
/// <param name="Number">The number sent in <see cref="Heartbeat.ReadRound"/>.</param>
/// <param name="Index">The commit index when the round started.</param>
/// <param name="Count">The number of reads. All of them arrived before the round started.</param>
internal readonly record struct ReadRound(ulong Number, LogIndex Index, int Count);

/// <summary>
/// Tracks ReadIndex requests. A read first waits for a round to start, then for a quorum to confirm that round. The
/// read's result is queued for the host, which is the caller of <see cref="RaftCore"/>.
/// </summary>
internal sealed class ReadRounds
{
    private readonly Queue<ReadRound> _openRounds = [];
    private readonly Queue<WaitingRead> _reads = []; // The reads of the open rounds, then those waiting for a round.
    private List<ReadState> _results = [];
    private List<ReadState> _takenResults = [];
    private List<ulong> _dropped = [];
    private List<ulong> _takenDropped = [];
    private int _readsInOpenRounds; // The number of reads in the open rounds. Invariant: at most _reads.Count.

    /// <summary>
    /// The number of the newest round. The number only increases, so a late confirmation cannot count for a newer
    /// round.
    /// </summary>
    public ulong LastRound { get; private set; }

    /// <summary>
    /// The newest unconfirmed round, or 0. Every heartbeat repeats this number, because heartbeats can be lost.
    /// </summary>
    public ulong OpenRound => _openRounds.Count == 0 ? 0 : LastRound;

    /// <summary>True if reads wait for a round to start.</summary>
    public bool HasWaiting => _reads.Count > _readsInOpenRounds;

    /// <summary>True if results are queued for the host.</summary>
    public bool HasOutput => _results.Count + _dropped.Count > 0;

    /// <summary>Queues a read for the next round.</summary>
    public void Enqueue(WaitingRead read) => _reads.Enqueue(read);

    /// <summary>Queues the result of a local read for the host.</summary>
    public void AddResult(ReadState read) => _results.Add(read);

    /// <summary>Queues a local read as dropped.</summary>
    public void AddDropped(ulong context) => _dropped.Add(context);

    /// <summary>Starts a round for all waiting reads.</summary>
    public void StartRound(LogIndex commit)
    {
        LastRound++;
        _openRounds.Enqueue(new ReadRound(LastRound, commit, _reads.Count - _readsInOpenRounds));
        _readsInOpenRounds = _reads.Count;
    }

    /// <summary>
    /// Removes the oldest open round if its number is at most <paramref name="confirmed"/>. Confirming a round also
    /// confirms all earlier rounds. The caller must then call <see cref="TakeConfirmed"/> once for each read of the
    /// removed round.
    /// </summary>
    public bool TryConfirm(ulong confirmed, out ReadRound round)
    {
        round = default;
        return _openRounds.TryPeek(out ReadRound oldest) && oldest.Number <= confirmed
            && _openRounds.TryDequeue(out round);
    }

    /// <summary>Removes the next read of the confirmed round.</summary>
    public WaitingRead TakeConfirmed()
    {
        Invariant.Holds(_readsInOpenRounds > 0, $"a read is confirmed, but all {_reads.Count} still wait for a round");
        _readsInOpenRounds--;
        return _reads.Dequeue();
    }

    /// <summary>
    /// Drops all pending reads when leadership ends. Local reads are reported as dropped, and followers retry their
    /// reads after a timeout.
    /// </summary>
    public void DropAll(ReplicaId self)
    {
        foreach (WaitingRead read in _reads)
        {
            if (read.From == self) { _dropped.Add(read.Context); }
        }

        _openRounds.Clear();
        _reads.Clear();
        _readsInOpenRounds = 0;
    }

    /// <summary>Takes the results for the host. The spans are valid until the next call.</summary>
    public void TakeOutput(out ReadOnlySpan<ReadState> results, out ReadOnlySpan<ulong> dropped)
    {
        RaftCore.SwapBuffers(ref _results, ref _takenResults);
        RaftCore.SwapBuffers(ref _dropped, ref _takenDropped);
        results = CollectionsMarshal.AsSpan(_takenResults);
        dropped = CollectionsMarshal.AsSpan(_takenDropped);
    }
}
