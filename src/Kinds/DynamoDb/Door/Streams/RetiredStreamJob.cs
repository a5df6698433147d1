using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Door.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>The job of the first shard's leader that deletes retired streams after 24 hours, or at the quota.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class RetiredStreamJob(TableKeyspace keyspace) : IShardJob
{
    private LogIndex? _applied;
    private long _revision;
    private TableDefinition? _oldest;

    // A minority of wrong clocks cannot advance this time.
    private bool IsOldestDue => _oldest?.Retirement is { } end
        && (end.Due <= keyspace.Node.MajorityReachedTime.ToUnixTimeMilliseconds() || IsOverQuota);

    // No request deletes a retired stream, so users could not free its space otherwise.
    private bool IsOverQuota => keyspace.Node.Level >= FeatureLevel.StreamQuotas
        && keyspace.Current is { } map && keyspace.Node.IsOverQuota(map.Shard);

    /// <inheritdoc/>
    public bool IsDue(ShardStatus status) =>
        status.Shard == keyspace.Current?.Shard && (status.Applied != _applied || IsOldestDue);

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        using (IReadView? view = keyspace.ShardClient.OpenNow(shard))
        {
            if (view is null) { return false; }
            long revision = TableHead.Read(view).Revision;
            if (revision != _revision)
            {
                _oldest = TableQueries.Retired(view).MinBy(static stream => stream.Retirement!.Due);
            }

            (_applied, _revision) = (view.AppliedIndex, revision);
        }

        if (!IsOldestDue) { return _oldest is null; }
        var copier = new CatalogueCopier(keyspace, map);
        if (map.HasOneShard || await copier.ResyncAsync(keyspace.Node.LostMembers.Count, stop).ConfigureAwait(false))
        {
            await keyspace.Shards.TryProposeAsync(shard, new DeleteTable(_oldest!.Id), stop).ConfigureAwait(false);
        }

        return false;
    }
}
