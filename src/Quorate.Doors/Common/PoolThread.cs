using System.Runtime.CompilerServices;

namespace Quorate.Doors.Common;

/// <summary>To be awaited before what may take long: it goes on on a thread of the pool, not on one that serves sockets or the log.</summary>
internal readonly struct PoolThread : ICriticalNotifyCompletion
{
    /// <summary>True if this is one already.</summary>
    public bool IsCompleted => Thread.CurrentThread.IsThreadPoolThread;

    /// <summary>Itself.</summary>
    public PoolThread GetAwaiter() => this;

    /// <summary>There is no result.</summary>
    public void GetResult()
    {
    }

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

    /// <inheritdoc/>
    public void UnsafeOnCompleted(Action continuation) => ThreadPool.UnsafeQueueUserWorkItem(static next => next(), continuation, preferLocal: false);
}
