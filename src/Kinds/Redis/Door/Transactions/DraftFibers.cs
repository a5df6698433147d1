using Quorate.Node;

namespace Quorate.Redis.Door;

/// <summary>The few fibers on which drafts pause for remote rows, instead of running again. Thread-safe.</summary>
internal sealed class DraftFibers
{
    private const int MaxFibers = 4;

    private readonly List<ThreadFiber> _fibers = [];

    /// <summary>The void runs after which a draft gets a fiber. A run that leaves few wishes counts thrice.</summary>
    public int MaxVoidRuns { get; set; } = 18;

    /// <summary>Returns a fiber for some work, or null if all are in use.</summary>
    public ThreadFiber? TryRent(Action work)
    {
        lock (_fibers)
        {
            if (_fibers.Count == MaxFibers) { return null; }
            _fibers.Add(new(work));
            return _fibers[^1];
        }
    }

    /// <summary>Takes a fiber back, and unwinds its work if that has not ended.</summary>
    public void Return(ThreadFiber fiber)
    {
        fiber.Dispose();
        lock (_fibers) { _fibers.Remove(fiber); }
    }

    /// <summary>Ends the threads of drafts that will never continue, as after a simulated crash.</summary>
    public void Abandon()
    {
        lock (_fibers) { _fibers.ForEach(static fiber => fiber.Dispose()); }
    }
}
