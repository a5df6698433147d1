using System.Numerics;

namespace Quorate.Client.Calls;

/// <summary>
/// The synchronization context of a callback from one await to the next. It notices async void methods, and passes on
/// which reads and writes have led to this point; see <see cref="ConcurrencyGuard"/>.
/// </summary>
internal sealed class CallbackContext(CallbackRun run, BigInteger past) : SynchronizationContext
{
    // While the thread hands out the answer to a read, this has the read, and what has led to it, as its past.
    [ThreadStatic]
    private static CallbackContext? _answer;

    private readonly CallbackRun _run = run;
    private readonly Lock _gate = new();
    private BigInteger _past = past;

    /// <summary>The set of the accesses that have led to this point.</summary>
    public BigInteger Past
    {
        get { lock (_gate) { return _past; } }
    }

    /// <summary>Returns the thread's context if it belongs to this run.</summary>
    public static CallbackContext? Of(CallbackRun run) =>
        Current is CallbackContext context && context._run == run ? context : null;

    /// <summary>Returns the answer that the thread is handing out, if it belongs to this run.</summary>
    public static CallbackContext? AnswerOf(CallbackRun run) => _answer?._run == run ? _answer : null;

    /// <summary>Adds an access to the past of the code that the thread runs.</summary>
    public static void Note(CallbackRun run, BigInteger access)
    {
        Of(run)?.Add(access);
        AnswerOf(run)?.Add(access);
    }

    /// <summary>Starts the callback. Its continuations run where they would run without this context.</summary>
    public static Task Start(CallbackRun run, Func<Task> body)
    {
        // A context would take precedence over the caller's own scheduler, and Blazor compares its own by identity.
        SynchronizationContext? previous = Current;
        if (previous is not (null or CallbackContext) || TaskScheduler.Current != TaskScheduler.Default)
        {
            return body();
        }

        SetSynchronizationContext(new CallbackContext(run, BigInteger.Zero));
        try
        {
            return body();
        }
        finally
        {
            SetSynchronizationContext(previous);
        }
    }

    /// <summary>Completes the task of a read, so that the code that awaits it has the read in its past.</summary>
    public static void HandOut(CallbackRun run, BigInteger read, Action complete)
    {
        CallbackContext? previous = _answer;
        _answer = new(run, read);
        try
        {
            complete();
        }
        finally
        {
            _answer = previous;
        }
    }

    public override void OperationStarted() => _run.NoteAsyncVoid();

    // A continuation follows the code before its await, and the code that has completed the awaited task.
    public override void Post(SendOrPostCallback d, object? state)
    {
        CallbackContext? cause = Of(_run) ?? AnswerOf(_run);
        var next = new CallbackContext(_run, Past | (cause?.Past ?? BigInteger.Zero));
        base.Post(one => next.Run(d, one), state);
    }

    private void Add(BigInteger access)
    {
        lock (_gate) { _past |= access; }
    }

    private void Run(SendOrPostCallback work, object? state)
    {
        SynchronizationContext? previous = Current;
        if (!_run.HasEnded) { SetSynchronizationContext(this); }
        try
        {
            work(state);
        }
        catch (Exception e) when (_run.Covers(e))
        {
            // The failure of an async void method would end the process. Its transaction fails instead.
        }
        finally
        {
            SetSynchronizationContext(previous);
        }
    }
}
