using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Shards;

/// <summary>
/// Completes the changes of tables that no request has completed. The leader of the first shard activates tables. The
/// leader of any other shard or site copies the catalogue from its own member, which needs no quorum of the first.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class CatalogueJob(TableKeyspace keyspace) : IShardJob
{
    private long _settledRevision;

    /// <inheritdoc/>
    public bool IsDue(ShardStatus status) => keyspace.Current is { HasOneShard: false };

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        var copier = new CatalogueCopier(keyspace, map);
        if (shard != map.Shard)
        {
            return RevisionOf(map.Shard) is { } revision && (RevisionOf(shard) >= revision
                || await copier.CopyToAsync(shard, revision, stop).ConfigureAwait(false) is not null);
        }

        if (!await copier.ResyncAsync(keyspace.Node.LostMembers.Count, stop).ConfigureAwait(false)) { return false; }
        if (IsSettled(shard)) { return true; }
        await copier.CopyToAllAsync(stop).ConfigureAwait(false);
        return false;
    }

    private long? RevisionOf(ShardId shard)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        return view is null ? null : TableHead.Read(view).Revision;
    }

    private bool IsSettled(ShardId first)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(first);
        if (view is null) { return false; }
        long revision = TableHead.Read(view).Revision;
        if (revision != _settledRevision && TableQueries.All(view).Exists(CatalogueCopier.IsPending)) { return false; }
        _settledRevision = revision;
        return true;
    }
}
