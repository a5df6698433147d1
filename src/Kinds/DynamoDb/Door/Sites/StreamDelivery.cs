using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>The job of a site's leader that delivers the logged changes to the streams in the first shard.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class StreamDelivery(TableKeyspace keyspace) : IShardJob
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private long _checkedAt = keyspace.Scheduler.GetTimestamp();
    private (LogIndex? First, LogIndex? Site) _unawaitedAt;

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        if (map.SiteOf(shard) is null) { return true; }
        LocalSite site = keyspace.Sites.Local(shard);
        while (!stop.IsCancellationRequested
            && site.Look(view => DeliverRecords.Next(view, site.IsCaughtUp)) is var (command, position))
        {
            TableReply? reply =
                await keyspace.Shards.TryProposeAsync(map.Shard, NewsOf(command, map), stop).ConfigureAwait(false);
            bool isNoted =
                reply?.Status == ReplyStatus.Ok && await site.TendAsync(delivered: position).ConfigureAwait(false);
            if (!isNoted || command.IsComplete) { break; }
        }

        if (AwaitedConfirmation(site, map) is { } confirmation)
        {
            await keyspace.Shards.TryProposeAsync(map.Shard, confirmation, stop).ConfigureAwait(false);
        }

        return false;
    }

    // Records expire only after all sites have delivered again, so a site without changes must say that it has none.
    private DeliverRecords? AwaitedConfirmation(LocalSite site, Keyspace map)
    {
        if (keyspace.Scheduler.GetElapsedTime(_checkedAt) < CheckInterval) { return null; }
        _checkedAt = keyspace.Scheduler.GetTimestamp();
        using IReadView? first = keyspace.ShardClient.OpenNow(map.Shard);
        (LogIndex?, LogIndex?) now = (first?.AppliedIndex, keyspace.Node.StatusOf(site.Shard)?.Applied);
        if (first is null || now == _unawaitedAt || !site.IsCaughtUp
            || site.Look(DeliverRecords.Confirmation) is not { } confirmation)
        {
            return null;
        }

        bool isAwaited = StreamSources.WaitFor(first, ShardClock.Read(first), site.Shard, confirmation.Roster);
        _unawaitedAt = isAwaited ? default : now;
        return isAwaited ? confirmation : null;
    }

    // Every site delivers every change, and only the first copy needs to go through the log.
    private DeliverRecords NewsOf(DeliverRecords command, Keyspace map)
    {
        using IReadView? first = keyspace.ShardClient.OpenNow(map.Shard);
        return first is null ? command : command.Without(first);
    }
}
