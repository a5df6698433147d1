using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Carries the messages of <see cref="TransactionRecovery"/> for the shards that this member leads: it settles the
/// parts that their drivers have left behind, and removes old commit records.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="log">Gets a line if a commit has not given the results of its trial.</param>
internal sealed class TransactionReconciler(INodeClient node, DoorScheduler scheduler, INodeLog log)
{
    /// <summary>The name of its background task.</summary>
    public const string TaskName = "transaction-recovery";

    private const int BatchSize = 256;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<ShardId, long> _mismatches = [];
    private long _settled;

    /// <summary>The parts that it has settled.</summary>
    public long Settled => Volatile.Read(ref _settled);

    private LeaderJobs Jobs => field ??= new(node, scheduler, TaskName, AllShards, _ => NewJobs());

    /// <summary>Runs until it is canceled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await scheduler.NextPassAsync(Period, stop).ConfigureAwait(false);
            if (node.Level < FeatureLevel.Transactions) { continue; }
            foreach (ShardId shard in AllShards(node.Keyspaces)) { ReportMismatches(shard); }
            Jobs.StartDue(stop);
        }
    }

    private static IEnumerable<ShardId> AllShards(KeyspaceList list) => list.Shards.Prepend(ShardId.First);

    // Followers report too, because each replica compares its own results.
    private void ReportMismatches(ShardId shard)
    {
        long mismatches = node.StatusOf(shard)?.Transactions.Mismatches ?? 0;
        if (mismatches == 0 || _mismatches.GetValueOrDefault(shard) == mismatches) { return; }
        _mismatches[shard] = mismatches;
        log.Write(
            LogSeverity.Error, "transaction-results-differ", new("shard", (long)shard.Value), new("count", mismatches));
    }

    private IShardJob[] NewJobs()
    {
        Dictionary<ShardId, Task> resolving = [];
        return
        [
            new Job(static counts => counts.Stale > 0, (shard, stop) => ResolveAsync(shard, resolving, stop)),
            new Job(static counts => counts.Records > 0, ForgetAsync),
        ];
    }

    private async ValueTask<List<T>> ReadAsync<T>(ShardId shard, Func<IReadView, List<T>> read, CancellationToken stop)
    {
        using IReadView? view = (await node.ReadAsync(shard, ReadLevel.Local, stop).ConfigureAwait(false)).View;
        return view is null ? [] : read(view);
    }

    // Each coordinator has its own task, so that one without a quorum delays only its own transactions.
    private async Task ResolveAsync(ShardId shard, Dictionary<ShardId, Task> resolving, CancellationToken stop)
    {
        List<PreparedPart> parts = await ReadAsync(shard, TransactionRecovery.StaleParts, stop).ConfigureAwait(false);
        foreach (IGrouping<ShardId, PreparedPart> same in parts.GroupBy(static part => part.Coordinator))
        {
            if (resolving.GetValueOrDefault(same.Key) is { IsCompleted: false }) { continue; }
            resolving[same.Key] = Jobs.GuardAsync(
                shard, () => ResolveAsync(shard, same.Key, [.. same.Select(static one => one.Attempt)], stop), stop);
        }
    }

    private async Task ResolveAsync(ShardId shard, ShardId coordinator, AttemptId[] attempts, CancellationToken stop)
    {
        foreach (AttemptId[] batch in attempts.Chunk(BatchSize))
        {
            TransactionReply[] replies = node.Keyspaces.IsDeleted(coordinator)
                ? [.. batch.Select(static _ => new TransactionReply(TransactionStatus.Aborted))]
                : await node.SendAsync(
                    [.. batch.Select(one => new ShardCommand(coordinator, new TransactionCommand.Resolve(one)))], stop)
                    .ConfigureAwait(false);
            ImmutableArray<Settlement> known =
            [
                .. batch.Zip(replies, (one, reply) => TransactionRecovery.SettlementOf(shard, one, reply))
                    .OfType<Settlement>(),
            ];
            if (known.IsEmpty) { return; }
            TransactionReply settled =
                await node.SendAsync(shard, new TransactionCommand.Settle(known), stop).ConfigureAwait(false);
            if (settled.Status == TransactionStatus.Done) { Interlocked.Add(ref _settled, known.Length); }
        }
    }

    private async Task ForgetAsync(ShardId shard, CancellationToken stop)
    {
        var silent = new HashSet<ShardId>();
        for (AttemptId from = default; !stop.IsCancellationRequested;)
        {
            List<CommitRecord> records = await ReadAsync(
                shard, view => TransactionRecovery.OldRecords(view, from, 4 * BatchSize), stop).ConfigureAwait(false);
            if (records.Count == 0) { return; }
            ImmutableArray<ShardCommand> settles = TransactionRecovery.Settles(records);
            HashSet<ShardId> settled = [.. settles.Select(static one => one.Shard).Where(node.Keyspaces.IsDeleted)];
            settles = settles.RemoveAll(one => settled.Contains(one.Shard) || silent.Contains(one.Shard));
            TransactionReply[] replies = await node.SendAsync(settles, stop).ConfigureAwait(false);
            for (int i = 0; i < replies.Length; i++)
            {
                (replies[i].Status == TransactionStatus.Done ? settled : silent).Add(settles[i].Shard);
            }

            TransactionCommand.Forget forget = TransactionRecovery.Forgetting(records, settled);
            if (!forget.Attempts.IsEmpty) { await node.SendAsync(shard, forget, stop).ConfigureAwait(false); }
            from = records[^1].Attempt with { Sequence = records[^1].Attempt.Sequence + 1 };
        }
    }

    private sealed class Job(Func<TransactionCounts, bool> isDue, Func<ShardId, CancellationToken, Task> run)
        : IShardJob
    {
        public bool IsDue(ShardStatus status) => isDue(status.Transactions);

        public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
        {
            await run(shard, stop).ConfigureAwait(false);
            return false;
        }
    }
}
