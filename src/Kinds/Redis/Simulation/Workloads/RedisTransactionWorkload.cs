using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Transactions that read lists and append to them: all within MULTI, or read before it and watched, so that EXEC does nothing if one has changed meanwhile. Strictly serializable
/// both ways. Every transaction that appends to a list also creates and removes the list's guard key, and half of the
/// watching clients watch only those keys, which are absent before and after.
/// </summary>
public sealed record RedisTransactionWorkload() : RedisWorkload("append")
{
    // Above it, a transaction that keeps losing to others gives up.
    private const int MostTries = 4;

    private const long LongestThought = 1_000_000;

    private readonly Dictionary<int, int> _appends = []; // By slot: values appended so far, or tried.

    /// <summary>Appends after which a list is left alone and a new one begins. Default: 40.</summary>
    public int ListSize { get; init; } = 40;

    /// <summary>The prefix of the lists. A hash tag keeps all transactions in one slot. Default: t.</summary>
    public string Prefix { get; init; } = "t";

    /// <inheritdoc/>
    public override string Name => "redis-transactions";

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach ((int slot, int appends) in _appends)
        {
            for (int i = 0; i <= appends / ListSize; i++)
            {
                string list = NameOf(slot, i);
                ReadEverywhere(cluster, ["LRANGE", list, "0", "-1"], values => NoteRead(
                    cluster, "txn", null, new JsonArray(new JsonArray("r", list, null)), new JsonArray(new JsonArray("r", list, Numbers(values)))));
            }
        }
    }

    private protected override void Ask(Session session)
    {
        var steps = new Step[1 + session.Random.Below(4)];
        for (int i = 0; i < steps.Length; i++) { steps[i] = NewStep(session); }
        HistoryOperation asked = session.Begin("txn", null, Json(steps, seen: null));
        if (session.Random.Chance(1, 2)) { Whole(session, steps, asked); }
        else { Watched(session, steps, asked, tries: 1); }
    }

    private static void Whole(Session session, Step[] steps, HistoryOperation asked) => session.Send(
        answers =>
        {
            if (answers[^1] is { Fate: Fate.Done, Reply: object?[] done }) { session.Ok(asked, Json(steps, done)); }
            else { session.NotDone(asked, answers[^1].Fate); }
            session.Idle();
        },
        [["MULTI"], .. steps.Select(static step => step.Command), .. TouchGuards(session, steps), ["EXEC"]]);

    private static IEnumerable<string[]> TouchGuards(Session session, Step[] steps)
    {
        foreach (string guard in steps.Where(static step => step.IsAppend).Select(static step => GuardOf(step.List)))
        {
            yield return ["SET", guard, "1"];
            yield return session.Random.Below(3) switch
            {
                0 => ["DEL", guard],
                1 => ["PEXPIRE", guard, "1"],
                _ => ["RENAME", guard, guard + ".old"],
            };
        }
    }

    private static string GuardOf(string list) => list + ".guard";

    private static void Watched(Session session, Step[] steps, HistoryOperation asked, int tries)
    {
        string[] lists = [.. steps.Select(static step => step.List).Distinct()];
        IEnumerable<string> watched = session.Random.Chance(1, 2) ? lists : lists.Select(GuardOf);
        session.Send(
            answers =>
            {
                if (answers.All(static answer => answer.Fate == Fate.Done))
                {
                    // It thinks about what it has read: others may write meanwhile, and leaders change.
                    Dictionary<string, object?[]> read = lists.Zip(answers.Skip(1), static (list, answer) => (list, (object?[])answer.Reply!)).ToDictionary();
                    session.Cluster.After(session.Random.Between(0, LongestThought), () => Write(session, steps, asked, tries, read));
                    return;
                }

                session.Refused(asked);
                session.Send(_ => session.Idle(), ["UNWATCH"]);
            },
            [["WATCH", .. watched], .. lists.Select(static list => new[] { "LRANGE", list, "0", "-1" })]);
    }

    private static void Write(Session session, Step[] steps, HistoryOperation asked, int tries, Dictionary<string, object?[]> lists)
    {
        if (!session.IsConnected)
        {
            session.Refused(asked); // Nobody watches any more.
            session.Idle();
            return;
        }

        // What each step sees: the list as it was, and what the steps before it append.
        object?[] seen = [.. steps.Select((step, i) => step.IsAppend ? null : (object?)lists[step.List].Concat(steps.Take(i).Where(before => before.IsAppend && before.List == step.List).Select(static before => Text(before.Value))).ToArray())];
        session.Send(
            answers =>
            {
                if (answers[^1] is { Fate: Fate.Done, Reply: null } && tries < MostTries)
                {
                    Watched(session, steps, asked, tries + 1);
                    return;
                }

                if (answers[^1] is { Fate: Fate.Done, Reply: not null }) { session.Ok(asked, Json(steps, seen)); }
                else { session.NotDone(asked, answers[^1].Fate); }
                session.Idle();
            },
            [
                ["MULTI"],
                .. steps.Where(static step => step.IsAppend).Select(static step => step.Command),
                .. TouchGuards(session, steps),
                ["EXEC"],
            ]);
    }

    private Step NewStep(Session session)
    {
        int slot = session.Random.Below(Keys);
        int appends = _appends.GetValueOrDefault(slot);
        if (session.Random.Chance(1, 2)) { return new(NameOf(slot, appends / ListSize), 0); }
        _appends[slot] = appends + 1;
        return new(NameOf(slot, appends / ListSize), appends + 1);
    }

    private string NameOf(int slot, int generation) => $"{Prefix}{slot}.{generation}";

    private static JsonArray Json(Step[] steps, object?[]? seen) =>
        new([.. steps.Select((step, i) => step.IsAppend ? new JsonArray("append", step.List, step.Value) : new JsonArray("r", step.List, seen is null ? null : Numbers(seen[i])))]);

    private readonly record struct Step(string List, int Value)
    {
        public bool IsAppend => Value != 0;

        public string[] Command => IsAppend ? ["RPUSH", List, Text(Value)] : ["LRANGE", List, "0", "-1"];
    }
}
