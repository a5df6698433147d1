using Quorate.Doors.Safety;

namespace Quorate.Admin;

/// <summary>
/// The verdict for the metrics and the console. Their readers share one survey, which runs only on demand and wakes no
/// shard. Thread-safe.
/// </summary>
internal sealed class RecentVerdict(SafetySurvey survey, TimeProvider clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    // If a survey takes longer than a scrape waits, the scrape reports the survey that the previous one started.
    private static readonly TimeSpan MaxAgeAfterWait = TimeSpan.FromSeconds(90);

    private readonly Lock _gate = new();
    private (SafetyVerdict Verdict, long At) _last = (SafetyVerdict.Unknown, 0);
    private Task _running = Task.CompletedTask;

    /// <summary>Starts a survey if one is due, waits for it for some time, and returns the newest verdict.</summary>
    public async Task<SafetyVerdict> GetAsync(TimeSpan wait)
    {
        Task running;
        lock (_gate)
        {
            if (_running.IsCompleted && clock.GetElapsedTime(_last.At) > Interval)
            {
                _running = Task.Run(RunAsync);
            }

            running = _running;
        }

        await running.WaitAsync(wait, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan maxAge = wait >= Interval ? MaxAgeAfterWait : MaxAge;
        lock (_gate) { return clock.GetElapsedTime(_last.At) < maxAge ? _last.Verdict : SafetyVerdict.Unknown; }
    }

    private async Task RunAsync()
    {
        SafetyFacts? facts = await survey.AllAsync(isFresh: false, CancellationToken.None).ConfigureAwait(false);
        SafetyVerdict verdict = facts is null ? SafetyVerdict.Unknown : SafetyModel.Judge(facts);
        lock (_gate) { _last = (verdict, clock.GetTimestamp()); }
    }
}
