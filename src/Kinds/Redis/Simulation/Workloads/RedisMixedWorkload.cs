using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Commands, scripts and transactions across slots, mixed with commands in one slot, on a few busy keys. Each reads
/// and appends to <see cref="MixedList"/>s, or moves their data between keys without changing them.
/// </summary>
public sealed record RedisMixedWorkload() : RedisWorkload("append")
{
    private const int ListSize = 30;
    private const int Forms = 3;
    private const int ScriptVariants = 8; // A door remembers by a script's text whether it has left its slot.

    private readonly SortedDictionary<int, int> _appends = []; // By place: the values appended so far, or tried.

    /// <inheritdoc/>
    public override string Name => "redis-mixed";

    private protected override bool CrossesSlots => true;

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach ((int place, int appends) in _appends)
        {
            for (int generation = 0; generation <= appends / ListSize; generation++)
            {
                MixedList list = ListAt(place, generation);
                List<object?>[] parts = [.. list.Keys.Select(key => ReadReplicas(list.Read(key)))];
                for (int i = 0; i < parts.Max(static part => part.Count); i++)
                {
                    object?[] seen = [.. parts.Select(part => part[i % part.Count])];
                    MixedStep[] read = [new(list, 0)];
                    NoteRead(cluster, "txn", null, MixedStep.Json(read, null), MixedStep.Json(read, [seen]));
                }
            }
        }

        List<object?> ReadReplicas(string[] command)
        {
            var replies = new List<object?>();
            ReadEverywhere(cluster, command, replies.Add);
            return replies;
        }
    }

    private protected override void Ask(Session session)
    {
        Prng random = session.Random;
        if (random.Chance(1, 10))
        {
            Rewrite(session);
            return;
        }

        int count = random.Chance(1, 4) ? 2 + random.Below(3) : 1;
        Call[] calls = [.. Enumerable.Range(0, count).Select(_ => NewCall(session))];
        HistoryOperation?[] asked =
        [
            .. calls.Select(call => call.Steps.Length == 0
                ? null
                : session.Begin("txn", null, MixedStep.Json(call.Steps, null), alone: true)),
        ];
        session.Send(
            answers =>
            {
                var done = new List<(MixedStep Step, object? Reply)>();
                for (int i = 0, end = 0; i < calls.Length; i++)
                {
                    Answer answer = answers[(end += calls[i].Commands.Length) - 1];
                    if (asked[i] is not { } operation) { continue; }
                    if (answer.Fate != Fate.Done)
                    {
                        session.NotDone(operation, answer.Fate);
                        continue;
                    }

                    object?[] replies = calls[i].RepliesIn(answer.Reply);
                    session.Ok(operation, MixedStep.Json(calls[i].Steps, replies));
                    done.AddRange(calls[i].Steps.Zip(replies));
                }

                CheckOrder(session.Cluster, done);
                session.Idle();
            },
            [.. calls.SelectMany(static call => call.Commands)]);
    }

    private static MixedList ListAt(int place, int generation) =>
        new((MixedForm)(place % Forms), $"m{Text(place)}.{Text(generation)}");

    // The model takes the calls of a pipeline to be concurrent, but they must run in their order.
    private static void CheckOrder(SimCluster cluster, List<(MixedStep Step, object? Reply)> done)
    {
        foreach ((int readAt, (MixedStep read, object? reply)) in done.Index())
        {
            if (read.IsAppend) { continue; }
            foreach ((int at, (MixedStep step, _)) in done.Index().Where(static one => one.Item.Step.IsAppend))
            {
                cluster.Demand(
                    step.List != read.List || MixedList.ValuesIn(reply).Contains(step.Value) == (at < readAt),
                    SimCheck.Histories,
                    $"a pipeline has read {read.List.Name} and appended {step.Value} to it in the wrong order");
            }
        }
    }

    private static string[] Move(MixedList list, Prng random)
    {
        bool isBack = random.Chance(1, 2);
        string[] keys = isBack ? [list.First, list.Second] : [list.Second, list.First];
        if (list.Form == MixedForm.Token) { return ["RENAME", .. keys]; }
        string[] ends = isBack ? ["RIGHT", "LEFT"] : ["LEFT", "RIGHT"];
        return random.Chance(1, 4) ? ["BLMOVE", .. keys, .. ends, "0.05"] : ["LMOVE", .. keys, .. ends];
    }

    private static Call Script(MixedStep[] steps, Prng random)
    {
        string[] keys = [.. steps.SelectMany(static step => step.List.Keys).Distinct()];
        string[] declared = random.Below(3) switch { 0 => keys, 1 => keys[..1], _ => [] };
        string name = !Array.Exists(steps, static step => step.IsAppend) && random.Chance(1, 2) ? "EVAL_RO" : "EVAL";
        string[] command =
        [
            name, $"{MixedList.Script} -- {Text(random.Below(ScriptVariants))}", Text(declared.Length), .. declared,
            .. steps.SelectMany(static step => step.Arguments),
        ];
        return new(steps, [command], static reply => (object?[])reply!);
    }

    // Divides replies among the steps, of which each has a number of them.
    private static object?[] Divide(MixedStep[] steps, object?[] replies, Func<MixedStep, int> countOf)
    {
        int at = 0;
        return [.. steps.Select(step => replies[at..(at += countOf(step))])];
    }

    private Call NewCall(Session session)
    {
        Prng random = session.Random;
        switch (random.Below(10))
        {
            case < 2:
                return Transaction(session);
            case < 4:
                return Script(NewSteps(random), random);
            case < 6:
                MixedStep[] reads = [.. Strings(random).Select(place => new MixedStep(Current(place), 0))];
                return new(
                    reads, [["MGET", .. reads.SelectMany(static read => read.List.Keys)]],
                    reply => Divide(reads, (object?[])reply!, static read => read.List.Keys.Length));
            case < 7:
                MixedStep step = random.Chance(2, 3)
                    ? NewStep(PlaceOf(MixedForm.Text, random), isAppend: random.Chance(2, 3))
                    : NewStep(PlaceOf(MixedForm.Halves, random), isAppend: true);
                return new([step], step.Commands, static reply => [reply]);
            default:
                return new([], [NewMove(random)], static _ => []);
        }
    }

    private Call Transaction(Session session)
    {
        Prng random = session.Random;
        MixedStep[] steps = NewSteps(random);
        MixedList token = Current(PlaceOf(MixedForm.Token, random));
        string[][] census = [["KEYS", token.Name + ".?"], ["DBSIZE"], ["EXISTS", .. token.Keys]];
        (string[][] Before, string[][] After) others = random.Below(8) switch
        {
            0 => (census, []),
            1 => ([], census),
            2 => ([NewMove(random)], []),
            3 => ([], [NewMove(random)]),
            _ => ([], []),
        };
        string[][] commands = [.. others.Before, .. steps.SelectMany(static step => step.Commands), .. others.After];
        return new(steps, [["MULTI"], .. commands, ["EXEC"]], reply =>
        {
            object?[] replies = (object?[])reply!;
            if (Array.IndexOf(commands, census[0]) is var at and >= 0)
            {
                session.Cluster.Demand(
                    replies[at..] is [object?[] keys, long size, long count and <= 1, ..]
                    && keys.Length == count && size >= count,
                    SimCheck.Histories, $"KEYS, DBSIZE and EXISTS of one transaction disagree about {token.Name}");
            }

            return Divide(steps, replies[others.Before.Length..], static step => step.Commands.Length);
        });
    }

    // Reads watched strings, and writes them back with another value at the end.
    private void Rewrite(Session session)
    {
        MixedStep[] appends = [.. Strings(session.Random).Select(place => NewStep(place, isAppend: true))];
        MixedStep[] steps = [.. appends.Select(static step => step with { Value = 0 }), .. appends];
        string[] keys = [.. appends.SelectMany(static step => step.List.Keys)];
        HistoryOperation asked = session.Begin("txn", null, MixedStep.Json(steps, null));
        session.Send(Write, ["WATCH", .. keys], ["MGET", .. keys]);

        void Write(Answer[] read)
        {
            if (!Array.TrueForAll(read, static answer => answer.Fate == Fate.Done))
            {
                session.Refused(asked);
                session.Send(_ => session.Idle(), ["UNWATCH"]);
                return;
            }

            object?[] seen = Divide(appends, (object?[])read[1].Reply!, static step => step.List.Keys.Length);
            IEnumerable<string> pairs = appends.SelectMany((step, i) =>
            {
                object?[] values = (object?[])seen[i]!;
                int home = values is [null, not null] ? 1 : 0;
                return new[] { step.List.Keys[home], (string?)values[home] + step.List.Stored(step.Value) };
            });
            session.Send(
                answers =>
                {
                    if (answers[^1].Reply is not null) { session.Ok(asked, MixedStep.Json(steps, seen)); }
                    else { session.NotDone(asked, answers[^1].Fate); }
                    session.Idle();
                },
                ["MULTI"], ["MSET", .. pairs], ["EXEC"]);
        }
    }

    private string[] NewMove(Prng random) =>
        Move(Current(PlaceOf(random.Chance(2, 3) ? MixedForm.Token : MixedForm.Halves, random)), random);

    // The places of one to three different lists that are strings.
    private int[] Strings(Prng random) =>
    [
        .. Enumerable.Range(0, 1 + random.Below(3))
            .Select(_ => PlaceOf(random.Chance(1, 2) ? MixedForm.Text : MixedForm.Token, random)).Distinct(),
    ];

    private MixedStep[] NewSteps(Prng random)
    {
        bool mayAppend = random.Chance(3, 4);
        return
        [
            .. Enumerable.Range(0, 1 + random.Below(3))
                .Select(_ => NewStep(random.Below(Forms * Keys), mayAppend && random.Chance(1, 2))),
        ];
    }

    private MixedStep NewStep(int place, bool isAppend) =>
        new(Current(place), isAppend ? _appends[place] = _appends.GetValueOrDefault(place) + 1 : 0);

    private int PlaceOf(MixedForm form, Prng random) => (random.Below(Keys) * Forms) + (int)form;

    private MixedList Current(int place) => ListAt(place, _appends.GetValueOrDefault(place) / ListSize);

    // Commands that run atomically. The function finds the reply to each step in that of the last command.
    private sealed record Call(MixedStep[] Steps, string[][] Commands, Func<object?, object?[]> RepliesIn);
}
