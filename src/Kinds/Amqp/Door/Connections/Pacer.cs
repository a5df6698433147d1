using Quorate.Doors.Limits;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Lets the requests or the deliveries of a connection pass as fast as the keyspace's limits allow.</summary>
/// <param name="throttle">The keyspace's throttle.</param>
/// <param name="turns">Runs the connection's code.</param>
internal sealed class Pacer(KeyspaceThrottle throttle, Turns turns)
{
    private ThrottleTurn _turn;
    private bool _hasTurn;

    /// <summary>True while the next request or delivery waits.</summary>
    public bool IsWaiting => _turn.MustWait;

    /// <summary>True if the next one may pass. Otherwise the connection runs again when it should ask again.</summary>
    public bool MayPass()
    {
        if (!_hasTurn) { (_turn, _hasTurn) = (throttle.Admit(bytes: 0), true); }
        TimeSpan pause = throttle.PauseFor(ref _turn);
        if (pause > TimeSpan.Zero) { turns.After((long)pause.TotalMilliseconds); }
        return pause == TimeSpan.Zero;
    }

    /// <summary>Notes that it has passed, so that the next one needs a turn of its own.</summary>
    public void Pass() => _hasTurn = false;

    /// <summary>Gives up the place in the queue.</summary>
    public void End() => throttle.Cancel(ref _turn);
}
