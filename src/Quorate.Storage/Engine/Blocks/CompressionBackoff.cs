namespace Quorate.Storage.Engine;

/// <summary>A failed compression takes as long as a successful one, so failures make the attempts rarer.</summary>
internal sealed class CompressionBackoff
{
    private const int FailuresPerSkip = 4;
    private const int MaxSkips = 15;

    private int _failuresInARow;
    private int _skips;

    public int Attempts { get; private set; }

    // True if the caller should try to compress its next piece, and report the result.
    public bool TakeTurn() => _skips-- <= 0;

    public void Report(bool hasShrunk)
    {
        Attempts++;
        _failuresInARow = hasShrunk ? 0 : _failuresInARow + 1;
        _skips = Math.Min(_failuresInARow / FailuresPerSkip, MaxSkips);
    }
}
