using Quorate.Node;

namespace Quorate.Redis.Door;

/// <summary>CLIENT PAUSE: for a while commands wait, all of them or those that write.</summary>
internal sealed class ClientPause(MemberClock clock)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _until; // By the member's clock.
    private bool _isForAll;
    private int _waiting;

    /// <summary>Clients whose commands wait.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    /// <summary>True while some commands wait.</summary>
    public bool IsOn => clock.Milliseconds < Volatile.Read(ref _until);

    /// <summary>Begins or prolongs it; a longer one that is under way stays.</summary>
    public void Begin(long milliseconds, bool isForAll)
    {
        lock (_gate)
        {
            bool wasOn = IsOn;
            _isForAll = isForAll || (wasOn && _isForAll);
            long until = clock.Milliseconds + Math.Min(milliseconds, int.MaxValue);
            Volatile.Write(ref _until, wasOn ? Math.Max(_until, until) : until);
        }
    }

    /// <summary>Ends it.</summary>
    public void End()
    {
        TaskCompletionSource ended;
        lock (_gate)
        {
            Volatile.Write(ref _until, 0);
            ended = _ended;
            _ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        ended.SetResult();
    }

    /// <summary>Waits as long as a command has to.</summary>
    public async ValueTask WaitAsync(bool writes, CancellationToken gone)
    {
        while (IsOn)
        {
            Task ended;
            long left;
            lock (_gate)
            {
                if (!writes && !_isForAll) { return; }
                ended = _ended.Task;
                left = _until - clock.Milliseconds;
            }

            Interlocked.Increment(ref _waiting);
            if (left > 0) { await Task.WhenAny(ended, Task.Delay(TimeSpan.FromMilliseconds(left), clock, gone)).ConfigureAwait(false); }
            Interlocked.Decrement(ref _waiting);
            gone.ThrowIfCancellationRequested();
        }
    }
}
