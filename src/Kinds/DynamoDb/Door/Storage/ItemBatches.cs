using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Divides a batch among the shards, which work in parallel and fail independently.</summary>
internal static class ItemBatches
{
    private const int MaxCommandBytes = 1024 * 1024;

    /// <inheritdoc cref="ITableStore.WriteBatchAsync"/>
    public static async ValueTask<TableReply[]> WriteAsync(TableCall call, ImmutableArray<TableWrite> writes)
    {
        return await RunAsync(call, [.. writes.Select(static write => write.Slot)], SendAsync).ConfigureAwait(false);

        async Task<ImmutableArray<TableReply>> SendAsync(ShardId shard, int[] places, int pending)
        {
            WriteBatch command = FirstCommand(writes, places);
            return (await call.Keyspace.Shards.ProposeAsync(shard, command, call).ConfigureAwait(false))
                .Checked().Results;
        }
    }

    /// <summary>Returns a command with the writes at the first places. Its size bounds that of its copies.</summary>
    public static WriteBatch FirstCommand(ImmutableArray<TableWrite> writes, int[] places)
    {
        var batch = new List<ItemWrite>();
        for (int bytes = 0; batch.Count < places.Length && bytes < MaxCommandBytes;)
        {
            batch.Add(writes[places[batch.Count]].Write);
            bytes += batch[^1].Item.Encoded.Length;
        }

        return new([.. batch]);
    }

    /// <inheritdoc cref="ITableStore.GetBatchAsync"/>
    public static async ValueTask<BatchItem[]> GetAsync(TableCall call, ImmutableArray<TableKey> keys)
    {
        byte[][] rows = [.. keys.Select(static key => key.Table.RowOf(key.Key))];
        ReadLevel level = call.LevelOf(keys.Any(static key => key.IsConsistent));
        long room = GetItems.MaxBatchBytes;
        int[] slots = [.. rows.Select(static row => TableRows.SlotIn(row))];
        TableReply[] replies = await RunAsync(call, slots, ReadAsync).ConfigureAwait(false);
        return [.. replies.Select(static reply => new BatchItem(reply.Status == ReplyStatus.Ok, reply.Item))];

        // Each shard gets a share of the remaining room, so that parallel reads do not collect much more than fits.
        async Task<ImmutableArray<TableReply>> ReadAsync(ShardId shard, int[] places, int pending)
        {
            long share = Volatile.Read(ref room) * places.Length / pending;
            if (share <= 0) { return [.. places.Select(static _ => new TableReply(ReplyStatus.Throttled))]; }

            // The answer of another member is copied several times, so it comes in pages.
            var read = new GetItems(
                [.. places.Select(place => rows[place])], (int)Math.Min(share, TableLimits.MaxPageBytes));
            ReadResult result = await call.Keyspace.Shards.ReadAsync(shard, read, level, call).ConfigureAwait(false);
            if (result.Status != ReplyStatus.Ok) { return [.. places.Select(_ => new TableReply(result.Status))]; }
            return
            [
                .. result.Items.Select(item => Interlocked.Add(ref room, -(item?.Size ?? 0)) >= 0
                    ? TableReply.Ok with { Item = item }
                    : new(ReplyStatus.Throttled)),
            ];
        }
    }

    // A shard may answer only for its first places. The others follow in the next round.
    private static async Task<TableReply[]> RunAsync(
        TableCall call, int[] slots, Func<ShardId, int[], int, Task<ImmutableArray<TableReply>>> send)
    {
        var replies = new TableReply?[slots.Length];
        var failures = new DynamoDbException?[slots.Length];
        using var retry = new ShardRetry(call);
        for (int[] pending = [.. Enumerable.Range(0, slots.Length)]; pending.Length > 0;)
        {
            int count = pending.Length;
            await Task.WhenAll(pending.GroupBy(place => retry.ShardOf(slots[place]))
                .Select(shard => AskAsync(shard.Key, [.. shard], count))).ConfigureAwait(false);
            pending = Array.FindAll(pending, place => replies[place]?.Status.IsTransient() ?? true);
            if (pending is [var first, ..] && replies[first] is { } refusal
                && !await retry.PauseAsync(retry.ShardOf(slots[first]), refusal.Status).ConfigureAwait(false))
            {
                break;
            }
        }

        if (Array.Find(failures, one => one?.Outcome == RequestOutcome.Unknown) is { } unknown) { throw unknown; }
        TableReply[] all = [.. replies.Select(static reply => reply ?? new(ReplyStatus.Throttled))];
        return all.Length == 0 || all.Any(static reply => reply.Status == ReplyStatus.Ok)
            ? all
            : throw failures[0] ?? Refusals.Of(all[0].Status, all[0].Message);

        async Task AskAsync(ShardId shard, int[] places, int pending)
        {
            try
            {
                ImmutableArray<TableReply> answers = await send(shard, places, pending).ConfigureAwait(false);
                for (int i = 0; i < places.Length; i++) { replies[places[i]] = answers.ElementAtOrDefault(i); }
            }
            catch (DynamoDbException failure)
            {
                foreach (int at in places) { (replies[at], failures[at]) = (new(ReplyStatus.Throttled), failure); }
            }
        }
    }
}
