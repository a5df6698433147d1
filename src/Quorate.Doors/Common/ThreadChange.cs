using System.Runtime.CompilerServices;

namespace Quorate.Doors.Common;

/// <summary>A <see cref="PoolThread"/> that does nothing in a simulation.</summary>
internal readonly struct ThreadChange(bool hasThreads) : INotifyCompletion
{
    /// <summary>True if the caller may stay on its thread.</summary>
    public bool IsCompleted => !hasThreads || default(PoolThread).IsCompleted;

    /// <summary>Makes it awaitable.</summary>
    public ThreadChange GetAwaiter() => this;

    /// <summary>There is no result.</summary>
    public void GetResult()
    {
    }

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => default(PoolThread).OnCompleted(continuation);
}
