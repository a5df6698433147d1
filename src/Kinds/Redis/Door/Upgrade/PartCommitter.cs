using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>Commits the steps of one session's transactions by two-phase commit, one transaction at a time.</summary>
/// <param name="session">The session.</param>
internal sealed class PartCommitter(RedisSession session)
{
    private static readonly TimeSpan MaxSettleWait = TimeSpan.FromSeconds(1);

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private TaskCompletionSource? _settling;

    /// <summary>
    /// Waits until the participants of the last transaction have applied it. Locks would make most commands wait
    /// anyway, but SCAN, KEYS and DBSIZE must see the session's own writes too.
    /// </summary>
    public async ValueTask WaitForSettleAsync()
    {
        (Task? settling, _settling) = (_settling?.Task, null);
        if (settling is not { IsCompleted: false }) { return; }
        await settling.WaitAsync(MaxSettleWait, _keyspace.Scheduler)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Commits a transaction.</summary>
    /// <param name="divide">Assigns each step to a shard of the keyspace. It is called again after a split.</param>
    public async ValueTask<CommitResult> CommitAsync(Action<Keyspace, Action<KeyspaceGroup, PartStep>> divide)
    {
        var parts = new OrderedDictionary<ShardId, RedisPart>();
        (Keyspace? believed, bool hasMoved, int moves) = (null, false, 0);
        CommitResult? refusal = null;
        var settles = new Dictionary<TransactionCommand, TaskCompletionSource>(ReferenceEqualityComparer.Instance);
        var request = new TransactionRequest(PlanAsync)
        {
            BeforeRound = BeforeRound,
            AfterRound = AfterRound,
            Memory = new(session.Output.Client.Replies, session.Stops),
        };
        TransactionOutcome outcome = await _keyspace.Driver.RunAsync(request).ConfigureAwait(false);
        return refusal ?? ResultOf(outcome, parts);

        async ValueTask<TransactionPlan> PlanAsync()
        {
            if (hasMoved && !await _keyspace.WaitForSplitAsync(believed, moves++).ConfigureAwait(false))
            {
                return Refuse(CommitResult.GivenUp(TransactionStatus.Moved));
            }

            if (!_keyspace.TryFind(out _, out string objection) || _keyspace.Sharded is not { } keyspace)
            {
                return Refuse(new(TransactionStatus.Moved, objection.Length > 0 ? objection : CommandSlot.Elsewhere));
            }

            (believed, hasMoved) = (keyspace, false);
            parts.Clear();
            divide(keyspace, (group, step) => PartOf(parts, keyspace, group).Steps.Add(step));
            if (parts.Count == 0) { return Refuse(new(TransactionStatus.Done) { Replies = [] }); }
            ImmutableArray<PlannedPart> planned =
            [
                .. parts.Select(static (one, place) =>
                    new PlannedPart(one.Key, one.Value.Encode()) { Label = new[] { (byte)place } }),
            ];
            return planned.Length <= TransactionLimits.MaxShards
                && planned.Sum(static part => (long)part.Payload.Length) <= TransactionLimits.MaxBytes
                    ? new(planned)
                    : Refuse(new(
                        TransactionStatus.Invalid,
                        $"ERR a transaction across slots is limited to {TransactionLimits.MaxBytes >> 20} MiB and "
                        + $"{TransactionLimits.MaxShards} shards; split it, or give its keys one hash tag"));
        }

        TransactionPlan Refuse(CommitResult result)
        {
            refusal = result;
            return new([], new(TransactionStatus.Invalid, []));
        }

        ValueTask BeforeRound(ImmutableArray<ShardCommand> commands)
        {
            if (commands[0].Command is TransactionCommand.Settle settle)
            {
                lock (settles) { settles[settle] = _settling = new(); }
            }

            return default;
        }

        void AfterRound(ImmutableArray<ShardCommand> commands, TransactionReply[] replies, long began)
        {
            TaskCompletionSource? settled;
            lock (settles) { settles.Remove(commands[0].Command, out settled); }
            if (settled is not null) { settled.SetResult(); }
            else { hasMoved |= Array.Exists(replies, static one => one.Status == TransactionStatus.Moved); }
        }
    }

    private static CommitResult ResultOf(TransactionOutcome outcome, OrderedDictionary<ShardId, RedisPart> parts)
    {
        switch (outcome.Status)
        {
            case TransactionStatus.Done:
                return new(outcome.Status)
                {
                    Replies = outcome.Results.IsEmpty ? null : outcome.Results.ToDictionary(
                        one => parts.GetAt(one.Label.Span[0]).Key, static one => RedisPart.RepliesIn(one.Bytes)),
                };
            case TransactionStatus.ConditionFailed:
                return new(outcome.Status)
                {
                    // The conditions of WATCH are the first steps of each part.
                    IsWatchBroken = outcome.Results.Any(one => FailedConditions.Read(one.Bytes.Span)
                        .Exists(place => parts.GetAt(one.Label.Span[0]).Value.Steps[place] is PartStep.Watched)),
                };
            case TransactionStatus.Invalid or TransactionStatus.Denied:
                string reason = Encoding.UTF8.GetString(outcome.Results[0].Bytes.Span);
                return new(outcome.Status, reason is [_, >= 'A' and <= 'Z', ..] ? reason : $"ERR {reason}");
            case TransactionStatus.NoSpace:
                return CommitResult.NoSpace;
            default:
                return outcome.IsTransient ? CommitResult.GivenUp(outcome.Status) : new(TransactionStatus.Unknown);
        }
    }

    private RedisPart PartOf(OrderedDictionary<ShardId, RedisPart> parts, Keyspace keyspace, KeyspaceGroup group)
    {
        if (parts.TryGetValue(group.Shard, out RedisPart? part)) { return part; }
        part = new(group.Slots.Last) { Protocol = session.Protocol, Origin = session.Tracking.Origin };
        part.SetUser(session.Access.Caller, isLookedUp: group.Shard == keyspace.Shard, isNew: false);
        return parts[group.Shard] = part;
    }
}
