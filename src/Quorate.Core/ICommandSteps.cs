namespace Quorate.Core;

/// <summary>
/// Lets a state machine apply a long command in steps. Between two steps, the node serves its other shards and sends
/// heartbeats. Readers see no effect of the command until it is complete, and a crash discards all effects of an
/// incomplete command.
/// </summary>
/// <remarks>Replicas may pause at different points, so neither the state nor the reply may depend on pauses.</remarks>
public interface ICommandSteps
{
    /// <summary>
    /// The amount of work to do in one step. One unit is one row or one KiB, which takes about a microsecond.
    /// </summary>
    int WorkPerStep { get; }

    /// <summary>
    /// Passes the remaining work of a command to the host, which is the replica that runs the machine. This call must
    /// be the last action of <see cref="IStateMachine.Apply"/>. The deferred work may keep using the store and the
    /// reply. The host applies no other command to this machine until the deferred work completes.
    /// </summary>
    void Defer(Action rest);

    /// <summary>
    /// Ends one step of the deferred work. Throws if the host abandons the command; the machine must not catch that
    /// exception.
    /// </summary>
    /// <param name="needsMemory">
    /// True if the command uses a large amount of memory, or is about to. Each node runs only one such command at a
    /// time.
    /// </param>
    void Pause(bool needsMemory);
}

/// <summary>
/// A stackful coroutine. The fiber's owner and the fiber's function never run at the same time, so a fiber is as
/// deterministic as a function call. Disposing of an unfinished fiber unwinds its stack.
/// </summary>
public interface IFiber : IDisposable
{
    /// <summary>
    /// Runs the fiber's function until it suspends or returns. Rethrows any exception that the function throws.
    /// </summary>
    /// <returns>True if the function has returned.</returns>
    bool Run();

    /// <summary>
    /// Called by the fiber's function to yield to the owner until the next call of <see cref="Run"/>.
    /// </summary>
    void Suspend();
}
