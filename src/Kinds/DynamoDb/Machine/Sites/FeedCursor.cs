using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>How far a site has merged the feed of another.</summary>
/// <param name="Seen">That feed when the last batch was read.</param>
/// <param name="Position">The next batch begins after this position.</param>
/// <param name="Complete">
/// Every write up to this position has arrived. A row can move ahead of the cursor, so this only advances at the end.
/// </param>
/// <param name="IsPartial">True if the sender was stale, and sent only its own newer writes.</param>
internal sealed record FeedCursor(FeedHistory Seen, long Position, long Complete, bool IsPartial)
{
    public static FeedCursor Start { get; } = new(FeedHistory.Empty, 0, 0, IsPartial: false);

    public bool IsAtEnd => !Seen.IsEmpty && Position == Seen.End;

    public static FeedCursor Read(ref ByteReader from) =>
        new(FeedHistory.Read(ref from), from.Natural(), from.Natural(), from.Bool());

    public void Write(ByteWriter to)
    {
        Seen.Write(to);
        to.Natural(Position);
        to.Natural(Complete);
        to.Bool(IsPartial);
    }

    /// <summary>True if the write at a point has arrived, or a version that beats it.</summary>
    public bool Covers(FeedPoint write) => Complete >= write.Position && Seen.Contains(write);
}
