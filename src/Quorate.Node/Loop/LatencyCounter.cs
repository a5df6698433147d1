namespace Quorate.Node.Loop;

/// <summary>A snapshot of the latency statistics of one type of operation, since the node started.</summary>
/// <param name="Count">The number of operations.</param>
/// <param name="Bytes">The total number of bytes that the operations handled.</param>
/// <param name="Total">The total duration of the operations.</param>
/// <param name="Last">The duration of the latest operation.</param>
/// <param name="Longest">The maximum duration.</param>
/// <param name="Buckets">
/// A non-cumulative histogram of the durations. The exclusive upper bound of bucket i is 2^(i+4) microseconds, and the
/// last bucket has no upper bound.
/// </param>
public sealed record LatencySummary(
    long Count, long Bytes, TimeSpan Total, TimeSpan Last, TimeSpan Longest, IReadOnlyList<long> Buckets);

// A latency histogram with one writer at a time and any number of readers. A reader may see a sum and a count from
// different moments, which is accurate enough for metrics.
internal sealed class LatencyCounter
{
    private const int MinBits = 4;
    private readonly long[] _buckets = new long[20]; // The upper bounds are 16 us, 32 us ... 4.2 s, and infinity.
    private long _count;
    private long _bytes;
    private long _totalTicks;
    private long _lastTicks;
    private long _longestTicks;

    public void Add(TimeSpan elapsed, long bytes)
    {
        ulong microseconds = (ulong)Math.Max(0, elapsed.Ticks / TimeSpan.TicksPerMicrosecond);
        int bucket = Math.Clamp(64 - System.Numerics.BitOperations.LeadingZeroCount(microseconds) - MinBits, 0, _buckets.Length - 1);
        Volatile.Write(ref _buckets[bucket], _buckets[bucket] + 1);
        Volatile.Write(ref _count, _count + 1);
        Volatile.Write(ref _bytes, _bytes + bytes);
        Volatile.Write(ref _totalTicks, _totalTicks + elapsed.Ticks);
        Volatile.Write(ref _lastTicks, elapsed.Ticks);
        if (elapsed.Ticks > _longestTicks) { Volatile.Write(ref _longestTicks, elapsed.Ticks); }
    }

    public LatencySummary Read()
    {
        var buckets = new long[_buckets.Length];
        for (int i = 0; i < buckets.Length; i++) { buckets[i] = Volatile.Read(ref _buckets[i]); }
        return new LatencySummary(
            Volatile.Read(ref _count), Volatile.Read(ref _bytes), new TimeSpan(Volatile.Read(ref _totalTicks)),
            new TimeSpan(Volatile.Read(ref _lastTicks)), new TimeSpan(Volatile.Read(ref _longestTicks)), buckets);
    }
}
