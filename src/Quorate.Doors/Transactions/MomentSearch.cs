using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Carries the messages of <see cref="BackupMoment"/>.</summary>
internal static class MomentSearch
{
    /// <summary>How long one round may take.</summary>
    public static readonly TimeSpan RoundTime = TimeSpan.FromMilliseconds(TransactionLimits.GateMilliseconds);

    private static readonly TimeSpan DrainPause = TimeSpan.FromMilliseconds(5);

    /// <summary>Reads all shards linearizably, and gives up the views of the previous round.</summary>
    /// <param name="owner">The owner of the gates.</param>
    /// <param name="keeps">True if this round's views may be the result, so that the caller must keep them.</param>
    /// <param name="stop">Ends the round.</param>
    public delegate Task<ImmutableArray<GateView?>> Round(ulong owner, bool keeps, CancellationToken stop);

    /// <summary>Makes one attempt, and returns its last state: done or failed. The gates are open again.</summary>
    public static async Task<BackupMoment> RunAsync(
        INodeClient node, DoorScheduler scheduler, ImmutableArray<ShardId> shards, Round read, CancellationToken stop)
    {
        var moment = new BackupMoment();
        ulong owner = scheduler.NextRandom() | 1;
        try
        {
            while (moment.Step is not (MomentStep.Done or MomentStep.Failed))
            {
                using var round = new CancellationTokenSource(RoundTime, scheduler);
                using CancellationTokenRegistration stopped = stop.Register(round.Cancel);
                if (moment.Step is MomentStep.CloseToParts or MomentStep.CloseToWrites)
                {
                    var close = new TransactionCommand.CloseGate(
                        owner, moment.Step == MomentStep.CloseToParts ? GateLevel.Prepare : GateLevel.Write);
                    moment.Closed(await SendAsync(node, shards, close, round.Token).ConfigureAwait(false));
                    continue;
                }

                moment.Saw(await read(owner, moment.Step == MomentStep.Pin, round.Token).ConfigureAwait(false));
                if (moment.Step is MomentStep.AwaitParts or MomentStep.Read)
                {
                    await scheduler.DelayAsync(DrainPause, stop).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            // A gate that this does not reach opens by itself.
            using var limit = new CancellationTokenSource(RoundTime, scheduler);
            await SendAsync(node, shards, new TransactionCommand.OpenGate(owner), limit.Token).ConfigureAwait(false);
        }

        return moment;
    }

    /// <summary>What a view of this member shows to a search.</summary>
    public static GateView ViewOf(IReadView view, ulong owner)
    {
        Gate gate = TransactionHead.Read(view).Gates.FirstOrDefault(one => one.Owner == owner);
        return new(gate.Owner == owner ? gate.Level : null, gate.ChangedIn, PreparedPart.ReadAll(view).Count);
    }

    private static async Task<ImmutableArray<bool>> SendAsync(
        INodeClient node, ImmutableArray<ShardId> shards, TransactionCommand command, CancellationToken stop)
    {
        TransactionReply[] replies = await node
            .SendAsync([.. shards.Select(shard => new ShardCommand(shard, command))], stop).ConfigureAwait(false);
        return [.. replies.Select(static reply => reply.Status == TransactionStatus.Done)];
    }
}
