using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Counts the items of the tables and indexes that clients describe. Thread-safe.</summary>
/// <remarks>
/// No sample finds a large partition, and counters would cost every write a row. A request therefore counts the first
/// pages, and a larger table is counted to its end in the background. The more pages a count took, the longer it is
/// reused.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class TableSizes(TableKeyspace keyspace)
{
    private const int AwaitedPages = 10;
    private const long ReusedMillisecondsPerPage = 2000;

    // An outdated count stands in while the next one runs. DynamoDB's figures are up to six hours old.
    private const long KeptMilliseconds = 6 * TimeSpan.MillisecondsPerHour;

    private readonly ConcurrentDictionary<(ShardId Keyspace, long Owner), Known> _large = new();

    private long Now => keyspace.Scheduler.CoarseMilliseconds;

    /// <summary>Returns the size of a table or of one of its indexes; null if a shard is unavailable.</summary>
    public async Task<(long Count, long Bytes)?> MeasureAsync(TableDefinition table, long indexId = 0)
    {
        Keyspace map = keyspace.Require();
        (ShardId, long) key = (map.Shard, indexId == 0 ? table.Id : indexId);
        if (_large.TryGetValue(key, out Known? old) && Now < old.Until) { return old.Size; }
        TableRead first = keyspace.Node.Level >= FeatureLevel.TableSettings
            ? new CountRows(table.Id, indexId)
            : new MeasureTable(table.Id, indexId);
        Tally[] tallies = map.HasSites
            ? [.. keyspace.Sites.Heard(map).Where(site => !map.SiteOf(site)!.IsCatchingUp).Take(1).Select(TallyOf)]
            : [.. map.Shards.Select(TallyOf)];
        if (await CountAsync(tallies, AwaitedPages).ConfigureAwait(false) is not { } known) { return null; }
        if (old is not null && _large.TryRemove(new(key, old)) && known.IsRunning && Now - old.Until < KeptMilliseconds
            && old.Size.Count > known.Size.Count)
        {
            known = known with { Size = old.Size };
        }

        if (known.Until <= Now || !_large.TryAdd(key, known)) { return known.Size; }
        if (known.IsRunning) { _ = FinishAsync(key, tallies); }
        foreach (KeyValuePair<(ShardId, long), Known> entry in _large)
        {
            if (Now - entry.Value.Until >= KeptMilliseconds) { _large.TryRemove(entry); }
        }

        return known.Size;

        Tally TallyOf(ShardId shard) =>
            new(shard, map.IsSharded ? map.SlotsOf(shard) : new(0, SlotRange.Count - 1), first);
    }

    private async Task FinishAsync((ShardId, long) key, Tally[] tallies)
    {
        Task<Known?> counting = CountAsync(tallies, int.MaxValue);
        await ((Task)counting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (counting.IsCompletedSuccessfully && await counting.ConfigureAwait(false) is { } known)
        {
            _large[key] = known;
        }
        else { _large.TryRemove(key, out _); }
    }

    // Returns null if a shard is missing from the count.
    private async Task<Known?> CountAsync(Tally[] tallies, int maxPages)
    {
        await Task.WhenAll(tallies.Select(one => one.AdvanceAsync(keyspace, maxPages))).ConfigureAwait(false);
        if (tallies.Length == 0 || tallies.Any(static tally => tally.HasFailed)) { return null; }
        long pages = tallies.Sum(static tally => (long)tally.Pages - 1);
        return new(
            (tallies.Sum(static tally => tally.Size.Count), tallies.Sum(static tally => tally.Size.Bytes)),
            tallies.All(static tally => tally.IsDone) ? Now + (pages * ReusedMillisecondsPerPage) : long.MaxValue);
    }

    private sealed record Known((long Count, long Bytes) Size, long Until)
    {
        public bool IsRunning => Until == long.MaxValue;
    }

    private sealed class Tally(ShardId shard, SlotRange slots, TableRead first)
    {
        private ShardId _shard = shard;
        private TableRead? _next = first;
        private long _count;
        private long _bytes;
        private long _inSmallPartitions;

        public int Pages { get; private set; }

        public bool HasFailed { get; private set; }

        public bool IsDone => _next is null;

        /// <summary>Until it is done, the remaining slots are assumed to have as many small partitions.</summary>
        public (long Count, long Bytes) Size
        {
            get
            {
                if (_next is not CountRows { From.IsEmpty: false } next) { return (_count, _bytes); }
                int slot = TableRows.SlotIn(next.From.Span);
                long rest = _inSmallPartitions * Math.Max(0, slots.Last - slot) / Math.Max(1, slot - slots.First + 1);
                return (_count + rest, _bytes + (rest * (_bytes / _count)));
            }
        }

        public async Task AdvanceAsync(TableKeyspace keyspace, int maxPages)
        {
            while (_next is { } read && Pages < maxPages)
            {
                ReadResult? page =
                    await keyspace.Shards.TryReadAsync(_shard, read, ReadLevel.Local, default).ConfigureAwait(false);
                HasFailed = page?.Status != ReplyStatus.Ok;
                _next = read is CountRows rows && page is { Payload.IsEmpty: false }
                    ? rows with { From = page.Payload }
                    : null;
                _count += page?.Count ?? 0;
                _bytes += page?.Bytes ?? 0;
                _inSmallPartitions += page?.Scanned ?? 0;
                if (page is { NextSlot: > 0 and var slot } && slot <= slots.Last && TryFollowSplit(keyspace, slot))
                {
                    _next = read;
                }
                else { Pages++; }
            }
        }

        // The shard has given away some slots of this count. A shard skips the rows before its own.
        private bool TryFollowSplit(TableKeyspace keyspace, int slot)
        {
            ShardId parent = _shard;
            _shard = keyspace.Node.Keyspaces.Find(parent)?.AfterSplit().ShardOf(slot) ?? parent;
            HasFailed = _shard == parent;
            return !HasFailed;
        }
    }
}
