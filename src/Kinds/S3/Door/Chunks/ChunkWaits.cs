using Quorate.Doors.Common;

namespace Quorate.S3.Door.Chunks;

/// <summary>Timed waits that throw nothing, and that resume on the simulator's thread when it runs them.</summary>
internal static class ChunkWaits
{
    /// <summary>Waits until a task has ended or a time has passed. Returns true if the task has ended.</summary>
    public static async ValueTask<bool> EndsWithinAsync(this Task task, TimeSpan time, DoorScheduler scheduler)
    {
        if (task.IsCompleted) { return true; }
        var passed = new TaskCompletionSource();
        using ITimer timer = scheduler.CreateTimer(
            static state => ((TaskCompletionSource)state!).TrySetResult(), passed, time, Timeout.InfiniteTimeSpan);
        await Task.WhenAny(task, passed.Task).ConfigureAwait(false);
        return task.IsCompleted;
    }
}
