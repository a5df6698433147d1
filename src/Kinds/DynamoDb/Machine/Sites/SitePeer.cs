using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>What a site knows about another one.</summary>
/// <param name="Id">The peer.</param>
internal sealed record SitePeer(ShardId Id)
{
    /// <summary>The number of merged batches. It identifies the cursor, even after that went back.</summary>
    public long Turn { get; init; }

    public FeedCursor Cursor { get; init; } = FeedCursor.Start;

    /// <summary>The peer's feed at this site's last purge. A peer that loses a part of it is stale.</summary>
    public FeedHistory Required { get; init; } = FeedHistory.Empty;

    /// <summary>The peer has every write of this site's feed up to this position.</summary>
    public long Confirmed { get; init; }

    /// <summary>Where this site's disk went back to, if it has lost what the peer requires.</summary>
    public long? StaleAfter { get; init; }

    /// <summary>If that position is unknown, the time of the peer's newest purged tombstone; otherwise 0.</summary>
    public long StaleUntil { get; init; }

    /// <summary>True if the peer served clients when it sent its last batch.</summary>
    public bool IsServing { get; init; }

    /// <summary>True once the end of the peer's feed was reached.</summary>
    public bool WasReached { get; init; }

    /// <summary>True if the peer has shown in this epoch that it relies on nothing that this site has lost.</summary>
    public bool IsChecked { get; init; }

    /// <summary>True if all has come back that the peer got from this site's earlier epochs.</summary>
    public bool IsCurrent { get; init; }

    public static SitePeer Read(ref ByteReader from) => new(new ShardId(from.VarUInt()))
    {
        Turn = from.Natural(),
        Cursor = FeedCursor.Read(ref from),
        Required = FeedHistory.Read(ref from),
        Confirmed = from.Natural(),
        StaleAfter = from.Bool() ? from.Natural() : null,
        StaleUntil = from.Natural(),
        IsServing = from.Bool(),
        WasReached = from.Bool(),
        IsChecked = from.Bool(),
        IsCurrent = from.Bool(),
    };

    public void Write(ByteWriter to)
    {
        to.VarUInt(Id.Value);
        to.Natural(Turn);
        Cursor.Write(to);
        Required.Write(to);
        to.Natural(Confirmed);
        to.Bool(StaleAfter is not null);
        if (StaleAfter is { } position) { to.Natural(position); }
        to.Natural(StaleUntil);
        to.Bool(IsServing);
        to.Bool(WasReached);
        to.Bool(IsChecked);
        to.Bool(IsCurrent);
    }

    /// <summary>Returns what is known after a batch from the peer.</summary>
    public SitePeer After(FeedBatch batch, IStoreReader store, SiteHead head)
    {
        bool isAtEnd = batch.Cursor.IsAtEnd;
        bool isValid = batch.Receipt.Seen.LostAfter(store, head) is null;

        // An added site never gets the tombstones that were purged before its time.
        bool inheritsPurges = !head.IsFilled && batch.Floor > 0 && Required.IsEmpty;

        // Only at the end of the peer's feed is it certain that no older version of a deleted item will follow.
        bool confirms = isAtEnd && isValid && (head.IsStale || !batch.Receipt.IsPartial);
        return this with
        {
            Cursor = batch.Cursor,
            Required = inheritsPurges ? batch.Cursor.Seen : Required,
            Confirmed = confirms ? batch.Receipt.Complete : batch.IsRewound || !isValid ? 0 : Confirmed,
            StaleAfter = batch.Required.LostAfter(store, head),
            StaleUntil = batch.Required.IsAllLost(store) ? batch.Floor : 0,
            IsServing = batch.IsServing,
            WasReached = WasReached || isAtEnd,
            IsChecked = isValid,
            IsCurrent = IsCurrent || (isAtEnd && batch.Receipt.Seen.Last.Epoch == head.Epoch),
        };
    }
}
