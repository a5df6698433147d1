using Quorate.Node;

namespace Quorate.Fixtures;

/// <summary>A member's clock that follows a <see cref="FakeTime"/>. Its date starts at the present.</summary>
internal sealed class FakeMemberClock(FakeTime time) : MemberClock
{
    // The product takes a timestamp of 0 for "never".
    private static readonly TimeSpan Uptime = TimeSpan.FromDays(1);

    private readonly DateTimeOffset _started = DateTimeOffset.UtcNow;

    public override long Milliseconds => (long)(Uptime + time.Now).TotalMilliseconds;

    /// <summary>A clock that skips the pauses of a door, and lets none of its timeouts expire.</summary>
    public static FakeMemberClock WithoutPauses(int maxMilliseconds = 50) =>
        new(new() { SkipsPausesUpTo = TimeSpan.FromMilliseconds(maxMilliseconds) });

    public void Pass(TimeSpan step) => time.Advance(step);

    public override long GetTimestamp() => (Uptime + time.Now).Ticks * (TimestampFrequency / TimeSpan.TicksPerSecond);

    public override DateTimeOffset GetUtcNow() => _started + time.Now;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        time.CreateTimer(callback, state, dueTime, period);
}
