using System.Text;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Keys that end, and clients on all nodes who look: none ends early or outlives its time, and what one of them has
/// seen end never comes back for another. To the model, a key's end is a write of nothing
/// that nobody answers for, from the moment on at which it may end.
/// </summary>
public sealed record RedisExpiryWorkload() : RedisWorkload("register")
{
    private const long LateMillis = 50; // The slack of a deadline, and a tick of each node that decides.

    private readonly Dictionary<string, long> _goneBy = new(StringComparer.Ordinal);
    private readonly Dictionary<int, int> _sets = []; // By slot: keys so far.

    /// <inheritdoc/>
    public override string Name => "redis-expiry";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        // A view does not know the time: whether a key is over by then is for those who ask through the door.
    }

    private protected override void Ask(Session session)
    {
        int slot = session.Random.Below(Keys);
        if (session.Random.Chance(1, 8) || !_sets.TryGetValue(slot, out int sets)) { Set(session, slot); }
        else { Look(session, $"e{slot}.{Math.Max(1, sets - session.Random.Below(2))}"); }
    }

    private void Set(Session session, int slot)
    {
        int number = _sets[slot] = _sets.GetValueOrDefault(slot) + 1;
        string key = $"e{slot}.{number}";
        long millis = session.Random.Between(50, 2_000);
        HistoryOperation set = session.Begin("write", key, number);
        long safeMicros = Math.Max(0, millis - MaxEarlyMillis(session.Cluster)) * 1000;
        NoteUnanswered("write", key, session.Cluster.Now + safeMicros);

        // Below that level, a key's time stands still while its shard has no leader.
        bool isPunctual = session.Cluster.Nodes.All(static node => node.Level >= FeatureLevel.AgreedTime)
            && (session.Cluster.Options.Level >= FeatureLevel.AgreedTime || ExpiresByDate(session.Cluster, key));
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done)
                {
                    long goneBy = session.Cluster.Now + ((millis + LateMillis + ClockErrorMillis) * 1000);
                    if (isPunctual) { _goneBy[key] = goneBy; }
                    session.Ok(set);
                }
                else { session.NotDone(set, answers[0].Fate); }

                session.Idle();
            },
            ["SET", key, Text(number), "PX", Text(millis)]);
    }

    // An upgraded shard keeps the old rule until it has no prepared transaction.
    private bool ExpiresByDate(SimCluster cluster, string key) => cluster.Nodes.Any(node =>
        node.Core?.Keyspaces.Find(Shard)?.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(key))) is { } shard
        && node.Look(shard, static view => new StructureReader(view, clock: 0, unixTime: 0, seed: 0).ExpiresByDate));

    // From a view, or with a write around it from the log.
    private void Look(Session session, string key)
    {
        HistoryOperation look = session.Begin("read", key);
        string[] get = ["GET", key];
        long late = _goneBy.TryGetValue(key, out long goneBy) ? session.Cluster.Now - goneBy : 0;
        session.Send(
            answers =>
            {
                session.Cluster.Demand(
                    late <= 0 || answers[^1].Reply is null, SimCheck.Histories,
                    $"{key} is served {late / 1000} ms after its time");
                if (answers[^1].Fate == Fate.Done) { session.Ok(look, answers[^1].Reply is { } value ? Number(value) : null); }
                else { session.Refused(look); }
                session.Idle();
            },
            session.Random.Chance(2, 3) ? [get] : [["INCR", "looks"], get]);
    }
}
