using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>Locks as Redis' users take them: SET NX PX with a word of one's own, and a script that opens them only for who knows it. Some holders die.</summary>
public sealed record RedisLockWorkload() : RedisWorkload("lock")
{
    private const string Release = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

    private int _holds;

    /// <inheritdoc/>
    public override string Name => "redis-locks";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        // What there is at the end says nothing: locks end by themselves.
    }

    private protected override void Ask(Session session)
    {
        if (session.State is not Hold hold) { Acquire(session); }
        else if (session.Random.Chance(1, 4))
        {
            session.State = null;
            session.Cluster.Strike("K2", "client-dies");
            session.Idle();
        }
        else { Open(session, hold); }
    }

    private void Acquire(Session session)
    {
        string name = $"L{session.Random.Below(Keys)}";
        string word = Text(++_holds);
        long millis = session.Random.Between(100, 3_000);
        long safeMicros = Math.Max(1, millis - MaxEarlyMillis(session.Cluster)) * 1000;
        HistoryOperation acquire = session.Begin("acquire", name, more: ("ttl", safeMicros));
        session.Send(
            answers =>
            {
                if (answers[0] is { Fate: Fate.Done, Reply: not null })
                {
                    session.State = new Hold(name, word);
                    session.Ok(acquire);
                }
                else { session.NotDone(acquire, answers[0].Fate); }

                session.Idle();
            },
            ["SET", name, word, "NX", "PX", Text(millis)]);
    }

    private static void Open(Session session, Hold hold)
    {
        session.State = null;
        HistoryOperation release = session.Begin("release", hold.Lock);
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { session.Ok(release); }
                else { session.NotDone(release, answers[0].Fate); }
                session.Idle();
            },
            ["EVAL", Release, "1", hold.Lock, hold.Word]);
    }

    private sealed record Hold(string Lock, string Word);
}
