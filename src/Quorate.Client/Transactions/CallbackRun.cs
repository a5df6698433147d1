namespace Quorate.Client.Calls;

/// <summary>One run of a callback. It notices work that the callback leaves behind, and nested transactions.</summary>
/// <param name="allowsAsyncVoid">True if the callback may start async void methods, as released programs do.</param>
internal sealed class CallbackRun(bool allowsAsyncVoid)
{
    private const string UnfinishedResult =
        "The result of the callback is a task or a lazy sequence. Await it, or call ToList, in the callback.";

    private static readonly AsyncLocal<QuorateTransaction?> Enclosing = new();

    private volatile bool _hasEnded;
    private volatile bool _hasAsyncVoid;

    /// <summary>True once the callback has returned or failed.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>Throws if the caller is part of a callback that is still running. That transaction fails too.</summary>
    public static void ThrowIfNested()
    {
        if (Enclosing.Value is { Run.HasEnded: false } outer)
        {
            outer.Fail(new NestedTransactionException());
            outer.ThrowIfFailed();
        }
    }

    /// <summary>Returns the value of a callback, unless it is work that the callback has not finished.</summary>
    public static T Finished<T>(QuorateTransaction transaction, T value) =>
        value is Task or (System.Collections.IEnumerable and System.Collections.IEnumerator) || IsWork(typeof(T))
        || (value is IEnumerable<Task> tasks && tasks.Any(static task => !task.IsCompletedSuccessfully))
            ? throw transaction.Runner.Unfinished(UnfinishedResult)
            : value;

    /// <summary>Runs the callback, and throws unless it has finished its work without a fault.</summary>
    public async Task RunAsync(Func<QuorateTransaction, Task> body, QuorateTransaction transaction)
    {
        Enclosing.Value = transaction;
        Task running;
        try
        {
            running = CallbackContext.Start(this, () => body(transaction));
            await running.ConfigureAwait(false);
        }
        catch (Exception)
        {
            // The callback may have wrapped the fault, or failed because of it.
            transaction.ThrowIfFailed();
            throw;
        }
        finally
        {
            _hasEnded = true;
        }

        if (_hasAsyncVoid && !allowsAsyncVoid)
        {
            throw transaction.Runner.Unfinished(
                "The callback started an async void method, such as an async lambda for ForEach, which it cannot "
                + "await. Use a loop, or a method that returns a Task.");
        }

        for (Type? type = running.GetType(); type is not null; type = type.BaseType)
        {
            if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Task<>)
                && IsWork(type.GenericTypeArguments[0]))
            {
                throw transaction.Runner.Unfinished(UnfinishedResult);
            }
        }
    }

    /// <summary>Notes that an async void method has started.</summary>
    public void NoteAsyncVoid()
    {
        if (!_hasEnded) { _hasAsyncVoid = true; }
    }

    /// <summary>True if an async void method's failure need not end the process, because the run fails too.</summary>
    public bool Covers(Exception failure) => _hasAsyncVoid && (!allowsAsyncVoid
        || failure is ConcurrentUseException or NestedTransactionException or TransactionAbortedException);

    private static bool IsWork(Type type) => type.IsAssignableTo(typeof(Task)) || type == typeof(ValueTask)
        || (type.IsGenericType && type.GetGenericTypeDefinition() is var open
            && (open == typeof(ValueTask<>) || open == typeof(IAsyncEnumerable<>)));
}
