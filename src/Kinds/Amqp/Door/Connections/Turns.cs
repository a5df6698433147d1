using Quorate.Doors.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>
/// Runs a connection's code in turns that never overlap, on the threads that wake it. It also keeps the connection's
/// one timer, which each turn sets to the earliest time that the turn has asked about.
/// </summary>
internal sealed class Turns : IDisposable
{
    /// <summary>A time that is never due.</summary>
    public const long Never = long.MaxValue;

    private const int MaxInARow = 4; // Then the thread serves other connections.

    private readonly DoorScheduler _scheduler;
    private readonly Action _turn;
    private readonly ITimer _timer;
    private int _wakes;
    private long _earliest;
    private long _timerDue = Never;
    private volatile bool _hasTimerFired;
    private bool _isDisposed;

    /// <param name="scheduler">The threads and the clock.</param>
    /// <param name="turn">The connection's code. It neither waits nor throws.</param>
    public Turns(DoorScheduler scheduler, Action turn)
    {
        scheduler = scheduler.ForConnections;
        (_scheduler, _turn, Wake, Now) = (scheduler, turn, WakeHere, scheduler.CoarseMilliseconds);
        _timer = scheduler.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Runs a turn on this thread, or has one follow the turn that is running. Thread-safe.</summary>
    public Action Wake { get; }

    /// <summary>The time at which the current turn began, in milliseconds.</summary>
    public long Now { get; private set; }

    /// <summary>Has another thread wake the connection.</summary>
    public void WakeLater() => _scheduler.Begin(Wake);

    /// <summary>True if a time has come. Otherwise the connection gets a turn at that time.</summary>
    public bool IsDue(long time)
    {
        if (time > Now) { _earliest = Math.Min(_earliest, time); }
        return time <= Now;
    }

    /// <summary>Gives the connection a turn after some milliseconds, and returns that time.</summary>
    public long After(long milliseconds)
    {
        _earliest = Math.Min(_earliest, Now + milliseconds);
        return Now + milliseconds;
    }

    /// <summary>Stops the timer and runs no further turn. Only a turn may call it.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
    }

    private void Fire()
    {
        _hasTimerFired = true;
        WakeHere();
    }

    private void WakeHere()
    {
        if (Interlocked.Increment(ref _wakes) == 1) { Run(); }
    }

    private void Run()
    {
        for (int i = 0; i < MaxInARow; i++)
        {
            int wakes = Volatile.Read(ref _wakes);
            if (_hasTimerFired) { (_hasTimerFired, _timerDue) = (false, Never); }
            (Now, _earliest) = (_scheduler.CoarseMilliseconds, Never);
            _turn();
            if (_isDisposed) { return; } // The count stays above 0, so no later wake runs a turn.
            if (_earliest < _timerDue)
            {
                _timerDue = _earliest;
                _timer.Change(TimeSpan.FromMilliseconds(_earliest - Now), Timeout.InfiniteTimeSpan);
            }

            if (Interlocked.Add(ref _wakes, -wakes) == 0) { return; }
        }

        _scheduler.Begin(Run);
    }
}
