using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Plans a part of <c>POST /v1/transactions</c> in which a command has keys of several slots. The whole part runs as a
/// draft, and each shard gets a <see cref="DraftedPart"/>. Drafts.md describes the design.
/// </summary>
internal sealed class PartDrafter
{
    private const int MaxTurnKeys = 2000;

    private static readonly TimeSpan MaxMemoryWait = TimeSpan.FromSeconds(2);

    private readonly RedisKeyspace _keyspace;
    private readonly MemoryShare _memory;
    private readonly PartRequest _request;
    private readonly DraftJob _job;
    private readonly KeyReservation _keys;
    private readonly ByteWriter _results = new();
    private readonly int _slot;
    private bool _lacksMemory;

    /// <summary>Prepares the draft.</summary>
    /// <param name="keyspace">The keyspace in this member's door.</param>
    /// <param name="request">The request.</param>
    /// <param name="steps">Its conditions and then its operations, which the user may run.</param>
    /// <param name="user">The sender's user.</param>
    /// <param name="memory">Gets the draft's memory.</param>
    public PartDrafter(
        RedisKeyspace keyspace, PartRequest request, PartStep.Command[] steps, AccessUser user, MemoryShare memory)
    {
        List<Arguments> commands = [.. steps.Select(static step => step.Words)];
        if (commands.Sum(static words => (long)words.Length) > TransactionLimits.MaxBytes)
        {
            throw new PartRefusedException(
                $"The keys and values exceed {TransactionLimits.MaxBytes >> 20} MiB. Divide the transaction.")
            {
                IsTooLarge = true,
            };
        }

        (_keyspace, _request, _memory, _slot) = (keyspace, request, memory, SlotOf(commands));
        commands.ForEach(words => keyspace.RecentScripts.Note(CommandTable.Resolve(words)!, words));
        commands = keyspace.RecentScripts.Expand(commands, user);
        var part = new RedisPart(lastSlot: 0) { IsStrict = true };
        part.Steps.AddRange(steps.Zip(commands, static (step, words) => step with { Words = words }));
        _keys = KeyReservation.Of(part, request.Keyspace, keyspace.Budgets);
        _job = new(commands, new(_results), user) { Part = part, Budgets = keyspace.Budgets, TryHold = TryHold };
    }

    /// <summary>Runs the draft, with more memory until it fits.</summary>
    /// <exception cref="PartRefusedException">A shard is unavailable or full, or the member lacks memory.</exception>
    public async ValueTask<ImmutableArray<ShardPlan>> PlanAsync()
    {
        await _keyspace.Configuration.LookAsync().ConfigureAwait(false);
        for (long allowance = CrossSlotJob.FreeBytes; ; await WaitForMemoryAsync(allowance).ConfigureAwait(false))
        {
            _lacksMemory = false;
            var run = new CrossSlotRun(_keyspace, [new(_job, allowance)]);
            CommitResult result =
                await run.DraftPartAsync(_request.Keyspace, _request.IsReserved ? _keys : null).ConfigureAwait(false);
            if (result.Status != TransactionStatus.LacksMemory) { return PlansOf(result, run); }
            _job.Clear();
            if (_lacksMemory) { continue; }
            if (JobMemory.AllowanceAfter(allowance, _keyspace) is not { } larger) { return PlansOf(result, run); }
            allowance = larger;
        }
    }

    // The slot decides where a client id is stored, so it depends only on the request. As the coordinator, the first
    // shard runs PUBLISH before any other shard shows the transaction's writes.
    private static int SlotOf(List<Arguments> commands) =>
        commands.Exists(static words => CommandTable.Resolve(words)!.Name == "publish")
            ? 0
            : commands.SelectMany(static words => CommandKeys.Of(CommandTable.Resolve(words)!, words)
                .Select(key => KeySlot.Of(words[key.Place]))).First();

    private bool TryHold(long bytes) => !(_lacksMemory = !JobMemory.TryHold(_memory, held: 0, bytes));

    // The request may hold other memory and locks, so it waits only briefly. The driver then plans again.
    private async ValueTask WaitForMemoryAsync(long allowance)
    {
        using var limit = new CancellationTokenSource(MaxMemoryWait, _keyspace.Scheduler);
        _memory.Shrink(0);
        try
        {
            await _memory.GrowAsync(JobMemory.CostOf(allowance), limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            throw new PartRefusedException("The member has too little free memory.", TransactionStatus.Unavailable);
        }
    }

    private ImmutableArray<ShardPlan> PlansOf(CommitResult result, CrossSlotRun run)
    {
        (TransactionStatus status, ReadOnlyMemory<byte> results) = OutcomeOf(result);
        Keyspace sharded = _request.Keyspace;
        ShardId lead = sharded.ShardOf(_slot);

        // A refusal that the shards have confirmed depends on no key any more.
        bool isFinal = !_request.IsReserved && status is TransactionStatus.ConditionFailed or TransactionStatus.Invalid;
        var locks = (isFinal ? [] : _keys.Parts(sharded))
            .ToDictionary(static part => part.Shard, static part => part.Payload);
        var effects = run.Parts.ToDictionary(static part => part.Shard, static part => part.Payload);
        return
        [
            .. sharded.Groups
                .Where(one => one.Shard == lead || locks.ContainsKey(one.Shard) || effects.ContainsKey(one.Shard))
                .OrderBy(one => one.Shard != lead).Select(PlanOf),
        ];

        ShardPlan PlanOf(KeyspaceGroup group)
        {
            bool isLead = group.Shard == lead;
            var part = new DraftedPart(
                isLead || status == TransactionStatus.Aborted ? status : TransactionStatus.Done,
                isLead ? results : default, effects.GetValueOrDefault(group.Shard, DraftedPart.NoEffects(group)))
            {
                Publishes = run.Publishes && group.Shard == sharded.Shard,
            };
            return new(
                new(group.Shard, part.Encode())
                {
                    Slot = isLead ? _slot : group.Slots.First,
                    Locks = locks.GetValueOrDefault(group.Shard).ToArray(),
                    WrittenKeys = isLead && !isFinal
                        ? [.. _keys.WrittenHashes.Take(MaxTurnKeys).Select(hash => hash ^ sharded.Shard.Value)]
                        : [],
                },
                [.. Enumerable.Range(0, isLead ? _request.Conditions.Length : 0)],
                [.. Enumerable.Range(0, isLead ? _request.Operations.Length : 0)]);
        }
    }

    // A refusal goes to the shards too, because an earlier request with the same id may have committed.
    private (TransactionStatus Status, ReadOnlyMemory<byte> Results) OutcomeOf(CommitResult result) =>
        result.Status switch
        {
            TransactionStatus.Done when _job.PartStatus == TransactionStatus.Done =>
                (TransactionStatus.Done, RedisPart.RepliesIn(_results.WrittenMemory)),
            TransactionStatus.Done => (_job.PartStatus, _results.WrittenMemory),
            TransactionStatus.Invalid or TransactionStatus.LacksMemory =>
                (TransactionStatus.Invalid, Encoding.UTF8.GetBytes(result.Error)),
            TransactionStatus.ConditionFailed or TransactionStatus.Conflict => (TransactionStatus.Aborted, default),
            TransactionStatus.NoSpace => throw new PartRefusedException("", TransactionStatus.NoSpace),
            _ => throw new PartRefusedException(
                "A shard has no leader, is overloaded, or is being split.", TransactionStatus.Unavailable),
        };
}
