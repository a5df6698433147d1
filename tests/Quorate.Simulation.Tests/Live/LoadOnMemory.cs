using Quorate.Checking.Live;
using Quorate.Core;

namespace Quorate.Simulation.Tests.Live;

/// <summary>What is wrong with the store.</summary>
internal enum StoreFlaw
{
    None,

    /// <summary>One in twenty writes is acknowledged and not done.</summary>
    LosesWrites,

    /// <summary>One in a hundred linearizable reads is answered as of two seconds ago.</summary>
    ReadsOldValues,

    /// <summary>When its time is over, each key loses its last write.</summary>
    LosesLastWrites,
}

/// <summary>The load of the lab on a store in memory, with answers that are late, or never come. Judged once a second, as in life.</summary>
internal sealed class LoadOnMemory
{
    private const long Second = 1_000_000;

    private readonly Prng _random;
    private readonly StoreFlaw _flaw;
    private readonly LoadPlan _plan;
    private readonly PriorityQueue<Action, (long At, int Order)> _events = new();
    private readonly SortedDictionary<int, List<(long At, int Value, long Revision)>> _store = [];
    private int _order;
    private long _revision;

    public LoadOnMemory(ulong seed, StoreFlaw flaw = StoreFlaw.None)
    {
        _random = new Prng(seed);
        _flaw = flaw;
        _plan = new LoadPlan(_random.Split(1));
    }

    public LoadSettings Settings { get; init; } = new() { IsOn = true };

    /// <summary>Eventual reads see the store as it was so long ago.</summary>
    public long Lag { get; init; }

    public LiveChecker Verdict { get; } = new(static () => [new("n1 is cut off from the others", From: 0)]);

    public long Now { get; private set; }

    /// <summary>What a verdict may at most have judged.</summary>
    public int Answered { get; private set; }

    public int Unanswered { get; private set; }

    /// <summary>Runs for some seconds, then reads all keys once more.</summary>
    public void Run(int seconds)
    {
        long end = seconds * Second;
        for (int client = 0; client < Settings.Clients; client++) { Ask(client, end); }
        for (long at = Second; at <= end + 9 * Second; at += Second) { At(at, Verdict.Check); }
        At(end + 4 * Second, () =>
        {
            if (_flaw == StoreFlaw.LosesLastWrites)
            {
                foreach (List<(long, int, long)> versions in _store.Values.Where(static versions => versions.Count > 1)) { versions.RemoveAt(versions.Count - 1); }
            }

            _plan.QueueFinalReads(Verdict.BeginFinalReads());
            for (int client = 0; client < Settings.Clients; client++) { Ask(client, end); }
        });
        while (_events.TryDequeue(out Action? next, out (long At, int) time))
        {
            Now = time.At;
            next();
        }
    }

    private void At(long time, Action action) => _events.Enqueue(action, (time, _order++));

    private void Ask(int client, long end)
    {
        if (Now >= end && !_plan.HasFinalReads) { return; }
        LoadRequest question = _plan.Next(client, Settings, Now);
        LoadOperation operation = Verdict.RecordRequest(question, "n1", Now);
        long happens = Now + _random.Between(0, 3000);
        bool isUnanswered = !question.IsFinalRead && _random.Chance(1, 50);
        if (isUnanswered) { happens += _random.Between(0, 2 * Second); }
        var answer = new LoadResponse(isUnanswered ? LoadOutcome.Unknown : LoadOutcome.Ok);
        At(happens, () =>
        {
            if (!isUnanswered || _random.Chance(1, 2)) { answer = Do(question, answer.Outcome); }
        });
        At(isUnanswered ? Now + LoadPlan.TimeoutMicros : happens + _random.Between(0, 3000), () =>
        {
            Verdict.RecordCompletion(operation, isUnanswered ? new(LoadOutcome.Unknown) : answer, Now);
            if (isUnanswered) { Unanswered++; } else { Answered++; }
            At(Math.Max(Now, _plan.NextRequestTime(Settings, operation.Invoked)), () => Ask(client, end));
        });
    }

    private LoadResponse Do(in LoadRequest question, LoadOutcome outcome)
    {
        if (!_store.TryGetValue(question.Key, out List<(long At, int Value, long Revision)>? versions)) { _store.Add(question.Key, versions = []); }
        if (question.Kind == LoadKind.Write)
        {
            _revision++;
            if (_flaw != StoreFlaw.LosesWrites || !_random.Chance(1, 20)) { versions.Add((Now, question.Value, _revision)); }
            return new(outcome, Revision: _revision);
        }

        long seen = question.Kind == LoadKind.Eventual ? Now - Lag : _flaw == StoreFlaw.ReadsOldValues && _random.Chance(1, 100) ? Now - 2 * Second : Now;
        (long _, int value, long revision) = versions.LastOrDefault(version => version.At <= seen);
        return new(outcome, value, revision);
    }
}
