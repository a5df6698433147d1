namespace Quorate.Node.Loop;

/// <summary>The measurements of the last period, from which the next rate limit of compactions is computed.</summary>
/// <param name="Pressure">
/// The highest write pressure of any shard, which measures how far its flushes and compactions are behind. At 1,000,
/// the shard stalls writes.
/// </param>
/// <param name="Syncs">The number of fsyncs of the log. If it is 0, no request waited for the disk.</param>
/// <param name="MeanSync">Their mean duration.</param>
/// <param name="Bytes">The bytes that compactions wrote in the period.</param>
/// <param name="Period">The length of the period, including the time in which no compaction ran.</param>
internal readonly record struct RateSample(int Pressure, long Syncs, TimeSpan MeanSync, long Bytes, TimeSpan Period);

/// <summary>
/// Computes how many bytes per second compactions may write. The rate grows while the log's fsyncs meet the target and
/// shrinks while they do not, down to a minimum that rises with the write pressure. It also stays near the recent
/// average, so that compactions work steadily instead of in bursts. There is no limit while the log is idle or
/// compactions are far behind.
/// </summary>
/// <remarks>
/// Additive increase with multiplicative decrease converges to a fair share, as in TCP (Chiu and Jain, 1989). This
/// class reads no clock; the caller measures the periods.
/// </remarks>
internal sealed class RateTuner(TimeSpan target)
{
    public const long Unlimited = long.MaxValue;
    public const long MinRate = 4L * 1024 * 1024; // Per second, without write pressure.
    public const long MaxRate = 1024L * 1024 * 1024; // Per second. Current disks rarely sustain more.
    private const long StepBytes = 4L * 1024 * 1024; // The increase per period.
    // Writes are throttled from this pressure on, which hurts them more than a busy disk.
    public const int UrgentPressure = 500;
    private const long MinCeiling = 64L * 1024 * 1024; // Per second: about half of what one compaction can write.
    private const double AverageSeconds = 10; // A busy shard completes a few rounds of compactions in this time.

    // The ceiling's ratio to the average rate. Compactions then run 80% of the time.
    private const double Headroom = 1.25;
    private const int NormalPressure = 300; // The pressure normally reaches 250 before each compaction of level 0.

    // The ceiling grows by its base value for each such step above NormalPressure.
    private const double PressurePerMultiple = 50;

    private long _rate = MinCeiling;
    private double _average; // The moving average of the bytes that compactions write per second.

    public long Next(RateSample sample)
    {
        _average = ((_average * AverageSeconds) + sample.Bytes) / (AverageSeconds + sample.Period.TotalSeconds);
        if (sample.Pressure >= UrgentPressure) { return Unlimited; }
        if (sample.Syncs == 0) { return Unlimited; }
        // The floor reaches about 20 times MinRate just below UrgentPressure.
        long floor = MinRate + (MinRate * sample.Pressure / 25);
        _rate = sample.MeanSync > target ? _rate - (_rate / 4) : _rate + StepBytes;
        _rate = Math.Clamp(_rate, floor, MaxRate);
        return (long)Math.Min(_rate, Ceiling(sample.Pressure));
    }

    // A compaction at full speed can halve the throughput for seconds, although each fsync stays below the target.
    private double Ceiling(int pressure) =>
        Math.Max(MinCeiling, _average * Headroom)
        * (1 + (Math.Max(0, pressure - NormalPressure) / PressurePerMultiple));
}
