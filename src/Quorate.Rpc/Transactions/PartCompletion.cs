using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>Lets the planners finish their work between the commit of a transaction and its answer.</summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="planning">Knows the planners.</param>
internal sealed class PartCompletion(INodeClient node, DoorScheduler scheduler, PartPlanning planning)
{
    /// <summary>Returns the outcome for the client, which is Unknown if that work is not done in time.</summary>
    public async ValueTask<TransactionOutcome> RunAsync(TransactionOutcome outcome, ImmutableArray<PlannedPart> plan)
    {
        if (outcome.Status != TransactionStatus.Done || node.Level < FeatureLevel.ShardPlanners) { return outcome; }
        ShardId? coordinator = outcome.Results.IsEmpty ? TransactionAttempt.CoordinatorOf(plan).Shard : null;
        ImmutableArray<PartResult> results = outcome.Results.IsEmpty
            ? [.. plan.Select(static part => new PartResult(part.Label, default))]
            : outcome.Results;
        var running = new List<Task<bool>>();
        foreach (PartResult result in results)
        {
            if (PartLabel.Decode(result.Label.Span) is not { } label) { continue; }
            coordinator ??= label.Shard;
            if (planning.PlannerOf(label.Machine) is IShardPlanner planner
                && node.Keyspaces.Find(label.Shard) is { } keyspace)
            {
                var part = new CommittedPart(keyspace, label.Shard, coordinator.Value, result.Bytes);
                if (planner.NeedsCompletion(part)) { running.Add(CompleteAsync(planner, part)); }
            }
        }

        bool isDone = true;
        foreach (Task<bool> one in running) { isDone &= await one.ConfigureAwait(false); }
        return isDone ? outcome : new(TransactionStatus.Unknown, []);
    }

    private async Task<bool> CompleteAsync(IShardPlanner planner, CommittedPart part)
    {
        using var wait = new LockWait(node, scheduler);
        var shards = new PlannerShards(node, planner, CancellationToken.None);
        while (true)
        {
            try { return await planner.CompleteAsync(part, shards, wait).ConfigureAwait(false); }
            catch (PartRefusedException)
            {
                if (!await wait.PauseAsync(locked: null).ConfigureAwait(false)) { return false; }
            }
        }
    }
}
