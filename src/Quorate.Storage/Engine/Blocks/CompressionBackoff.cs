namespace Quorate.Storage.Engine;

/// <summary>
/// Skips compression attempts after repeated failures. An attempt on incompressible data wastes CPU time.
/// </summary>
internal sealed class CompressionBackoff
{
    private const int FailuresPerSkip = 4;
    private const int MaxSkips = 15;

    private int _consecutiveFailures;
    private int _remainingSkips;

    public int Attempts { get; private set; }

    // True if the caller should try to compress its next block or value. The caller must then call Report.
    public bool ShouldTry() => _remainingSkips-- <= 0;

    public void Report(bool succeeded)
    {
        Attempts++;
        _consecutiveFailures = succeeded ? 0 : _consecutiveFailures + 1;
        _remainingSkips = Math.Min(_consecutiveFailures / FailuresPerSkip, MaxSkips);
    }
}
