using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>A position that a site's feed reached during an epoch.</summary>
internal readonly record struct FeedPoint(ulong Epoch, long Position)
{
    public static FeedPoint Read(ref ByteReader from) => new(from.U64(), from.Natural());

    public void Write(ByteWriter to)
    {
        to.U64(Epoch);
        to.Natural(Position);
    }
}

/// <summary>A site's feed at one moment.</summary>
/// <param name="Epochs">Where its latest epochs ended, the newest first.</param>
internal sealed record FeedHistory(ImmutableArray<FeedPoint> Epochs)
{
    private const int MaxEpochs = 16;

    public static FeedHistory Empty { get; } = new([]);

    public bool IsEmpty => Epochs.IsEmpty;

    public FeedPoint Last => IsEmpty ? default : Epochs[0];

    public long End => Last.Position;

    public static FeedHistory Read(ref ByteReader from) => new(from.List(MaxEpochs, FeedPoint.Read));

    public void Write(ByteWriter to) => to.List(Epochs, static (point, writer) => point.Write(writer));

    /// <summary>Appends the current epoch of a site to its earlier ones.</summary>
    public FeedHistory Then(SiteHead head) => new([new(head.Epoch, head.End), .. Epochs.Take(MaxEpochs - 1)]);

    public bool Contains(FeedPoint point) =>
        Epochs.Any(one => one.Epoch == point.Epoch && one.Position >= point.Position);

    /// <summary>
    /// Compares this history with the present state of its site. Returns the last common position if the site has lost
    /// a part of it, and otherwise null.
    /// </summary>
    public long? LostAfter(IStoreReader store, SiteHead head)
    {
        long common = 0;
        foreach ((ulong epoch, long position) in Epochs)
        {
            if (!store.TryGet(SiteRows.Epoch(epoch), out ReadOnlySpan<byte> value)) { continue; }
            var end = new ByteReader(value);
            common = Math.Min(position, epoch == head.Epoch ? head.End : end.Natural());
            break;
        }

        return common < End ? common : null;
    }

    /// <summary>True if the site has gone back further than this history reaches, to an unknown position.</summary>
    public bool IsAllLost(IStoreReader store) =>
        Epochs.Length == MaxEpochs && !Epochs.Any(one => store.TryGet(SiteRows.Epoch(one.Epoch), out _));

    public bool Equals(FeedHistory? other) => other is not null && Epochs.AsSpan().SequenceEqual(other.Epochs.AsSpan());

    public override int GetHashCode() => unchecked((int)End);
}
