using Microsoft.Extensions.Logging;

namespace Quorate.Workflows;

/// <summary>Options for storing and executing runs. They must be the same on all instances.</summary>
public sealed record WorkflowOptions
{
    /// <summary>The prefix of the keys. Default: <c>workflows/</c>.</summary>
    public string Prefix { get; init; } = "workflows/";

    /// <summary>
    /// How long after an instance dies the other instances take over its runs. Default: 15 s. The minimum is 1 s.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long an ended run can be looked up. Its id cannot be reused during that time. Default: 7 days.
    /// </summary>
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(7);

    /// <summary>
    /// The maximum number of runs that one instance executes concurrently. Runs that wait for a timer do not count.
    /// Default: 64.
    /// </summary>
    public int RunsAtOnce { get; init; } = 64;

    /// <summary>
    /// Receives failed attempts, retries and compensations. Default: none, or the host's with <c>AddWorkflows</c>.
    /// </summary>
    public ILogger? Logger { get; init; }

    internal IEnumerable<string> Problems()
    {
        if (string.IsNullOrEmpty(Prefix) || !Prefix.EndsWith('/')) { yield return $"{nameof(Prefix)} is '{Prefix}'; it must end with '/'."; }
        if (TimeToLive < TimeSpan.FromSeconds(1))
        {
            yield return $"{nameof(TimeToLive)} is {TimeToLive}; the minimum is 1 s.";
        }

        if (Retention < TimeSpan.FromSeconds(1) || Retention > TimeSpan.FromDays(36_500))
        {
            yield return $"{nameof(Retention)} is {Retention}; it must be at least 1 s and at most 100 years.";
        }

        if (RunsAtOnce < 1) { yield return $"{nameof(RunsAtOnce)} is {RunsAtOnce}; the minimum is 1."; }
    }
}
