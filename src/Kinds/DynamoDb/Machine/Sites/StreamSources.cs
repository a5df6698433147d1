using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Streams;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>
/// The first shard's row that says when each site had last delivered all its changes. A site that returns delivers all
/// that it has missed, so the records and their versions age only up to the earliest of these times.
/// </summary>
internal static class StreamSources
{
    private static byte[] Row => TableRows.InShard(RowKind.StreamSources);

    /// <summary>Returns the time up to which records have aged; null in a shard to which no site delivers.</summary>
    public static long? Horizon(IStoreReader store, long clock) =>
        Find(store) is { IsEmpty: false } sources ? Earliest(sources, clock) : null;

    /// <summary>True if an expired record stays only until this site or a removed one has delivered again.</summary>
    public static bool WaitFor(IStoreReader first, long clock, ShardId site, SiteRoster roster)
    {
        ImmutableArray<(ShardId Site, long Clock)> sources = Find(first);
        long delivered = sources.All(one => roster.Sites.Contains(one.Site)) ? ClockOf(sources, site) : 0;
        return StreamRetention.Expiries(first).Any(expiry => expiry > delivered && expiry <= clock);
    }

    /// <summary>Records a delivery, and returns the new horizon.</summary>
    public static long Note(TableState state, DeliverRecords delivery)
    {
        ImmutableArray<(ShardId Site, long Clock)> known = Find(state.Store);
        ImmutableArray<(ShardId Site, long Clock)> sources =
        [
            .. delivery.Roster.Sites.Select(site =>
                (site, site == delivery.Site && delivery.IsComplete ? state.Clock : ClockOf(known, site))),
        ];
        state.Store.Put(Row, Fields.Encode(to => to.List(sources, static (source, writer) =>
        {
            writer.VarUInt(source.Site.Value);
            writer.Natural(source.Clock);
        })));
        state.Retention.NoteDelivery();
        return Earliest(sources, state.Clock);
    }

    public static ImmutableArray<(ShardId Site, long Clock)> Read(ref ByteReader from) =>
        from.List(KeyspaceSite.MaxCount, static (ref one) => (new ShardId(one.VarUInt()), one.Natural(long.MaxValue)));

    private static ImmutableArray<(ShardId Site, long Clock)> Find(IStoreReader store) =>
        store.TryGet(Row, out ReadOnlySpan<byte> value) ? Fields.Whole(value, Read) : [];

    private static long ClockOf(ImmutableArray<(ShardId Site, long Clock)> sources, ShardId site) =>
        sources.FirstOrDefault(one => one.Site == site).Clock;

    private static long Earliest(ImmutableArray<(ShardId Site, long Clock)> sources, long clock) =>
        sources.Select(static source => source.Clock).Append(clock).Min();
}
