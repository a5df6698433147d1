using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>
/// Appends a site's changes to the streams in the keyspace's first shard. All sites deliver all changes, each in the
/// order of its item. A change counts only if its version is newer than the item's last one, so it may be repeated.
/// </summary>
/// <param name="Site">The site.</param>
/// <param name="Roster">All sites.</param>
/// <param name="IsComplete">True if the site is up to date, and has nothing more to deliver.</param>
/// <param name="Changes">The changes.</param>
internal sealed record DeliverRecords(
    ShardId Site, SiteRoster Roster, bool IsComplete, ImmutableArray<LoggedChange> Changes) : TableCommand
{
    private const int MaxChanges = 1024;

    internal override CommandCode Code => CommandCode.DeliverRecords;

    /// <summary>Returns a site's next delivery with its last position, or null if there is none.</summary>
    /// <param name="view">The site's state.</param>
    /// <param name="isCaughtUp">True if the site follows a peer. Otherwise it is alone, or far behind.</param>
    public static (DeliverRecords Command, long Position)? Next(IStoreReader view, bool isCaughtUp)
    {
        if (ChangeHead.Of(view) is not { HasUndelivered: true } log) { return null; }
        (ShardId site, SiteLinks links) = (SiteHead.Of(view).Id, SiteLinks.Of(view));

        // A write that only its own site has can still be lost. Its peers deliver it as soon as they have it.
        long shared = isCaughtUp && !links.Peers.IsEmpty ? links.Peers.Max(static peer => peer.Confirmed) : log.Last;
        List<LoggedChange> changes = [];
        (long last, int bytes) = (0, 0);
        foreach ((long position, LoggedChange change) in LoggedChange.Between(view, log.Delivered, log.Last))
        {
            if (change.State.Version.Stamp.Site == site && position > shared) { break; }
            changes.Add(change);
            (last, bytes) = (position, bytes + change.Bytes);
            if (changes.Count == MaxChanges || bytes >= FeedBatch.MaxBytes) { break; }
        }

        bool isComplete = isCaughtUp && changes.Count < MaxChanges && bytes < FeedBatch.MaxBytes;
        return changes.Count == 0 ? null : (new(site, links.Roster, isComplete, [.. changes]), last);
    }

    /// <summary>Returns the empty delivery of a site that is caught up, or null if it has changes to deliver.</summary>
    public static DeliverRecords? Confirmation(IStoreReader view) =>
        ChangeHead.Of(view) is { Mode: StreamMode.Shared, HasUndelivered: false }
            ? new(SiteHead.Of(view).Id, SiteLinks.Of(view).Roster, IsComplete: true, [])
            : null;

    /// <summary>Deletes the version of an item if a trimmed record was its last one.</summary>
    public static void Forget(TableState state, TableDefinition table, long trimmed, Item key)
    {
        if (!table.Key.Accepts(key)) { return; }
        byte[] latest = LatestRow(table.Stream!.Id, table.RowOf(key));
        if (FindLatest(state.Store, latest).Number == trimmed) { state.Store.Delete(latest); }
    }

    public static DeliverRecords Read(ref ByteReader from) =>
        new(new(from.VarUInt()), SiteRoster.Read(ref from), from.Bool(), from.List(MaxChanges, LoggedChange.Read));

    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        TableRows.KindOf(row) == RowKind.StreamVersion
            ? Fields.TryWhole(value, ReadLatest, out _)
            : Fields.TryWhole(value, StreamSources.Read, out _);

    /// <summary>Leaves out the changes that a replica of the first shard has already.</summary>
    public DeliverRecords Without(IStoreReader first) =>
        this with { Changes = Changes.RemoveAll(change => !IsNews(first, change)) };

    internal override void WriteFields(ByteWriter to)
    {
        to.VarUInt(Site.Value);
        Roster.Write(to);
        to.Bool(IsComplete);
        to.List(Changes, LoggedChange.Write);
    }

    internal override TableReply Apply(TableState state)
    {
        long horizon = StreamSources.Note(state, this);
        foreach (LoggedChange change in Changes)
        {
            if (TableOf(state, change) is { } table && (change.State.Item ?? change.Old) is { } image
                && table.Key.Accepts(image) && IsNews(state.Store, change))
            {
                Append(state, table, change, horizon);
            }
        }

        return TableReply.Ok;
    }

    private static TableDefinition? TableOf(TableState state, LoggedChange change)
    {
        long id = TableRows.OwnerOf(change.State.Row);
        return state.Catalogue.Find(id) is { } table && table.Stream?.Id == change.StreamId
            ? table
            : TableQueries.FindStream(state.Store, id, change.StreamId);
    }

    private static void Append(TableState state, TableDefinition table, LoggedChange change, long horizon)
    {
        (byte[] row, ItemVersion version, Item? item) = change.State;
        var merge = new ItemChange(table, row, change.Old, item, ChangeCause.Merge) { IsExpiry = version.IsExpiry };
        StreamRecord record = StreamJournal.RecordOf(state, merge, table.Stream!.ViewType) with { Wall = change.Wall };

        // A site that is being cut off may expire an item that its successor expires too.
        byte[] latest = LatestRow(change.StreamId, row);
        long number = version.IsExpiry && state.Level >= FeatureLevel.DeduplicatedExpiries
            && FindLatest(state.Store, latest) is { Version.IsExpiry: true } earlier
            ? earlier.Number
            : StreamJournal.Append(state, table, record, horizon);
        state.Store.Put(latest, Fields.Encode(to =>
        {
            to.Natural(number);
            version.Write(to);
        }));
    }

    // Concurrent additions to counters change an item without a new stamp.
    private static bool IsNews(IStoreReader first, LoggedChange change)
    {
        ItemVersion known = FindLatest(first, LatestRow(change.StreamId, change.State.Row)).Version;
        ItemVersion version = change.State.Version;
        if (version.Stamp != known.Stamp) { return version.Stamp.Beats(known.Stamp); }
        ReadOnlySpan<CounterShare> merged = known.Counters.Merge(version.Counters).Shares.AsSpan();
        return !merged.SequenceEqual(known.Counters.Shares.AsSpan())
            && merged.SequenceEqual(version.Counters.Shares.AsSpan());
    }

    private static byte[] LatestRow(long streamId, byte[] itemRow) =>
        TableRows.InShard(RowKind.StreamVersion, streamId, itemRow);

    private static (long Number, ItemVersion Version) FindLatest(IStoreReader first, byte[] row) =>
        first.TryGet(row, out ReadOnlySpan<byte> value) ? Fields.Whole(value, ReadLatest) : (0, ItemVersion.None);

    private static (long, ItemVersion) ReadLatest(ref ByteReader from) => (from.Natural(), ItemVersion.Read(ref from));
}
