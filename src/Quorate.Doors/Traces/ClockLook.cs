using System.Diagnostics;

namespace Quorate.Doors.Traces;

/// <summary>One look at both clocks of this process, by which its stamps become nanoseconds of Unix time: those that are compared must come from the same look.</summary>
/// <param name="Stamp">By <see cref="Stopwatch.GetTimestamp"/>.</param>
/// <param name="Unix">The wall clock's.</param>
internal readonly record struct ClockLook(long Stamp, long Unix)
{
    private const int NanosecondsPerTick = 100;
    private const int MostTries = 10;

    private static readonly long Close = Stopwatch.Frequency / 1_000_000; // A microsecond.

    /// <summary>Looks at them.</summary>
    public static ClockLook Now()
    {
        // The thread may stand still between the two clocks, and all that is told by them would be off by as much: the quickest look counts.
        ClockLook best = default;
        long least = long.MaxValue;
        for (int i = 0; i < MostTries && least > Close; i++)
        {
            long before = Stopwatch.GetTimestamp();
            long unix = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks * NanosecondsPerTick;
            long took = Stopwatch.GetTimestamp() - before;
            if (took < least) { (best, least) = (new(before + (took / 2), unix), took); }
        }

        return best;
    }

    /// <summary>When a stamp was taken.</summary>
    public long Of(long stamp) => Unix - Since(stamp);

    /// <summary>Nanoseconds since a stamp was taken.</summary>
    public long Since(long stamp) => Stopwatch.GetElapsedTime(stamp, Stamp).Ticks * NanosecondsPerTick;
}
