using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Asks a site for the next batch of its feed.</summary>
/// <param name="Receiver">The head of the site that asks.</param>
/// <param name="Sender">What that site knows about the one that answers.</param>
/// <param name="Limit">The maximum number of rows to read.</param>
internal sealed record FeedRequest(SiteHead Receiver, SitePeer Sender, int Limit)
{
    /// <summary>Returns a site's next request to a peer, or null if it does not know that peer.</summary>
    public static FeedRequest? Of(IStoreReader view, ShardId peer, int limit) =>
        SiteLinks.Of(view).Find(peer) is { } sender ? new(SiteHead.Of(view), sender, limit) : null;

    public static FeedRequest Read(ref ByteReader from) =>
        new(SiteHead.Read(ref from), SitePeer.Read(ref from), from.ReadCount(FeedBatch.MaxChanges));

    public void Write(ByteWriter to)
    {
        Receiver.Write(to);
        Sender.Write(to);
        to.Natural(Limit);
    }

    /// <summary>Reads the batch. Returns null for a receiver that the sender's purges do not wait for yet.</summary>
    /// <param name="view">A linearizable view of the sender. An older one would look like an old disk.</param>
    public FeedBatch? Answer(IStoreReader view)
    {
        (SiteHead head, SiteLinks links, FeedCursor cursor) = (SiteHead.Of(view), SiteLinks.Of(view), Sender.Cursor);
        if (links.Find(Receiver.Id) is not { } receiver) { return null; }
        long? staleAfter =
            links.Peers.Select(static peer => peer.StaleAfter).Append(Sender.Required.LostAfter(view, head)).Min();
        var batch = new FeedBatch(links.Roster, cursor, receiver.Cursor, receiver.Required)
        {
            Floor = head.Floor,
            IsServing = head.IsFilled && staleAfter is null,
        };

        // An added site cannot tell that its sender is stale, so the other sites have to be heard first.
        if (!Receiver.IsFilled && cursor.Seen.IsEmpty && !links.Peers.All(static peer => peer.IsChecked))
        {
            return batch;
        }

        long? common = cursor.IsPartial && staleAfter is null ? 0 : cursor.Seen.LostAfter(view, head);
        long complete = Math.Min(cursor.Complete, common ?? long.MaxValue);
        long position = Math.Max(common is null ? cursor.Position : complete, staleAfter ?? 0);
        ImmutableArray<VersionedItem> changes = ReadChanges(view, head, ref position);
        return batch with
        {
            Cursor = new(
                links.Earlier.Then(head), position, position == head.End ? position : complete, staleAfter is not null),
            Changes = staleAfter is null ? changes : OwnNewWrites(changes, view, head, links),
            IsRewound = common is not null,
        };
    }

    /// <summary>Returns the command that merges the answer, or null if it would change nothing.</summary>
    /// <param name="batch">The answer.</param>
    /// <param name="view">A view of the receiver.</param>
    public MergeBatch? ToCommand(FeedBatch batch, IStoreReader view)
    {
        bool isNews = batch.Roster.Replaces(SiteLinks.Of(view).Roster)
            || Sender.After(batch, view, SiteHead.Of(view)) != Sender;
        if (!isNews) { return null; }

        // Every peer relays every change, and only the first copy needs to go through the log.
        ImmutableArray<VersionedItem> unknown = batch.Changes.RemoveAll(change =>
            SiteRows.FindVersion(view, change.Row).Version is var own
            && own.Includes(change.Version) && (own.Stamp == change.Version.Stamp
                || (own.DescendsFrom(change.Version.Stamp) && view.TryGet(change.Row, out _))));
        return new(Sender.Id, Sender.Turn, Receiver.Purged, batch with { Changes = unknown });
    }

    // A write of the current epoch follows the rollback, and no purged tombstone can have deleted a later version.
    private ImmutableArray<VersionedItem> OwnNewWrites(
        ImmutableArray<VersionedItem> changes, IStoreReader view, SiteHead head, SiteLinks links)
    {
        long until = links.Peers.Max(static peer => peer.StaleUntil);
        if (until > 0 || Sender.Required.IsAllLost(view)) { until = Math.Max(until, Receiver.Floor); }
        return changes.RemoveAll(one => !one.Version.HasWriteOf(head.Id)
            || (one.Version.Stamp.Time <= until && !one.Version.HasWriteIn(head.Epoch)));
    }

    private ImmutableArray<VersionedItem> ReadChanges(IStoreReader view, SiteHead head, ref long position)
    {
        if (position >= head.End) { return []; }
        ImmutableArray<VersionedItem>.Builder changes = ImmutableArray.CreateBuilder<VersionedItem>();
        using ICursor rows = SiteRows.Open(view, RowKind.Feed, position, head.End);
        var log = ChangeHead.Of(view);
        bool has = rows.SeekFirst();
        for (int count = 0, bytes = 0; has && count < Limit && bytes < FeedBatch.MaxBytes; has = rows.Next(), count++)
        {
            position = SiteRows.NumberIn(rows.Key);
            if (!TableQueries.Exists(view, TableRows.OwnerOf(rows.Value))) { continue; }
            LoggedChange? logged = log.MayHave(position) ? LoggedChange.Find(view, position) : null;
            changes.Add(logged?.State ?? VersionedItem.Find(view, rows.Value.ToArray()));
            bytes += changes[^1].Bytes;
        }

        if (!has) { position = head.End; }
        return changes.DrainToImmutable();
    }
}
