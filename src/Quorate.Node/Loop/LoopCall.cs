namespace Quorate.Node.Loop;

/// <summary>Work for a loop whose caller waits for it.</summary>
internal interface ILoopCall
{
    /// <summary>True if it runs in a control turn.</summary>
    bool NeedsControl { get; }

    void Run();

    /// <summary>The loop has ended first.</summary>
    void Abandon();
}

/// <summary>A call with a result. An exception ends the loop, as everywhere.</summary>
internal sealed class LoopCall<T>(Func<T> function, bool needsControl) : ILoopCall
{
    private readonly TaskCompletionSource<T> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool NeedsControl => needsControl;

    public Task<T> Task => _result.Task;

    public void Run()
    {
        try { _result.SetResult(function()); }
        catch
        {
            Abandon();
            throw;
        }
    }

    public void Abandon() => _result.TrySetCanceled();
}
