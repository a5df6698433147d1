namespace Quorate.Client.Calls;

/// <summary>
/// The synchronization context of a transaction's callback. It notices async void methods, such as an async lambda for
/// <see cref="List{T}.ForEach"/>, which the callback cannot await.
/// </summary>
internal sealed class CallbackContext : SynchronizationContext
{
    private volatile bool _hasEnded;
    private volatile bool _hasAsyncVoid;

    /// <summary>True if the callback has started an async void method.</summary>
    public bool HasAsyncVoid => _hasAsyncVoid;

    /// <summary>Starts the callback. Its continuations run where they would run without this context.</summary>
    public Task Start(Func<QuorateTransaction, Task> body, QuorateTransaction transaction)
    {
        // A context would take precedence over the caller's own scheduler, and Blazor compares its own by identity.
        if (Current is not null || TaskScheduler.Current != TaskScheduler.Default) { return body(transaction); }
        SetSynchronizationContext(this);
        try
        {
            return body(transaction);
        }
        finally
        {
            SetSynchronizationContext(null);
        }
    }

    /// <summary>Notes that the callback has returned.</summary>
    public void End() => _hasEnded = true;

    public override void OperationStarted()
    {
        if (!_hasEnded) { _hasAsyncVoid = true; }
    }

    public override void Post(SendOrPostCallback d, object? state) => base.Post(one => Run(d, one), state);

    private void Run(SendOrPostCallback work, object? state)
    {
        SynchronizationContext? previous = Current;
        if (!_hasEnded) { SetSynchronizationContext(this); }
        try
        {
            work(state);
        }
        catch (Exception) when (_hasAsyncVoid)
        {
            // The failure of an async void method would end the process. Its transaction fails instead.
        }
        finally
        {
            SetSynchronizationContext(previous);
        }
    }
}
