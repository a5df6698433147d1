namespace Quorate.Backup;

/// <summary>
/// Lets a restore take at least a second. Kafka's leader epoch is the second in which a history began, so a faster
/// restore could get the same one as the history that it replaces. Create it when the restore begins.
/// </summary>
internal sealed class EpochSpacing(TimeProvider clock)
{
    private static readonly TimeSpan Minimum = TimeSpan.FromMilliseconds(1100); // A stamp may be a few ticks old.

    private readonly long _began = clock.GetTimestamp();

    /// <summary>Waits until the new history may begin.</summary>
    public Task WaitAsync(CancellationToken stop) =>
        Minimum - clock.GetElapsedTime(_began) is { Ticks: > 0 } left
            ? Task.Delay(left, clock, stop)
            : Task.CompletedTask;
}
