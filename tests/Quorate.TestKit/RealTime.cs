namespace Quorate.TestKit;

/// <summary>
/// Lets real time pass where time itself is the input: the pace of a load, the duration of a fault, a slow disk, or
/// the chance for something to happen that must not. A test must still pass if the pause is much longer than asked.
/// To wait for a state, use <see cref="Eventually"/>.
/// </summary>
public static class RealTime
{
    public static void Pass(int milliseconds) => Thread.Sleep(milliseconds);

    public static void Pass(TimeSpan time) => Thread.Sleep(time);

    public static Task PassAsync(int milliseconds, CancellationToken stop = default) => Task.Delay(milliseconds, stop);

    public static Task PassAsync(TimeSpan time, CancellationToken stop = default) => Task.Delay(time, stop);

    /// <summary>Never completes, unless it is cancelled.</summary>
    public static Task ForeverAsync(CancellationToken stop = default) => Task.Delay(Timeout.Infinite, stop);
}
