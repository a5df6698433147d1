namespace Quorate.Doors.Common;

/// <summary>What somebody waits for, and another one tells. Who waits goes on elsewhere, never within <see cref="Tell"/>.</summary>
internal sealed class Signal(DoorScheduler scheduler) : TaskCompletionSource(scheduler.HasThreads ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None)
{
    /// <summary>It has happened.</summary>
    public void Tell()
    {
        if (scheduler.HasThreads) { TrySetResult(); }
        else { scheduler.Begin(() => TrySetResult()); }
    }
}
