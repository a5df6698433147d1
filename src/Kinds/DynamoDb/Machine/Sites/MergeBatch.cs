using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Merges a batch of a peer's feed, and advances the cursor.</summary>
/// <param name="Sender">The peer.</param>
/// <param name="Turn">Identifies the cursor that the batch was read from.</param>
/// <param name="Purged">The site's last purge when it asked for the batch.</param>
/// <param name="Batch">The batch.</param>
internal sealed record MergeBatch(ShardId Sender, long Turn, long Purged, FeedBatch Batch) : TableCommand
{
    internal override CommandCode Code => CommandCode.MergeBatch;

    public static MergeBatch Read(ref ByteReader from) =>
        new(new(from.VarUInt()), from.Natural(), from.Natural(), FeedBatch.Read(ref from));

    internal override void WriteFields(ByteWriter to)
    {
        to.VarUInt(Sender.Value);
        to.Natural(Turn);
        to.Natural(Purged);
        Batch.Write(to);
    }

    internal override TableReply Apply(TableState state)
    {
        SiteBook site = state.Sites;

        // A late batch can hold an item whose tombstone has been purged since.
        if (site.Links.Find(Sender) is not { } sender || sender.Turn != Turn) { return new(ReplyStatus.Stale); }
        if (Batch.IsRewound && Purged != site.Head.Purged) { return new(ReplyStatus.Stale); }
        foreach (VersionedItem change in Batch.Changes)
        {
            if (Check(state, change) is { } refusal) { return new(refusal); }
        }

        foreach (VersionedItem change in Batch.Changes)
        {
            if (state.Catalogue.Find(TableRows.OwnerOf(change.Row)) is { } table) { site.Merge(table, change); }
        }

        SitePeer next = sender.After(Batch, state.Store, site.Head) with { Turn = sender.Turn + 1 };
        if (!site.Head.IsFilled) { site.Head = site.Head with { Floor = Math.Max(site.Head.Floor, Batch.Floor) }; }
        site.Update(site.Links.WithPeers(peer => peer.Id == Sender ? next : peer).Follow(Batch.Roster, site.Head.Id));
        site.Tidy();
        return TableReply.Ok;
    }

    // The items of a deleted table are skipped, but those of a table that has yet to arrive must be sent again.
    private static ReplyStatus? Check(TableState state, VersionedItem change)
    {
        long id = TableRows.OwnerOf(change.Row);
        if (state.Catalogue.Find(id) is not { } table)
        {
            return state.Head.WhyMissing(id) == ReplyStatus.NoSuchTable ? null : ReplyStatus.CatalogueBehind;
        }

        bool hasItsKey = change.Item is not { } item
            || (table.Key.Accepts(item) && table.RowOf(item).AsSpan().SequenceEqual(change.Row));
        return hasItsKey && change.Version.Stamp != default ? null : ReplyStatus.Malformed;
    }
}
