using Quorate.Doors.Common;

namespace Quorate.S3.Door.Chunks;

/// <summary>A limited number of reusable connections to one member. Thread-safe.</summary>
internal sealed class ConnectionPool(Func<ValueTask<ChunkConnection?>> connect, DoorScheduler scheduler)
{
    private const int MaxConnections = 32;
    private const int MaxWaiters = 4096;

    private readonly Lock _gate = new();
    private readonly Stack<ChunkConnection> _idle = new();
    private readonly Queue<Signal> _waiters = new();
    private int _used;

    /// <summary>Runs a request, perhaps twice. Returns the default value if it fails or is cancelled.</summary>
    public async Task<T?> CallAsync<T>(Func<ChunkConnection, ValueTask<T>> call, CancellationToken cancel)
    {
        long start = scheduler.GetTimestamp();
        if (Enter() is not { } turn) { return default; }
        await turn.ConfigureAwait(false);
        try
        {
            for (bool mayReuse = true; !IsOver(); mayReuse = false)
            {
                ChunkConnection? reused = mayReuse ? TakeIdle() : null;
                if ((reused ?? await connect().ConfigureAwait(false)) is not { } connection) { break; }
                try
                {
                    connection.CloseAfter(ChunkConnection.RequestTimeout);
                    T result;
                    using (cancel.Register(connection.Dispose))
                    {
                        result = await call(connection).ConfigureAwait(false);
                    }

                    lock (_gate) { _idle.Push(connection); }
                    return result;
                }
                catch (IOException)
                {
                    // An idle connection may date from before the member's restart, so a new one gets a try.
                    // ChunkServer relies on this: on a new connection it verifies the blocks, and reports damage.
                    connection.Dispose();
                    if (reused is null) { break; }
                }
            }

            return default;
        }
        finally
        {
            Leave();
        }

        bool IsOver() =>
            cancel.IsCancellationRequested || scheduler.GetElapsedTime(start) > ChunkConnection.RequestTimeout / 2;
    }

    private ChunkConnection? TakeIdle()
    {
        lock (_gate)
        {
            while (_idle.TryPop(out ChunkConnection? connection))
            {
                if (!connection.IsClosed) { return connection; }
            }

            return null;
        }
    }

    private Task? Enter()
    {
        lock (_gate)
        {
            if (_waiters.Count == MaxWaiters) { return null; }
            if (++_used <= MaxConnections) { return Task.CompletedTask; }
            var turn = new Signal(scheduler);
            _waiters.Enqueue(turn);
            return turn.Task;
        }
    }

    private void Leave()
    {
        lock (_gate)
        {
            _used--;
            if (_waiters.TryDequeue(out Signal? turn)) { turn.Tell(); }
        }
    }
}
