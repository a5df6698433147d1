using System.Globalization;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Records the writes that lost to concurrent ones, as items of a built-in table of each site.</summary>
internal static class ConflictTable
{
    private const long KeptMicroseconds = 7 * TimeSpan.MicrosecondsPerDay;

    public static TableDefinition Definition { get; } =
        new("quorate.conflicts", new(new("table", AttributeType.S), new("id", AttributeType.S)))
        {
            Id = TableDefinition.BuiltInId,
            Status = TableStatus.Active,
            IsProtected = true,
        };

    /// <summary>Records what a merge of two states of an item discards, if they are concurrent.</summary>
    public static void Record(TableState state, TableDefinition table, VersionedItem one, VersionedItem other)
    {
        (VersionedItem high, VersionedItem low) =
            one.Version.Stamp.Beats(other.Version.Stamp) ? (one, other) : (other, one);
        if (!AreConcurrent(high, low)) { return; }
        (CounterSet highCounters, CounterSet lowCounters) = (high.Version.Counters, low.Version.Counters);
        bool differsOnlyInCounters = !table.Counters.IsEmpty && high.Item is not null && low.Item is not null
            && CounterSet.Empty.ApplyTo(table, high.Item).Equals(CounterSet.Empty.ApplyTo(table, low.Item));
        if (!differsOnlyInCounters || highCounters.Discards(lowCounters)) { Add(state, Describe(table, high, low)); }
        if (lowCounters.Discards(highCounters)) { Add(state, Describe(table, low, high)); }
    }

    /// <summary>Returns the row of the oldest record if it has expired, and otherwise null.</summary>
    public static byte[]? FindExpired(IStoreReader store, SiteHead head, long wall)
    {
        if (head.ExpiredConflicts == head.Conflicts
            || !store.TryGet(SiteRows.Numbered(RowKind.Conflict, head.ExpiredConflicts), out ReadOnlySpan<byte> value))
        {
            return null;
        }

        // A record that a wrong clock dated far ahead must not hold up those behind it.
        TimedRow oldest = Fields.Whole(value, TimedRow.Read);
        return Math.Abs(wall - oldest.Time) > KeptMicroseconds ? oldest.Row : null;
    }

    public static void Trim(TableState state)
    {
        SiteBook site = state.Sites;
        for (int i = 0; i < FeedBatch.MaxChanges && FindExpired(state.Store, site.Head, site.Wall) is { } row; i++)
        {
            state.Store.Delete(row);
            state.Store.Delete(SiteRows.Numbered(RowKind.Conflict, site.Head.ExpiredConflicts));
            site.Head = site.Head with { ExpiredConflicts = site.Head.ExpiredConflicts + 1 };
        }
    }

    // Two deletes agree. An item that was created after a purge has only its floor to show that it knew the tombstone.
    private static bool AreConcurrent(VersionedItem high, VersionedItem low) =>
        !high.Version.DescendsFrom(low.Version.Stamp)
        && (low.Item is not null || (high.Item is not null && low.Version.Stamp.Time > high.Version.Floor));

    private static void Add(TableState state, Item record)
    {
        SiteBook site = state.Sites;
        byte[] row = Definition.RowOf(record);
        if (state.Store.TryGet(row, out _)) { return; }
        state.Store.Put(row, record.Encoded.Span);
        state.Store.Put(
            SiteRows.Numbered(RowKind.Conflict, site.Head.Conflicts),
            Fields.Encode(new TimedRow(site.Wall, row).Write));
        state.WrittenBytes += record.Encoded.Length;
        site.Head = site.Head with { Conflicts = site.Head.Conflicts + 1 };
    }

    private static Item Describe(TableDefinition table, VersionedItem winner, VersionedItem loser)
    {
        (WriteStamp won, WriteStamp lost) = (winner.Version.Stamp, loser.Version.Stamp);
        ulong hash = unchecked((ulong)SipHash.Compute(loser.Row, lost.Epoch));
        string id = string.Create(CultureInfo.InvariantCulture, $"{lost.Time:D16}-{lost.Site.Value}-{hash:x16}");
        var record = Item.Of(
            ("table", AttributeValue.String(table.Name)),
            ("id", AttributeValue.String(id)),
            ("key", AttributeValue.Map(table.KeyOf(loser.Item ?? winner.Item!))),
            ("lostSite", Integer(long.CreateSaturating(lost.Site.Value))),
            ("lostAt", Integer(lost.Time / TimeSpan.MicrosecondsPerMillisecond)),
            ("winnerSite", Integer(long.CreateSaturating(won.Site.Value))),
            ("winnerAt", Integer(won.Time / TimeSpan.MicrosecondsPerMillisecond)));
        if (loser.Item is null) { return record; }

        // An item that is nested to the limit does not fit into a map.
        return Item.Decode(record.With("lost", AttributeValue.Map(loser.Item)).Encoded)
            ?? record.Merge(Item.Of(loser.Item.Attributes.Select(static one => ($"lost.{one.Name}", one.Value))));
    }

    private static AttributeValue Integer(long value) => AttributeValue.From(Number.From(value));
}
