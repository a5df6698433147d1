namespace Quorate.FrontDoors.Common;

/// <summary>Where clients go on who must not hold up whoever has called them, and the clock by which they wait: the thread pool and the system's. A simulation has others.</summary>
internal class DoorScheduler : TimeProvider
{
    /// <summary>That of a real node.</summary>
    public static DoorScheduler Pool { get; } = new();

    /// <summary>False if the thread that calls is the only one, and may take its time.</summary>
    public virtual bool HasThreads => true;

    /// <summary>Does it soon, never at once.</summary>
    public virtual void Begin(Action work) => ThreadPool.UnsafeQueueUserWorkItem(static next => next(), work, preferLocal: false);
}
