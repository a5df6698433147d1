namespace Quorate.Node;

/// <summary>
/// One caller's handle on a lock that allows it to run a command that needs much memory. A small heap has
/// room for only one such command, whether it is a write on an event loop or a read in a protocol server, so callers
/// get the lock in order of arrival. An instance is not thread-safe.
/// </summary>
/// <remarks>The holder must not wait for a write, because that write may need the same lock.</remarks>
/// <param name="gate">Admits one holder at a time. If it is null, there is no limit.</param>
internal sealed class LargeCommandLock(SemaphoreSlim? gate)
{
    private const long SmallHeapBytes = 1024 * 1024 * 1024;

    // The heap belongs to the process, so all nodes in it share the lock.
    private static readonly SemaphoreSlim? HeapGate =
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < SmallHeapBytes ? new(1, 1) : null;

    // Null unless this caller holds the lock or is queued for it. It completes when the lock is granted.
    private Task? _acquisition;

    /// <summary>Creates a handle on the process-wide lock. With a heap of 1 GiB or more, it never waits.</summary>
    public LargeCommandLock()
        : this(HeapGate)
    {
    }

    /// <summary>
    /// An optional semaphore for a group of callers. Only one caller of the group queues for the lock at a time, so the
    /// group cannot starve other callers.
    /// </summary>
    public SemaphoreSlim? GroupGate { get; init; }

    /// <summary>Creates a <see cref="GroupGate"/>.</summary>
    public static SemaphoreSlim NewGroupGate() => new(1, 1);

    /// <summary>
    /// Returns the semaphore for the event loops of one node. Even on a large heap, only one of them runs a large
    /// command.
    /// </summary>
    public static SemaphoreSlim NewGateForLoops() => HeapGate ?? new(1, 1);

    /// <summary>Acquires the lock if it is free. Otherwise the caller does not join the queue.</summary>
    public bool TryAcquire()
    {
        if (_acquisition is null && gate?.Wait(0) == true) { _acquisition = Task.CompletedTask; }
        return gate is null || _acquisition is { IsCompleted: true };
    }

    /// <summary>
    /// Joins the queue, unless the caller is in it. The task completes when the caller holds the lock.
    /// </summary>
    public Task AcquireAsync() => gate is null ? Task.CompletedTask : _acquisition ??= WaitInQueueAsync(gate);

    /// <summary>Releases the lock. If the caller is still queued, it is released as soon as it is granted.</summary>
    public void Release()
    {
        if (_acquisition is not { } acquisition) { return; }
        _acquisition = null;
        _ = acquisition.ContinueWith(
            _ => gate!.Release(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    private async Task WaitInQueueAsync(SemaphoreSlim semaphore)
    {
        if (GroupGate is not null) { await GroupGate.WaitAsync().ConfigureAwait(false); }
        await semaphore.WaitAsync().ConfigureAwait(false);
        GroupGate?.Release();
    }
}
