using System.Runtime.CompilerServices;

namespace Quorate.Amqp.Door.Connections;

/// <summary>An operation that a connection has started and does not await. Its end wakes the connection.</summary>
/// <typeparam name="T">The operation's result.</typeparam>
internal sealed class Pending<T>
{
    private readonly Action _completed;
    private ConfiguredValueTaskAwaitable<T>.ConfiguredValueTaskAwaiter _awaiter;
    private volatile bool _isDone;

    /// <param name="wake">Called by the thread that ends the operation, which may be the one that starts it.</param>
    public Pending(Action wake) => _completed = () =>
    {
        _isDone = true;
        wake();
    };

    /// <summary>True from the start of an operation until its result is taken.</summary>
    public bool IsActive { get; private set; }

    /// <summary>True if a result waits to be taken.</summary>
    public bool IsDone => _isDone;

    /// <summary>Watches an operation. The previous result must have been taken.</summary>
    public void Start(ValueTask<T> operation)
    {
        (_awaiter, IsActive) = (operation.ConfigureAwait(false).GetAwaiter(), true);
        if (_awaiter.IsCompleted) { _completed(); }
        else { _awaiter.UnsafeOnCompleted(_completed); }
    }

    /// <summary>Takes the result if the operation has ended, or throws what the operation threw.</summary>
    public bool TryTake(out T result)
    {
        result = default!;
        if (!_isDone) { return false; }
        ConfiguredValueTaskAwaitable<T>.ConfiguredValueTaskAwaiter awaiter = _awaiter;
        (_awaiter, _isDone, IsActive) = (default, false, false);
        result = awaiter.GetResult();
        return true;
    }
}
