using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Completes what no request has completed, on the leader of a sharded keyspace's first shard: it copies topics, and
/// sends the markers of transactions that have timed out or whose member has failed.
/// </summary>
internal sealed class CompletionJob(KafkaKeyspace keyspace) : IShardJob
{
    /// <summary>The name under which its failures are reported.</summary>
    public const string TaskName = "kafka-shards";

    private const int MaxSending = 1000;

    private readonly Dictionary<string, Task<bool>> _sending = new(StringComparer.Ordinal);
    private HashSet<(string Id, long Turn)> _seen = [];
    private Task<bool> _copying = Task.FromResult(true);
    private (ShardId Shard, Term Term) _checked;
    private LogIndex _idleAt;

    /// <inheritdoc/>
    public Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        if (keyspace.Node.StatusOf(shard) is { } status) { Step(status, stop); }
        return Task.FromResult(false);
    }

    // It waits for no work, so that an unavailable shard delays no other. It throws what earlier work has thrown.
    private void Step(ShardStatus status, CancellationToken stop)
    {
        foreach (string id in _sending.Where(static each => each.Value.IsCompleted).Select(static each => each.Key)
            .ToArray())
        {
            _sending.Remove(id, out Task<bool>? sent);
            sent!.GetAwaiter().GetResult();
        }

        if (_copying.IsCompleted) { CopyTopics(status, stop); }
        if (status.Applied == _idleAt) { return; }
        HashSet<(string Id, long Turn)> pending;
        using (IReadView? view = keyspace.ReadNow())
        {
            if (view is null) { return; }
            pending =
            [
                .. ConfirmMarkers.Pending(view).Select(id => (id, TransactionQueries.Find(view, id)?.Turn ?? 0)),
            ];
            bool isIdle = pending.Count == 0 && !TopicSync.Read(view).IsStale && TopicLog.Read(view).Count == 0;
            _idleAt = isIdle ? view.AppliedIndex : default;
        }

        // The member that serves EndTxn sends the markers itself, so this waits for one interval.
        foreach ((string id, _) in pending.Where(_seen.Contains))
        {
            if (_sending.Count < MaxSending && !_sending.ContainsKey(id))
            {
                _sending[id] = TurnSender.EndAsync(keyspace, id, stop);
            }
        }

        _seen = pending;
    }

    // A new leader asks all shards how far they are, since a restore or a recovery may have set some of them back.
    private void CopyTopics(ShardStatus status, CancellationToken stop)
    {
        (Task<bool> last, _copying) = (_copying, Task.FromResult(false));
        bool checksShards = !last.GetAwaiter().GetResult() || _checked != (status.Shard, status.Term);
        _checked = (status.Shard, status.Term);
        _copying = checksShards || status.Applied != _idleAt
            ? TopicCopier.CopyAsync(keyspace, checksShards, stop)
            : last;
    }
}
