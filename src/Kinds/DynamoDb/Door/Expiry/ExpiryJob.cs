using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.DynamoDb.Door.Sites;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Expiry;

/// <summary>Deletes a shard's expired items. While none is due it only reads locally, so the shard can sleep.</summary>
internal sealed class ExpiryJob(TableKeyspace keyspace) : IShardJob
{
    // A search steps over deleted entries until they are compacted. Longer pauses bound its share of a processor.
    private const int PausePerSearchTime = 20;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private readonly VoterClocks _clocks = new(keyspace.ShardClient, keyspace.Scheduler);
    private long _searchedAt;
    private TimeSpan? _pause;
    private (long Revision, List<Sweep> All) _tables = (-1, []);
    private Forecast? _forecast;

    /// <inheritdoc/>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        if (keyspace.Scheduler.GetElapsedTime(_searchedAt) < _pause) { return false; }
        _searchedAt = keyspace.Scheduler.GetTimestamp();
        Queue<Sweep> sweeps = Search(shard, out bool isIdle);
        long ticks = keyspace.Scheduler.GetElapsedTime(_searchedAt).Ticks * PausePerSearchTime;
        _pause = TimeSpan.FromTicks(Math.Clamp(ticks, MinPause.Ticks, MaxPause.Ticks));
        if (sweeps.Count == 0) { return isIdle; }

        // A site that has been away may lack renewals. It may also have only one clock, unlike the first shard.
        if (map.HasSites && !keyspace.MayExpire(map, shard)) { return false; }
        long now = await _clocks.AgreeAsync(map.HasSites ? map.Shard : shard).ConfigureAwait(false);
        while (sweeps.TryDequeue(out Sweep sweep) && !stop.IsCancellationRequested)
        {
            if (Due(shard, sweep, now) is not { IsEmpty: false } entries) { continue; }
            var command = new ExpireItems(sweep.TableId, now, entries);
            SiteDemand? demand = SiteWrites.DemandOf(
                keyspace, map, map.Quorums.Write, entries.Select(static entry => entry.ItemRow), reads: true);
            TableReply? reply = map.HasSites
                ? await keyspace.Sites.Local(shard).TryProposeAsync(command, demand).ConfigureAwait(false)
                : await keyspace.Shards.TryProposeAsync(shard, command, stop).ConfigureAwait(false);
            if (reply is not { Status: ReplyStatus.Ok, Results.Length: > 0 }) { break; }
            sweeps.Enqueue(sweep with { After = entries[reply.Results.Length - 1] });
        }

        return false;
    }

    // This member's clock decides only whether it is worth asking the others.
    private Queue<Sweep> Search(ShardId shard, out bool isIdle)
    {
        isIdle = false;
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        if (view is null) { return []; }
        long now = _clocks.Own;
        if (_forecast is { } known && known.Applied == view.AppliedIndex && known.From <= now && now <= known.Until)
        {
            return [];
        }

        List<Sweep> all = TablesIn(view);
        isIdle = all.Count == 0;
        (Queue<Sweep> due, long earliest) = ([], long.MaxValue);
        foreach (Sweep sweep in all)
        {
            if (ExpiryIndex.FirstTime(view, sweep.ExpiryId, now) is not { } time) { continue; }
            earliest = Math.Min(earliest, time);
            if (ExpiryIndex.IsDue(time, now)) { due.Enqueue(sweep); }
        }

        _forecast = isIdle ? null : new(view.AppliedIndex, now, earliest);
        return due;
    }

    private List<Sweep> TablesIn(IReadView view)
    {
        long revision = TableHead.Read(view).Revision;
        if (revision == _tables.Revision) { return _tables.All; }
        List<Sweep> all = TableQueries.All(view).FindAll(static table => table.Expiry is not null)
            .ConvertAll(static table => new Sweep(table.Id, table.Expiry!.Id, After: null));
        _tables = (revision, all);
        return all;
    }

    private ImmutableArray<ExpiryEntry> Due(ShardId shard, Sweep sweep, long now)
    {
        using IReadView? view = keyspace.ShardClient.OpenNow(shard);
        return view is null ? [] : ExpiryIndex.Due(view, sweep.ExpiryId, now, sweep.After);
    }

    private readonly record struct Sweep(long TableId, long ExpiryId, ExpiryEntry? After);

    // As of an entry, nothing is due between two times in Unix seconds.
    private readonly record struct Forecast(LogIndex Applied, long From, long Until);
}
