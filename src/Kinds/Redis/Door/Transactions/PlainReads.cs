using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>Takes the views of a <see cref="PlainRead"/> from this member's replicas. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class PlainReads(RedisKeyspace keyspace) : IInlineCaller
{
    private readonly ConcurrentDictionary<ShardId, HeadCache> _heads = [];

    /// <summary>Answers a job that only reads. Returns null if it needs a draft.</summary>
    public ValueTask<CommitResult?> TryRunAsync(CrossSlotJob job) =>
        job is { MayWrite: false, Allowance: <= CrossSlotJob.FreeBytes, Draft.Watched: null }
        && keyspace.TryFind(out _, out _) && keyspace.Sharded is { } sharded
        && PlainRead.Plan(job.Draft, sharded) is { } read
            ? RunAsync(read)
            : default;

    private async ValueTask<CommitResult?> RunAsync(PlainRead read)
    {
        try
        {
            if (!TryTakeMarks(read)) { return null; }
            ValueTask<ReadResult>[] opening = RequestViews(read);
            RequestOutcome outcome = RequestOutcome.Done;
            for (int i = 0; i < opening.Length; i++)
            {
                ReadResult opened = await opening[i].ConfigureAwait(false);
                (read.Shards[i].View, read.Shards[i].Clock) = (opened.View, opened.Clock);
                if (opened.View is null) { outcome = opened.Outcome; }
            }

            await new ThreadChange(keyspace.Scheduler.HasThreads);

            // A draft asks a busy replica again, and follows one that has left. Otherwise it would only wait once more.
            if (outcome is RequestOutcome.TooBusy or RequestOutcome.NoShard) { return null; }
            if (outcome != RequestOutcome.Done) { return CommitResult.Unread(outcome); }
            ulong seed = (ulong)keyspace.Scheduler.GetTimestamp();
            if (!read.TryRun(HeadsOf, keyspace.UnixMilliseconds, seed, CrossSlotJob.FreeBytes)) { return null; }
        }
        catch (CorruptFileException)
        {
            return null; // The draft reports the damaged shard.
        }
        finally
        {
            foreach (ReadShard shard in read.Shards)
            {
                shard.Mark?.Recycle();
                shard.View?.Recycle();
            }
        }

        foreach (ReadShard shard in read.Shards)
        {
            if (!await keyspace.Messages.TryCompleteReadAsync(shard.Group.Shard, shard.UsedSlots).ConfigureAwait(false))
            {
                return CommitResult.GivenUp(TransactionStatus.Unavailable);
            }
        }

        return CommitResult.Done;
    }

    private HeadCache HeadsOf(ShardId shard) => _heads.GetOrAdd(shard, static _ => new());

    private bool TryTakeMarks(PlainRead read)
    {
        foreach (ReadShard shard in read.Shards)
        {
            shard.Mark = keyspace.IsRemote(shard.Group.Shard) ? null : keyspace.ShardClient.OpenNow(shard.Group.Shard);
            if (shard.Mark is null) { return false; }
        }

        return true;
    }

    // One turn of the loop takes all requests, and its thread collects the views, so the pool is woken only once.
    private ValueTask<ReadResult>[] RequestViews(PlainRead read)
    {
        var opening = new ValueTask<ReadResult>[read.Shards.Count];
        bool hadMore = DoorThread.HasMoreRequests;
        for (int i = 0; i < opening.Length; i++)
        {
            DoorThread.HasMoreRequests = hadMore || i < opening.Length - 1;
#pragma warning disable CA2012 // The caller awaits each once.
            opening[i] = keyspace.ShardClient.OpenAsync(read.Shards[i].Group.Shard, ReadLevel.Linearizable, this);
#pragma warning restore CA2012
        }

        return opening;
    }
}
