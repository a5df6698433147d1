namespace Quorate.Node.Loop;

/// <summary>A function that runs on an event loop while its caller waits.</summary>
internal interface ILoopCall
{
    /// <summary>
    /// True if all other event loops must pause while the function runs, so that the function may access any replica.
    /// </summary>
    bool PausesOtherLoops { get; }

    void Run();

    /// <summary>Cancels the call, because the loop has ended before completing the call.</summary>
    void Cancel();
}

/// <summary>
/// An <see cref="ILoopCall"/> with a result. If the function throws, the call is cancelled and the loop fails, as it
/// does for any other exception.
/// </summary>
internal sealed class LoopCall<T>(Func<T> function, bool pausesOtherLoops) : ILoopCall
{
    private readonly TaskCompletionSource<T> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool PausesOtherLoops => pausesOtherLoops;

    public Task<T> Task => _result.Task;

    public void Run()
    {
        try { _result.SetResult(function()); }
        catch
        {
            Cancel();
            throw;
        }
    }

    public void Cancel() => _result.TrySetCanceled();
}
