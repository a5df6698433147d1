using System.Diagnostics;
using Quorate.Node.Health;

namespace Quorate.Node;

/// <summary>
/// The clock that a member's timers use. It reports real time, plus any time that a test has skipped. See Timers.md.
/// </summary>
public class MemberClock : TimeProvider
{
    private static readonly long TicksPerMillisecond = Stopwatch.Frequency / 1000;

    private long _skippedMilliseconds;

    private protected MemberClock() => (Coalescing, Connections) = (new CoalescingClock(this), this);

    /// <summary>The clock that always reports real time.</summary>
    public static MemberClock Real { get; } = new();

    /// <summary>
    /// A view of this clock for periodic background work, which aligns timers so that they expire together.
    /// </summary>
    public TimeProvider Coalescing { get; }

    /// <summary>
    /// The clock that measures how long the remote end of a connection has been idle. It differs from this clock only
    /// in a test whose clients stay connected while the member skips time.
    /// </summary>
    public MemberClock Connections { get; internal init; }

    /// <summary>A monotonic time that is cheap to read, and accurate only to a few milliseconds.</summary>
    public virtual long Milliseconds => Environment.TickCount64 + SkippedMilliseconds;

    /// <summary>How far a test has moved this clock ahead of real time.</summary>
    public long SkippedMilliseconds => Volatile.Read(ref _skippedMilliseconds);

    /// <summary>True from a test's time skip until every shard has applied an entry with the new time.</summary>
    internal bool IsSkipping { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc/>
    public override long GetTimestamp() =>
        Stopwatch.GetTimestamp() + (SkippedMilliseconds * TicksPerMillisecond);

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.UtcNow.AddTicks(SkippedMilliseconds * TimeSpan.TicksPerMillisecond);

    /// <summary>
    /// Returns a cancellation source that is cancelled after a delay on this clock, or when the given token is
    /// cancelled.
    /// </summary>
    public CancellationTokenSource CreateTimeout(TimeSpan time, CancellationToken stop) =>
        new LinkedTimeout(time, this, stop);

    private protected void Advance(TimeSpan time) =>
        Interlocked.Add(ref _skippedMilliseconds, (long)time.TotalMilliseconds);

    private sealed class LinkedTimeout : CancellationTokenSource
    {
        private readonly CancellationTokenRegistration _link;

        public LinkedTimeout(TimeSpan time, TimeProvider clock, CancellationToken stop)
            : base(time, clock) => _link = stop.UnsafeRegister(static self => ((LinkedTimeout)self!).Cancel(), this);

        protected override void Dispose(bool disposing)
        {
            _link.Dispose();
            base.Dispose(disposing);
        }
    }
}
