using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Door.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>The job of a site's leader: it pulls from every peer, and has the site replaced if it is stale.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class SiteExchange(TableKeyspace keyspace) : IShardJob
{
    private readonly Dictionary<ShardId, Task> _pulls = [];
    private bool _hasBegun;

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        if (map.SiteOf(shard) is null) { return true; }
        LocalSite site = keyspace.Sites.Local(shard);
        if (!_hasBegun)
        {
            site.CaughtUpAt.Clear();
            site.Followed.Clear();
        }

        _hasBegun = true;
        if (!await site.TendAsync(tidies: true).ConfigureAwait(false)) { return false; }
        await ForgetVacantAsync(site).ConfigureAwait(false);
        foreach (SitePeer peer in site.Look(SiteLinks.Of)?.Peers ?? [])
        {
            if (_pulls.GetValueOrDefault(peer.Id) is { IsCompleted: false }) { continue; }
            if (_pulls.Remove(peer.Id, out Task? ended)) { await ended.ConfigureAwait(false); }
            _pulls[peer.Id] = FollowAsync(site, peer.Id, stop);
        }

        if (site.Look(static view => SiteLinks.Of(view).MayBeReplaced(SiteHead.Of(view))))
        {
            await keyspace.Node.ReplaceSiteAsync(shard).ConfigureAwait(false);
        }

        return false;
    }

    // A vacant site never returns under its id, so no tombstone, logged change or stream record has to wait for it.
    private async Task ForgetVacantAsync(LocalSite site)
    {
        if (!keyspace.HasSiteQuorums() || site.Look(SiteLinks.Of) is not { } links
            || !links.Peers.Any(peer => keyspace.Node.HasLostAllHosts(peer.Id)))
        {
            return;
        }

        // Only a report has the members and the map of one moment.
        if (await keyspace.Node.PlacementsAsync().ConfigureAwait(false) is not { } report
            || report.Keyspaces.Find(site.Shard) is not { } map || map.SiteOf(site.Shard) is not { } own)
        {
            return;
        }

        SiteHealth census = report.SiteHealthOf(map);
        IEnumerable<KeyspaceSite> kept = map.Sites.Where(one => !census.HasNoMembers(one));
        var roster = new SiteRoster(map.SitesVersion, [.. kept.Select(static one => one.Shard)]);
        if (census.HasNoMembers(own) || !roster.Replaces(links.Roster)) { return; }
        await site.TryProposeAsync(new TendSite(site.Shard, own.IsAddedLater, roster)).ConfigureAwait(false);
    }

    // It ends at the first failure, and the next run of the job starts it again.
    private async Task FollowAsync(LocalSite site, ShardId peer, CancellationToken stop)
    {
        site.CaughtUpAt.TryAdd(peer, keyspace.Scheduler.GetTimestamp());
        long term = site.LeaderTerm;
        while (term != 0 && site.LeaderTerm == term && !stop.IsCancellationRequested)
        {
            if (await PullAsync(site, peer, stop).ConfigureAwait(false) is not { } batch) { return; }
            if (batch is { Cursor.IsAtEnd: true, IsServing: true }) { site.Followed[peer] = true; }
            if (batch.Cursor.IsAtEnd) { site.CaughtUpAt[peer] = keyspace.Scheduler.GetTimestamp(); }
            if (batch.Cursor.Seen.IsEmpty) { return; } // The peer does not show its feed yet.
        }
    }

    // Returns the batch if it was merged.
    private async Task<FeedBatch?> PullAsync(LocalSite site, ShardId peer, CancellationToken stop)
    {
        if (site.Look(view => FeedRequest.Of(view, peer, FeedBatch.MaxChanges)) is not { } request) { return null; }
        ReadOnlyMemory<byte> question = SiteClient.Question(SiteQuestion.Pull, request.Write);
        QueryResult<ReadOnlyMemory<byte>> answer =
            await keyspace.Sites.AskAsync(peer, question, stop).ConfigureAwait(false);
        if (answer.Outcome != RequestOutcome.Done)
        {
            site.Followed.TryRemove(peer, out _);
            return null;
        }

        FeedBatch batch = Fields.Whole(answer.Value.Span, FeedBatch.Read);
        if (site.Look(view => request.ToCommand(batch, view)) is not { } merge) { return batch; }
        TableReply? reply = await site.TryProposeAsync(merge).ConfigureAwait(false);
        if (reply?.Status == ReplyStatus.CatalogueBehind && keyspace.Current is { } map)
        {
            // The catalogue's own shard may have no quorum on this side of a partition.
            await new CatalogueCopier(keyspace, map).CopyBetweenAsync(peer, site.Shard, stop)
                .ConfigureAwait(false);
        }

        return reply?.Status == ReplyStatus.Ok ? batch : null;
    }
}
