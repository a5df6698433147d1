namespace Quorate.Simulation;

// Time that somebody drives, moment by moment, and what is done from outside between two of them.
public sealed partial class SimCluster
{
    private long _firstOrder = long.MinValue;

    /// <summary>Runs all events before a moment; then it is that moment, and nothing of it has happened but its planned steps.</summary>
    /// <param name="micros">Simulated microseconds since the start; not before now.</param>
    public void RunTo(long micros)
    {
        Demand(micros >= Now, SimCheck.Invariants, $"time does not go back to {micros} us");
        RunWhile(() => _events.TryPeek(out _, out (long At, long Order) next) && (next.At < micros || (next.At == micros && next.Order < 0)));
        Now = micros;
    }

    /// <summary>Runs until something has happened, and all else of that moment; or to a moment, if it does not happen before.</summary>
    /// <param name="hasHappened">Asked after each event.</param>
    /// <param name="latest">The moment.</param>
    public void RunToNext(Func<bool> hasHappened, long latest)
    {
        RunWhile(() => !hasHappened() && _events.TryPeek(out _, out (long At, long Order) next) && next.At < latest);
        RunTo(hasHappened() ? Now + 1 : latest);
    }

    /// <summary>Does something now, before all that happens at this moment: to be called after <see cref="RunTo"/>.</summary>
    public void Do(Action<SimCluster> step)
    {
        DemandThread();
        Happen(() => step(this));
    }

    /// <summary>Schedules what <see cref="Do"/> would do at a moment: before all other events of it, in the order of these calls.</summary>
    internal void DoAt(long micros, Action<SimCluster> step) => _events.Enqueue(() => step(this), (micros, _firstOrder++));
}
