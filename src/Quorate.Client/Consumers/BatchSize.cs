namespace Quorate.Client.Calls;

/// <summary>How many messages a consumer applies in one transaction.</summary>
internal sealed class BatchSize(int max)
{
    // If the next size exceeds a limit of transactions, only one batch in nine fails for it.
    private const int SuccessesBeforeGrowth = 8;

    private int _successes;

    public int Max { get; } = max;

    public int Current { get; private set; } = max;

    /// <summary>Notes that a batch has committed.</summary>
    public void Succeeded(int count)
    {
        if (count >= Current && ++_successes == SuccessesBeforeGrowth) { Set(Math.Min(2 * Current, Max)); }
    }

    /// <summary>Notes that a batch has failed. A message that fails alone shows that no size was at fault.</summary>
    public void Failed(int count) => Set(count == 1 ? Max : (count + 1) / 2);

    private void Set(int size) => (Current, _successes) = (size, 0);
}
