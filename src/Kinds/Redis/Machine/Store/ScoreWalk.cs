using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Goes through members of a sorted set in order of their places, or against it.</summary>
/// <param name="blocks">The blocks of a large set; null: it is small.</param>
/// <param name="sorted">The places of a small set.</param>
/// <param name="from">Members before this place are not seen...</param>
/// <param name="to">...nor those at this one or behind it.</param>
/// <param name="isReversed">True to begin with the last.</param>
internal sealed class ScoreWalk(ScoreBlocks.Walk? blocks, byte[]? sorted, byte[] from, byte[] to, bool isReversed) : IDisposable
{
    private readonly List<int> _offsets = []; // Where the places of the block begin.
    private bool _isBegun;
    private int _turn;

    /// <summary>The place it stands on: valid until it moves.</summary>
    public ReadOnlySpan<byte> Place => new ByteReader(Places[_offsets[_turn]..]).Bytes();

    /// <summary>The member.</summary>
    public ReadOnlySpan<byte> Member => ScorePlace.MemberOf(Place);

    /// <summary>Its score.</summary>
    public double Score => ScorePlace.ScoreOf(Place);

    private ReadOnlySpan<byte> Places => blocks is null ? sorted : blocks.Places;

    /// <summary>Moves to the next one. False at the end.</summary>
    public bool Next()
    {
        if (!_isBegun)
        {
            _isBegun = true;
            blocks?.Seek(isReversed ? to : from);
            BeginBlock();
        }

        while (true)
        {
            _turn += isReversed ? -1 : 1;
            if (_turn >= 0 && _turn < _offsets.Count)
            {
                bool isBefore = Place.SequenceCompareTo(from) < 0;
                bool isBehind = !isBefore && Place.SequenceCompareTo(to) >= 0;
                if (!isBefore && !isBehind) { return true; }
                if (isBefore == isReversed) { return false; }
            }
            else if (blocks is null || !(isReversed ? blocks.Previous() : blocks.Next())) { return false; }
            else { BeginBlock(); }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => blocks?.Dispose();

    private void BeginBlock()
    {
        _offsets.Clear();
        var reader = new ByteReader(Places);
        while (reader.Remaining > 0)
        {
            _offsets.Add(reader.Offset);
            reader.Bytes();
        }

        _turn = isReversed ? _offsets.Count : -1;
    }
}
