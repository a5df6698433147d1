namespace Quorate.Node.Loop;

/// <summary>What is known of the last period when the pace of merges is set anew.</summary>
/// <param name="Pressure">How far merges are behind, in thousandths of what refuses writes; of the shard that is worst off.</param>
/// <param name="Syncs">Syncs of the log in the period: requests that waited for the disk.</param>
/// <param name="MeanSync">How long one took.</param>
/// <param name="Bytes">The bytes that merges wrote in the period.</param>
/// <param name="Period">Its length, including the time in which no merge ran.</param>
internal readonly record struct PaceSample(int Pressure, long Syncs, TimeSpan MeanSync, long Bytes, TimeSpan Period);

/// <summary>
/// How many bytes a second merges may write. While requests find the disk quick it grows; while their syncs take longer than
/// the target it shrinks, but never below what the pressure asks for. Nobody waits for the disk, or merges are far behind: no limit.
/// The rate also stays near the recent average, so that merges work steadily instead of in bursts.
/// </summary>
/// <remarks>Growing by steps and shrinking by a part finds a fair share, as TCP does (Chiu and Jain, 1989). No clock: the caller has the periods.</remarks>
internal sealed class PaceTuner(TimeSpan target)
{
    public const long Unlimited = long.MaxValue;
    public const long LeastBytes = 4L * 1024 * 1024;    // A second, at no pressure.
    public const long MostBytes = 1024L * 1024 * 1024;  // More than disks of today write.
    private const long StepBytes = 4L * 1024 * 1024;    // Each period.
    public const int UrgentPressure = 500;              // Writers are slowed from here on: worse for them than a slower disk.
    private const long MinCeiling = 64L * 1024 * 1024;  // Per second: about half of what one merge can do.
    private const double AverageSeconds = 10;           // A busy shard completes a few rounds of merges in this time.
    private const double Headroom = 1.25;               // Merges that keep up then work four fifths of the time.
    private const int UsualPressure = 300;              // Level 0 reaches 250 before each of its merges.
    private const double PressurePerMultiple = 50;      // This much more pressure adds the usual ceiling again.

    private long _rate = MinCeiling;
    private double _average; // The bytes that merges write in a second.

    public long Next(PaceSample sample)
    {
        _average = ((_average * AverageSeconds) + sample.Bytes) / (AverageSeconds + sample.Period.TotalSeconds);
        if (sample.Pressure >= UrgentPressure) { return Unlimited; }
        if (sample.Syncs == 0) { return Unlimited; }
        long floor = LeastBytes + (LeastBytes * sample.Pressure / 25); // 20 times as much just before it is urgent.
        _rate = sample.MeanSync > target ? _rate - (_rate / 4) : _rate + StepBytes;
        _rate = Math.Clamp(_rate, floor, MostBytes);
        return (long)Math.Min(_rate, Ceiling(sample.Pressure));
    }

    // A merge at full speed can halve the throughput for seconds, although each fsync stays below the target.
    private double Ceiling(int pressure) =>
        Math.Max(MinCeiling, _average * Headroom)
        * (1 + (Math.Max(0, pressure - UsualPressure) / PressurePerMultiple));
}
