using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Transactions;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Simulation;

/// <summary>
/// Checks two-phase commit across all shards. It follows each command and its reply when the first replica applies the
/// command, which is before any other node can learn the reply.
/// </summary>
internal sealed class TransactionInvariant(SimCluster cluster)
{
    private readonly Dictionary<ShardId, (LogIndex Index, int Position)> _applied = [];
    private readonly Dictionary<(ShardId Shard, AttemptId Attempt), LogIndex> _prepared = [];
    private readonly Dictionary<AttemptId, ImmutableArray<Participant>> _committed = [];
    private readonly HashSet<AttemptId> _closed = []; // Resolve has found no commit record, or Forget has deleted it.
    private readonly Dictionary<ClientId, AttemptId> _ids = [];

    /// <summary>A machine has applied a command.</summary>
    /// <param name="shard">Its shard.</param>
    /// <param name="machine">The machine.</param>
    /// <param name="at">The command's entry, and its position in the entry.</param>
    /// <param name="payload">The command.</param>
    /// <param name="replies">Ends with the reply.</param>
    /// <param name="start">Where the reply begins.</param>
    public void Applied(
        ShardId shard, IStateMachine machine, (LogIndex Index, int Position) at, ReadOnlySpan<byte> payload,
        ByteWriter replies, int start)
    {
        // It cannot follow logs that have lost their ends. The bank's final check judges those runs.
        if (!Is(payload) || cluster.Recovery is { HasLostWrites: true }) { return; }
        Demand(machine.Transactions!.Counts.Mismatches == 0, shard, "a part gave other results than its trial run");
        (LogIndex index, int position) = _applied.GetValueOrDefault(shard);
        if (at.Index < index || (at.Index == index && at.Position <= position)) { return; }
        _applied[shard] = at;
        TransactionReply reply = TransactionReply.Decode(replies.Written[start..]);
        TransactionCommand? command = Decode(payload);
        cluster.Note(-1, $"{shard} entry {at.Index}: {command} gives {reply.Status}");
        switch (command, reply.Status)
        {
            case (Prepare prepare, TransactionStatus.Done):
                _prepared[(shard, prepare.Attempt)] = reply.PreparedIn;
                break;
            case (Decide decide, TransactionStatus.Done) when !reply.IsRepeated:
                Committed(shard, decide);
                break;
            case (Settle settle, TransactionStatus.Done):
                foreach (Settlement one in settle.Attempts) { Settled(shard, one); }
                break;
            case (Resolve resolve, TransactionStatus.Aborted or TransactionStatus.Forgotten):
                bool isAborted = reply.Status == TransactionStatus.Aborted;
                Demand(!isAborted || !_committed.ContainsKey(resolve.Attempt), shard, $"{resolve} hides a commit");
                _closed.Add(resolve.Attempt);
                break;
            case (Forget forget, TransactionStatus.Done):
                foreach (AttemptId attempt in forget.Attempts) { Forgotten(shard, attempt); }
                break;
        }
    }

    /// <summary>A machine is about to give slots away.</summary>
    /// <param name="shard">Its shard.</param>
    /// <param name="machine">The machine.</param>
    public void Splits(ShardId shard, IStateMachine machine) =>
        Demand(machine.Transactions is not { Counts.Prepared: > 0 }, shard, "it is split while a part is prepared");

    private void Committed(ShardId shard, Decide decide)
    {
        AttemptId attempt = decide.Attempt;
        Demand(!_closed.Contains(attempt), shard, $"{attempt} commits after it was aborted or forgotten");
        if (!_committed.TryAdd(attempt, decide.Participants)) { return; }
        foreach (Participant part in decide.Participants)
        {
            Demand(IsPrepared(attempt, part), shard, $"{attempt} commits, but {part.Shard} has discarded its part");
        }

        if (decide.Client is not { } client) { return; }
        Demand(_ids.TryAdd(client.Id, attempt), shard, $"{attempt} commits a client id for the second time");
    }

    private void Settled(ShardId shard, Settlement settlement)
    {
        AttemptId attempt = settlement.Attempt;
        if (!_prepared.Remove((shard, attempt), out LogIndex preparedIn)) { return; }
        bool isCommitted = _committed.GetValueOrDefault(attempt, []).Contains(new(shard, preparedIn));
        Demand(
            isCommitted == (settlement.PreparedIn == preparedIn), shard,
            $"it is told to {(isCommitted ? "discard the committed" : "execute the uncommitted")} part of {attempt}");
    }

    private void Forgotten(ShardId shard, AttemptId attempt)
    {
        _closed.Add(attempt);
        foreach (Participant part in _committed.GetValueOrDefault(attempt, []))
        {
            bool isDeleted = cluster.Created.Find(part.Shard) is not null && !cluster.Shards.Contains(part.Shard);
            Demand(isDeleted || !IsPrepared(attempt, part), shard, $"it forgets {attempt} before {part.Shard} settles");
        }
    }

    private bool IsPrepared(AttemptId attempt, Participant part) =>
        _prepared.GetValueOrDefault((part.Shard, attempt)) == part.PreparedIn;

    private void Demand(bool fact, ShardId shard, string failure) =>
        cluster.Demand(fact, SimCheck.Protocol, $"{shard}: {failure}");
}
