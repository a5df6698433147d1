// Goal: the model of queues names each broken promise, and is right about every small history.
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests.Checkers;

public sealed class QueueModelTests
{
    private const HistoryOutcome Ok = HistoryOutcome.Ok;

    private static readonly Step[] Two = [Push(0, 1, 10), Push(2, 3, 11)];

    [Fact]
    public void Good_histories_hold()
    {
        Assert.Empty(RulesBrokenBy([.. Two, Pop(4, 5, 10), Pop(6, 7, 11), Pop(8, 9, null)]));
        Assert.Empty(RulesBrokenBy(Push(0, 5, 10), Push(0, 5, 11), Pop(6, 7, 11), Rest(8, 9, 10))); // Pushed at the same time: in any order.
        Assert.Empty(RulesBrokenBy(Push(0, 9, 10) with { Outcome = HistoryOutcome.Unknown }, Pop(2, 3, 10), Pop(4, 5, null)));
        Assert.Empty(RulesBrokenBy([.. Two, Pop(4, 5, null) with { Outcome = HistoryOutcome.Unknown }, Pop(6, 7, 11), Rest(8, 9)])); // Whoever got no answer may have 10.
        Assert.Empty(RulesBrokenBy(Push(0, 1, 10), Pop(0, 9, 10), Pop(2, 3, null)));
        Assert.Empty(RulesBrokenBy(Push(0, 1, 10), Push(5, 6, 11), Pop(5, 6, 10), Pop(2, 9, null))); // Between the two.
    }

    [Fact]
    public void Each_broken_rule_is_named()
    {
        Assert.Equal(["popped twice"], RulesBrokenBy([.. Two, Pop(4, 5, 10), Pop(6, 7, 10)]));
        Assert.Equal(["invented element"], RulesBrokenBy([.. Two, Pop(4, 5, 99)]));
        Assert.Equal(["invented element"], RulesBrokenBy(Pop(0, 1, 10), Push(2, 3, 10)));
        Assert.Equal(["invented element"], RulesBrokenBy(Push(0, 1, 10) with { Outcome = HistoryOutcome.Failed }, Rest(2, 3, 10)));
        Assert.Equal(["came back"], RulesBrokenBy([.. Two, Pop(4, 5, 10), Rest(6, 7, 10, 11)]));
        Assert.Equal(["lost element"], RulesBrokenBy([.. Two, Pop(4, 5, 10), Rest(6, 7)]));
        Assert.Equal(["doubled element"], RulesBrokenBy([.. Two, Rest(6, 7, 10, 11, 11)]));
        Assert.Equal(["out of order"], RulesBrokenBy([.. Two, Rest(6, 7, 11, 10)]));
        Assert.Equal(["overtaken"], RulesBrokenBy([.. Two, Pop(4, 5, 11), Pop(6, 7, 10)]));
        Assert.Equal(["missed element"], RulesBrokenBy(Push(0, 1, 10), Push(2, 3, 11), Pop(4, 6, 10), Pop(2, 5, null), Rest(8, 9, 11)));
    }

    // Method: small histories of a real queue, as they are and with one thing changed. The model never accuses where some order of all operations, tried out on a list, gives every
    // answer; and where every operation was answered, and nobody looked at the rest, it accuses all others.
    [Fact]
    public void It_agrees_with_every_order()
    {
        var random = new Prng(77);
        (int good, int answered) = (0, 0);
        const int Runs = 8_000;
        for (int run = 0; run < Runs; run++)
        {
            Step[] steps = OfQueue(random);
            bool isTampered = random.Chance(3, 4);
            if (isTampered) { Tamper(random, steps); }
            bool canBe = CanBeOrdered([.. steps.Where(static step => step.Outcome != HistoryOutcome.Failed)], []);
            string[] found = RulesBrokenBy(steps);
            string told = $"run {run}: some order explains it: {canBe}; found {string.Join(", ", found)}\n{string.Join('\n', steps.AsEnumerable())}";
            Assert.True(canBe || isTampered, told);
            Assert.True(found.Length == 0 || !canBe, told);
            if (canBe) { good++; }
            if (steps.Any(static step => step.Outcome == HistoryOutcome.Unknown || step.Function == "rest")) { continue; }
            answered++;
            Assert.True(found.Length == 0 == canBe, told);
        }

        Assert.InRange(good, Runs / 10, Runs * 9 / 10);
        Assert.InRange(answered, Runs / 10, Runs);
    }

    private static bool CanBeOrdered(Step[] left, int[] queue)
    {
        if (left.All(static step => step.Outcome != Ok)) { return true; } // The others need not have happened.
        foreach (Step next in left)
        {
            if (left.Any(step => step.Outcome == Ok && step != next && step.To < next.From)) { continue; }
            int[]? after = next.Function switch
            {
                "push" => [.. queue, next.Value!.Value],
                "rest" => queue.SequenceEqual(next.Rest) ? queue : null,
                _ when next.Outcome != Ok => [.. queue.Skip(1)],
                _ when next.Value is null => queue.Length == 0 ? queue : null,
                _ => queue.Length > 0 && queue[0] == next.Value ? queue[1..] : null,
            };
            if (after is not null && CanBeOrdered([.. left.Where(step => step != next)], after)) { return true; }
        }

        return false;
    }

    // Each operation takes effect at an instant between question and answer.
    private static Step[] OfQueue(Prng random)
    {
        var planned = new List<(Step Step, int Effect)>();
        for (int value = 1 + random.Below(4); value > 0; value--) { Plan("push", value, random.Below(12)); }
        for (int pops = random.Below(4); pops > 0; pops--) { Plan("pop", null, random.Below(16)); }
        if (random.Chance(2, 3)) { Plan("rest", null, 10 + random.Below(10)); }
        var queue = new List<int>();
        var steps = new List<Step>();
        foreach ((Step step, _) in planned.OrderBy(static plan => plan.Effect))
        {
            bool happens = step.Outcome == Ok || (step.Outcome == HistoryOutcome.Unknown && random.Chance(1, 2));
            int? first = queue.Count > 0 ? queue[0] : null;
            steps.Add(step.Function switch { "rest" => step with { Rest = [.. queue] }, "pop" => step with { Value = first }, _ => step });
            if (happens && step.Function == "push") { queue.Add(step.Value!.Value); }
            if (happens && step.Function == "pop" && first is not null) { queue.RemoveAt(0); }
        }

        return [.. steps];

        void Plan(string function, int? value, int effect) => planned.Add((
            new Step(function, Math.Max(0, effect - random.Below(5)), effect + random.Below(5), value, [])
            {
                Outcome = function == "rest" || random.Chance(4, 5) ? Ok : random.Chance(1, 3) ? HistoryOutcome.Failed : HistoryOutcome.Unknown,
            },
            effect));
    }

    private static void Tamper(Prng random, Step[] steps)
    {
        int at = random.Below(steps.Length);
        Step step = steps[at];
        steps[at] = (step.Function, random.Below(3)) switch
        {
            ("rest", 0) => step with { Rest = [.. step.Rest.Reverse()] },
            ("rest", 1) => step with { Rest = [.. step.Rest.Skip(1)] },
            ("rest", _) => step with { Rest = [.. step.Rest, 1 + random.Below(4)] },
            ("pop", 0) => step with { Value = null },
            ("pop", 1) => step with { Value = 1 + random.Below(4) },
            _ => step with { From = step.From + 4, To = step.To + 8 },
        };
    }

    private static string[] RulesBrokenBy(params Step[] steps)
    {
        var history = new History();
        for (int process = 0; process < steps.Length; process++) { steps[process].AddTo(history, process); }
        return [.. Models.Find("queue")!.Check(history, new CheckOptions()).Violations.Select(static violation => violation.Rule)];
    }

    private static Step Push(int from, int to, int value) => new("push", from, to, value, []);

    private static Step Pop(int from, int to, int? value) => new("pop", from, to, value, []);

    private static Step Rest(int from, int to, params int[] values) => new("rest", from, to, null, values);

    private sealed record Step(string Function, int From, int To, int? Value, int[] Rest)
    {
        public HistoryOutcome Outcome { get; init; } = Ok;

        public void AddTo(History history, int process)
        {
            HistoryOperation asked = history.Invoke(process, Function, From, "q", Function == "push" ? Value : null);
            HistoryEventType type = Outcome switch { Ok => HistoryEventType.Ok, HistoryOutcome.Failed => HistoryEventType.Fail, _ => HistoryEventType.Info };
            JsonNode? answer = Outcome != Ok || Function == "push" ? null : Function == "pop" ? Value : new JsonArray([.. Rest.Select(static value => JsonValue.Create(value))]);
            history.Complete(asked, type, To, answer);
        }

        public override string ToString() => $"[{From}, {To}] {Function} {Outcome} {Value} {string.Join(' ', Rest)}";
    }
}
