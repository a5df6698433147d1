namespace Quorate.Node;

/// <summary>
/// One caller's handle on the lock that a caller must hold to run a command that needs a large amount of memory. A
/// small heap has room for only one such command, whether the command is a write on an event loop or a read in a
/// protocol server. Callers acquire the lock in order of arrival. An instance is not thread-safe.
/// </summary>
/// <remarks>The holder of the lock must not wait for a write, because that write may need the same lock.</remarks>
/// <param name="gate">The semaphore that admits one holder at a time, or null for no limit.</param>
internal sealed class LargeCommandLock(SemaphoreSlim? gate)
{
    private const long SmallHeapBytes = 1024 * 1024 * 1024;

    // The heap belongs to the process, so all nodes in the process share the lock.
    private static readonly SemaphoreSlim? HeapGate =
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < SmallHeapBytes ? new(1, 1) : null;

    // A task that completes when the lock is granted. Null unless this caller holds the lock or is queued for it.
    private Task? _acquisition;

    /// <summary>
    /// Creates a handle on the process-wide lock. With a heap of 1 GiB or more, acquiring the lock never waits.
    /// </summary>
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
    /// Returns the semaphore for the event loops of one node. Even with a large heap, only one event loop at a time
    /// runs a large command.
    /// </summary>
    public static SemaphoreSlim NewGateForLoops() => HeapGate ?? new(1, 1);

    /// <summary>Acquires the lock if it is free. Otherwise the caller does not join the queue.</summary>
    public bool TryAcquire()
    {
        if (_acquisition is null && gate?.Wait(0) == true) { _acquisition = Task.CompletedTask; }
        return gate is null || _acquisition is { IsCompleted: true };
    }

    /// <summary>
    /// Joins the queue for the lock, unless the caller is already queued. The task completes when the caller holds the
    /// lock.
    /// </summary>
    public Task AcquireAsync() => gate is null ? Task.CompletedTask : _acquisition ??= WaitInQueueAsync(gate);

    /// <summary>
    /// Releases the lock. If the caller is still queued, the lock is released as soon as it is granted.
    /// </summary>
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
