using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>Sorted sets that only grow; each read must show them in the order of their scores. A full set is followed by the next.</summary>
public sealed record RedisScoreWorkload() : RedisWorkload("set")
{
    private int _members;

    /// <summary>Members after which a set is left alone. Default: 60; each read carries them all.</summary>
    public int SetSize { get; init; } = 60;

    /// <inheritdoc/>
    public override string Name => "redis-scores";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        for (int set = 0; set <= _members / SetSize; set++)
        {
            string name = $"z{set}";
            ReadEverywhere(cluster, ["ZRANGE", name, "0", "-1", "WITHSCORES"], reply => NoteRead(cluster, "read", name, null, MembersIn(cluster, reply)));
        }
    }

    private protected override void Ask(Session session)
    {
        if (session.Random.Chance(1, 2)) { Add(session); }
        else { Read(session); }
    }

    private void Add(Session session)
    {
        int member = _members++;
        string set = $"z{member / SetSize}";
        HistoryOperation add = session.Begin("add", set, member);
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { session.Ok(add); }
                else { session.NotDone(add, answers[0].Fate); }
                session.Idle();
            },
            ["ZADD", set, Text(ScoreOf(member)), Text(member)]);
    }

    // Mostly of the set that grows; now and then of the one before, whose last members may still be under way.
    private void Read(Session session)
    {
        int newest = _members / SetSize;
        string set = $"z{(session.Random.Chance(1, 5) ? Math.Max(0, newest - 1) : newest)}";
        HistoryOperation read = session.Begin("read", set);
        string[] command = session.Random.Chance(1, 2) ? ["ZRANGE", set, "0", "-1", "WITHSCORES"] : ["ZRANGEBYSCORE", set, "-inf", "+inf", "WITHSCORES"];
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { session.Ok(read, MembersIn(session.Cluster, answers[0].Reply)); }
                else { session.Refused(read); }
                session.Idle();
            },
            command);
    }

    // Some are equal: then the members' own order counts.
    private static int ScoreOf(int member) => member * 7919 % 40;

    private static JsonArray MembersIn(SimCluster cluster, object? reply)
    {
        (int Score, string Member)[] seen = [.. ((object?[])reply!).Chunk(2).Select(static pair => (Number(pair[1]), (string)pair[0]!))];
        bool isOrdered = seen.SequenceEqual(seen.OrderBy(static one => one.Score).ThenBy(static one => one.Member, StringComparer.Ordinal));
        cluster.Demand(isOrdered, SimCheck.Histories, $"a sorted set is out of order: {string.Join(", ", seen)}");
        cluster.Demand(seen.All(static one => one.Score == ScoreOf(Number(one.Member))), SimCheck.Histories, $"a member has another's score: {string.Join(", ", seen)}");
        return new([.. seen.Select(static one => JsonValue.Create(Number(one.Member)))]);
    }
}
