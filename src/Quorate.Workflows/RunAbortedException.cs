namespace Quorate.Workflows;

/// <summary>
/// A step throws this exception if it can never succeed, for example because a card was declined. The step is not
/// retried, and the run starts to compensate immediately.
/// </summary>
public sealed class RunAbortedException : Exception
{
    /// <summary>Creates the exception with a reason.</summary>
    /// <param name="message">The reason, which becomes the run's <see cref="WorkflowRun{TState}.Reason"/>.</param>
    public RunAbortedException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception with a reason and a cause.</summary>
    /// <param name="message">The reason.</param>
    /// <param name="inner">The cause.</param>
    public RunAbortedException(string message, Exception inner)
        : base(message, inner)
    {
    }

    /// <summary>Creates the exception without a reason. Prefer a constructor that takes one.</summary>
    public RunAbortedException()
        : base("the step gave no reason")
    {
    }
}
