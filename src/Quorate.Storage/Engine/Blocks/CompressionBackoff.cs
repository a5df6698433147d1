namespace Quorate.Storage.Engine;

/// <summary>
/// Skips compression attempts after repeated failures. An attempt on incompressible data wastes CPU time.
/// </summary>
internal sealed class CompressionBackoff
{
    private const int FailuresPerSkip = 4;
    private const int MaxSkips = 15;

    private int _failuresInARow;
    private int _skips;

    public int Attempts { get; private set; }

    // True if the caller should try to compress its next block or value. It must then call Report.
    public bool ShouldTry() => _skips-- <= 0;

    public void Report(bool hasShrunk)
    {
        Attempts++;
        _failuresInARow = hasShrunk ? 0 : _failuresInARow + 1;
        _skips = Math.Min(_failuresInARow / FailuresPerSkip, MaxSkips);
    }
}
