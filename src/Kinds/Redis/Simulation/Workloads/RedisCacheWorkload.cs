using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Clients fill a cache with ever new keys, and read recent ones. To the model, an eviction is an unacknowledged write
/// of null, so a key may vanish at any time but must never return.
/// </summary>
internal sealed record RedisCacheWorkload() : RedisWorkload("register")
{
    private const int ValueBytes = 600;
    private const int RecentKeys = 8;

    private int _keys;

    public override string Name => "redis-cache";

    public override void Finish(SimCluster cluster)
    {
        long limit = cluster.Options.Layout.Single(one => one.Name == cluster.Created.Find(Shard)!.Name).CacheBytes;
        int kept = 0;
        for (int number = 1; number <= _keys; number++)
        {
            string key = $"c{number}";
            bool isKept = false;
            ReadEverywhere(cluster, ["GET", key], reply =>
            {
                isKept = reply is not null;
                NoteRead(cluster, "read", key, null, isKept ? Number(reply) : null);
            });
            if (isKept) { kept++; }
        }

        // As in Redis, the write that exceeds the limit is still stored.
        cluster.Demand(
            (kept - 1) * ValueBytes <= limit, SimCheck.States, $"a cache of {limit} bytes keeps {kept} values");
    }

    private protected override void Ask(Session session)
    {
        if (_keys == 0 || session.Random.Chance(1, 2)) { Set(session, ++_keys); }
        else { Get(session, $"c{Math.Max(1, _keys - session.Random.Below(RecentKeys))}"); }
    }

    private static void Get(Session session, string key)
    {
        HistoryOperation read = session.Begin("read", key);
        session.Send(
            answers =>
            {
                if (answers[0].Fate != Fate.Done) { session.Refused(read); }
                else { session.Ok(read, answers[0].Reply is { } value ? Number(value) : null); }
                session.Idle();
            },
            ["GET", key]);
    }

    private void Set(Session session, int number)
    {
        string key = $"c{number}";
        HistoryOperation write = session.Begin("write", key, number);
        NoteUnanswered("write", key, session.Cluster.Now);
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { session.Ok(write); }
                else { session.NotDone(write, answers[0].Fate); }
                session.Idle();
            },
            ["SET", key, Text(number).PadRight(ValueBytes)]);
    }
}
