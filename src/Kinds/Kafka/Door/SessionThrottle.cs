using Quorate.Doors.Limits;
using Quorate.Kafka.Door.Apis;

namespace Quorate.Kafka.Door;

/// <summary>
/// Applies a keyspace's limits to one connection, as Kafka applies quotas (KIP-219). Only requests that move records
/// are limited, so that consumer groups and transactions keep their sessions.
/// </summary>
/// <param name="throttle">The keyspace's throttle.</param>
/// <param name="clock">The clock.</param>
internal sealed class SessionThrottle(KeyspaceThrottle throttle, TimeProvider clock)
{
    // From this version on, a producer pauses for the time in a response. Before, that time has already passed.
    private const short FirstPausingProduce = 6;
    private const int FetchPieces = 4;

    // Clients ask again after this time, so they notice a change of the limits.
    private static readonly TimeSpan MaxThrottleTime = TimeSpan.FromSeconds(1);

    private ThrottleTurn _fetchTurn; // It outlasts empty responses, so that consumers keep their place.

    /// <summary>The most bytes of records that a fetch should return. The first batch may be larger.</summary>
    public long MaxFetchBytes => (long)FetchPieces * throttle.PieceBytes;

    /// <summary>Counts a produce request, and returns its turn.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="mayWait">False if it is in a large buffer, which must not be held for long.</param>
    public ThrottleTurn AdmitProduce(int bytes, bool mayWait)
    {
        if (mayWait) { return throttle.Admit(bytes); }
        throttle.Count(requests: 1, bytes);
        return default;
    }

    /// <summary>Waits for the turn of a produce request, and sets the throttle time of its response.</summary>
    public async ValueTask WaitToProduceAsync(KafkaCall call, ThrottleTurn turn)
    {
        if (turn.MustWait) { await throttle.WaitAsync(turn, call.Session.Gone).ConfigureAwait(false); }
        TimeSpan time = call.Version >= FirstPausingProduce ? throttle.Delay
            : turn.MustWait ? clock.GetElapsedTime(turn.Since)
            : TimeSpan.Zero;
        Report(call, time);
    }

    /// <summary>
    /// Waits for the turn of a fetch. Returns false if the fetch must get an empty response, because it has waited for
    /// a second, or because another request waits behind it.
    /// </summary>
    public async ValueTask<bool> TryWaitToFetchAsync(KafkaCall call)
    {
        if (!_fetchTurn.MustWait) { _fetchTurn = throttle.Admit(bytes: 0); }
        if (!_fetchTurn.MustWait) { return true; }
        long begun = clock.GetTimestamp();
        for (TimeSpan pause; (pause = throttle.PauseFor(ref _fetchTurn)) > TimeSpan.Zero;)
        {
            if (call.Hurried.IsCompleted || clock.GetElapsedTime(begun) >= MaxThrottleTime)
            {
                Report(call, pause);
                return false;
            }

            await call.Session.WaitAsync(call.Hurried, pause).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Counts the bytes of a served request. The empty response to a throttled fetch is free.</summary>
    public void Count(KafkaCall call, int requestBytes)
    {
        int sent = call.HasAnswer ? call.Answer.Bytes.Length : 0;
        if (call.Api.Key == ProduceApi.Key) { throttle.Count(sent: sent); }
        else if (call.Api.Key == FetchApi.Key && !_fetchTurn.MustWait) { throttle.Count(0, requestBytes, sent); }
    }

    /// <summary>Gives up the connection's place in the queue.</summary>
    public void End() => throttle.Cancel(ref _fetchTurn);

    private static void Report(KafkaCall call, TimeSpan time) =>
        call.Answer.ThrottleMilliseconds = (int)Math.Min(time.TotalMilliseconds, MaxThrottleTime.TotalMilliseconds);
}
