namespace Quorate.Testing;

/// <summary>The wall clock of a node, which a test can set wrong.</summary>
/// <param name="right">The right time.</param>
internal sealed class TurnedClock(TimeProvider right) : TimeProvider
{
    private long _ahead;

    /// <summary>Turns it.</summary>
    public void Turn(TimeSpan by) => Interlocked.Add(ref _ahead, by.Ticks);

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => right.GetUtcNow().AddTicks(Volatile.Read(ref _ahead));
}
