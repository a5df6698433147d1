using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Shards;

/// <summary>Delivers what no write has waited for, repeats failed deliveries, and trims a shard's outbox.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class OutboxJob(TableKeyspace keyspace) : IShardJob
{
    private readonly TableShards _shards = keyspace.Shards;

    /// <inheritdoc/>
    public bool IsDue(ShardStatus status) => keyspace.Current is { IsSharded: true };

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        OutboxHead outbox;
        using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
        {
            if (view is null) { return false; }
            outbox = OutboxHead.Read(view);
            if (outbox.IsIdle) { return true; }

            // Until the map shows this shard's split, it names no receiver for the slots that were given away.
            if (TableHead.Read(view).Slots != map.SlotsOf(shard)) { return false; }
        }

        if (outbox.ParentEnd is { } end)
        {
            await ReleaseAsync(shard, map.ShardOf(outbox.Parent), end, stop).ConfigureAwait(false);
            return false;
        }

        if (keyspace.Indexes.SenderOf(shard) is not { } sender) { return false; }
        long delivered = sender.Advance(map, outbox.End);
        if (delivered > outbox.Delivered)
        {
            await _shards.TryProposeAsync(shard, new TrimOutbox(delivered), stop).ConfigureAwait(false);
        }

        return false;
    }

    private async Task ReleaseAsync(ShardId shard, ShardId parent, long end, CancellationToken stop)
    {
        ReadResult? read =
            await _shards.TryReadAsync(parent, new ReadProgress(), ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (ShardProgress.In(read)?.Outbox.HasDelivered(end) != true) { return; }
        await _shards.TryProposeAsync(shard, new ReleaseOutbox(), stop).ConfigureAwait(false);
    }
}
