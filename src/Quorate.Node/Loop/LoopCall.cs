namespace Quorate.Node.Loop;

/// <summary>A function that runs on an event loop while its caller waits.</summary>
internal interface ILoopCall
{
    /// <summary>True if all other loops must pause while it runs, so that it may access any replica.</summary>
    bool PausesOtherLoops { get; }

    void Run();

    /// <summary>Cancels the call, because the loop has ended before completing it.</summary>
    void Cancel();
}

/// <summary>A call with a result. If the function throws, the loop fails, as with any other exception.</summary>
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
