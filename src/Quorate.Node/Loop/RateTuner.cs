namespace Quorate.Node.Loop;

/// <summary>
/// The measurements of one sampling period, from which the next rate limit of compactions is computed. A sampling
/// period is the time between two adjustments of the rate, normally about 100 ms.
/// </summary>
/// <param name="Pressure">
/// The highest write pressure of any shard. Write pressure measures how far a shard's flushes and compactions are
/// behind. At a pressure of 1,000, the shard stalls writes.
/// </param>
/// <param name="Syncs">The number of fsyncs of the log. If it is 0, no request waited for the disk.</param>
/// <param name="MeanSync">The mean duration of those fsyncs.</param>
/// <param name="Bytes">The bytes that compactions wrote in the period.</param>
/// <param name="Period">The length of the period, including the time in which no compaction ran.</param>
internal readonly record struct RateSample(int Pressure, long Syncs, TimeSpan MeanSync, long Bytes, TimeSpan Period);

/// <summary>
/// Computes how many bytes per second compactions may write. The rate increases while the log's fsyncs meet the target
/// latency, and otherwise decreases, down to a minimum that rises with the write pressure. The rate is also capped at a
/// ceiling near the recent average rate, so that compactions work steadily instead of in bursts. There is no limit
/// while the log is idle or compactions are far behind.
/// </summary>
/// <remarks>
/// Additive increase with multiplicative decrease converges to a fair share, as in TCP (Chiu and Jain, 1989). This
/// class reads no clock; the caller measures the sampling periods.
/// </remarks>
internal sealed class RateTuner(TimeSpan target)
{
    public const long Unlimited = long.MaxValue;
    public const long MinRate = 4L * 1024 * 1024; // Bytes per second, without write pressure.
    public const long MaxRate = 1024L * 1024 * 1024; // Bytes per second. Current disks rarely sustain more.
    private const long StepBytes = 4L * 1024 * 1024; // The increase of the rate per sampling period.
    // From this pressure on, client writes are throttled, which slows them more than a busy disk does. Compactions are
    // then not rate-limited.
    public const int UrgentPressure = 500;

    // Bytes per second: about half the rate of a single unlimited compaction.
    private const long MinCeiling = 64L * 1024 * 1024;
    // The window of the moving average. A busy shard completes a few rounds of compactions in this time.
    private const double AverageSeconds = 10;

    // The ceiling's ratio to the average rate. Compactions then run 80% of the time.
    private const double Headroom = 1.25;
    private const int NormalPressure = 300; // The pressure normally reaches 250 before each compaction of level 0.

    // The ceiling grows by its base value for every 50 units of pressure above NormalPressure.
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

    // Returns the cap on the rate. A cap is needed because a compaction at full speed can halve the request throughput
    // for seconds, even though each fsync meets the target latency.
    private double Ceiling(int pressure) =>
        Math.Max(MinCeiling, _average * Headroom)
        * (1 + (Math.Max(0, pressure - NormalPressure) / PressurePerMultiple));
}
