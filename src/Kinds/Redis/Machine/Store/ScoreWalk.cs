using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Goes through members of a sorted set in the order of their places, or against it.</summary>
/// <param name="blocks">The blocks of a large set; null if it is small.</param>
/// <param name="sorted">The places of a small set.</param>
/// <param name="from">The first place that the walk may show.</param>
/// <param name="to">The walk shows only places before this one.</param>
/// <param name="isReversed">True to begin with the last member.</param>
internal sealed class ScoreWalk(IBlockWalk? blocks, ByteWriter? sorted, byte[] from, byte[] to, bool isReversed)
    : IDisposable
{
    private Stack<Range>? _ahead; // The places of the block that a reversed walk has not shown yet.
    private Range _place;
    private bool _isBegun;

    /// <summary>The current place. It is valid until the walk moves.</summary>
    public ReadOnlySpan<byte> Place => Places[_place];

    /// <summary>The member.</summary>
    public ReadOnlySpan<byte> Member => ScorePlace.MemberOf(Place);

    /// <summary>Its score.</summary>
    public double Score => ScorePlace.ScoreOf(Place);

    private ReadOnlySpan<byte> Places => blocks is null ? sorted!.Written : blocks.Places;

    /// <summary>Moves to the next member. Returns false at the end.</summary>
    public bool Next()
    {
        if (!_isBegun)
        {
            _isBegun = true;
            blocks?.Seek(isReversed ? to : from);
            BeginBlock(isFirst: true);
        }

        while (!(isReversed ? _ahead!.TryPop(out _place) : TryRead(Places, ref _place)))
        {
            if (blocks is null || !(isReversed ? blocks.Previous() : blocks.Next())) { return false; }
            BeginBlock(isFirst: false);
        }

        return isReversed ? Place.SequenceCompareTo(from) >= 0 : Place.SequenceCompareTo(to) < 0;
    }

    /// <inheritdoc/>
    public void Dispose() => blocks?.Dispose();

    private static bool TryRead(ReadOnlySpan<byte> places, ref Range place)
    {
        int offset = place.End.Value;
        if (offset == places.Length) { return false; }
        var reader = new ByteReader(places[offset..]);
        int length = reader.Bytes().Length;
        Invariant.Holds(!reader.Failed, $"a block of {places.Length} bytes cannot be read");
        place = (offset + reader.Offset - length)..(offset + reader.Offset);
        return true;
    }

    // Only the first block has places that lie before the start of the walk.
    private void BeginBlock(bool isFirst)
    {
        ReadOnlySpan<byte> places = Places;
        Range next = _place = default;
        if (isReversed)
        {
            _ahead ??= new(capacity: 48);
            while (TryRead(places, ref next) && (!isFirst || places[next].SequenceCompareTo(to) < 0))
            {
                _ahead.Push(next);
            }
        }
        else if (isFirst)
        {
            while (TryRead(places, ref next) && places[next].SequenceCompareTo(from) < 0) { _place = next; }
        }
    }
}
