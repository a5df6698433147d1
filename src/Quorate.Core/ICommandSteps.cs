namespace Quorate.Core;

/// <summary>
/// Lets a state machine apply a long command in steps. Between two steps the node serves its other shards and sends
/// heartbeats. Readers see nothing of the command until it is complete, and a crash undoes all of it.
/// </summary>
/// <remarks>Replicas may pause at different points, so neither the state nor the reply may depend on pauses.</remarks>
public interface ICommandSteps
{
    /// <summary>
    /// The amount of work to do in one step. One unit is one row or one KiB, which takes about a microsecond.
    /// </summary>
    int WorkPerStep { get; }

    /// <summary>
    /// Hands the remaining work of a command to the host, which is the replica that runs the machine. This must be the
    /// last action of <see cref="IStateMachine.Apply"/>. The work may keep using the store and the reply. The host
    /// applies nothing else to this machine until it completes.
    /// </summary>
    void Defer(Action rest);

    /// <summary>
    /// Ends one step of the deferred work. Throws if the host abandons the command; the machine must not catch that.
    /// </summary>
    /// <param name="needsMemory">
    /// True if the command holds much memory, or is about to. Only one such command of a node runs at a time.
    /// </param>
    void Pause(bool needsMemory);
}

/// <summary>
/// A stackful coroutine. Either its owner or its work runs, never both, so a fiber is as deterministic as a function
/// call. Disposing of an unfinished fiber unwinds its stack.
/// </summary>
public interface IFiber : IDisposable
{
    /// <summary>Runs the work until it suspends or ends, and rethrows what it threw.</summary>
    /// <returns>True if it has ended.</returns>
    bool Run();

    /// <summary>Called by the work: returns to the owner until the next <see cref="Run"/>.</summary>
    void Suspend();
}
