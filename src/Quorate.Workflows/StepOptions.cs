namespace Quorate.Workflows;

/// <summary>The retry policy of a step.</summary>
public sealed record StepOptions
{
    /// <summary>
    /// The maximum number of attempts before the run compensates. Default: 10, which takes about four minutes with the
    /// default delays. A compensation is retried without limit.
    /// </summary>
    public int Attempts { get; init; } = 10;

    /// <summary>
    /// The delay after the first failure. It doubles after each further failure (exponential backoff), with a jitter of
    /// up to 25%. Default: 1 s.
    /// </summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The maximum delay between attempts. Default: 1 minute.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromMinutes(1);

    internal IEnumerable<string> Problems()
    {
        if (Attempts < 1) { yield return $"{nameof(Attempts)} is {Attempts}; the minimum is 1."; }
        if (FirstPause < TimeSpan.Zero) { yield return $"{nameof(FirstPause)} is {FirstPause}; the minimum is 0."; }
        if (LongestPause < FirstPause)
        {
            yield return $"{nameof(LongestPause)} is {LongestPause}; the minimum is {nameof(FirstPause)}, "
                + $"{FirstPause}.";
        }
    }

    /// <summary>The pause after so many failures in a row.</summary>
    internal TimeSpan PauseAfter(int failures, double random)
    {
        double doubled = FirstPause.TotalSeconds * Math.Pow(2, Math.Min(failures - 1, 60));
        return TimeSpan.FromSeconds(Math.Min(doubled, LongestPause.TotalSeconds) * (0.75 + (random / 2)));
    }
}
