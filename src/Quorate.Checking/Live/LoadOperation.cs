using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>How a question of the load ended.</summary>
public enum LoadOutcome
{
    /// <summary>Not yet.</summary>
    Open,

    /// <summary>It was answered.</summary>
    Ok,

    /// <summary>It had and will have no effect.</summary>
    Refused,

    /// <summary>No answer tells: it may have happened, or may happen yet.</summary>
    Unknown,
}

/// <summary>What a client heard.</summary>
/// <param name="Outcome">How it ended.</param>
/// <param name="Value">What a read found; 0: nothing; -1: what no client of the load has written.</param>
/// <param name="Revision">Of a write its own, of a read that of the value; 0: there is none.</param>
public readonly record struct LoadAnswer(LoadOutcome Outcome, int Value = 0, long Revision = 0);

/// <summary>A question of the load and what became of it. <see cref="LiveVerdict"/> makes and changes it.</summary>
public sealed class LoadOperation
{
    internal LoadOperation(KeySet set, in LoadQuestion question, string node, int process, long now)
    {
        Set = set;
        Question = question;
        Node = node;
        Process = process;
        Invoked = now;
    }

    /// <summary>What was asked.</summary>
    public LoadQuestion Question { get; }

    /// <summary>Whom.</summary>
    public string Node { get; }

    /// <summary>When, in microseconds since the run began.</summary>
    public long Invoked { get; }

    internal KeySet Set { get; }

    internal int Process { get; }

    internal LoadAnswer Answer { get; private set; }

    internal long Returned { get; private set; } = long.MaxValue;

    internal void End(in LoadAnswer answer, long now)
    {
        Answer = answer;
        Returned = now;
    }

    internal LoadOperation Copy() => (LoadOperation)MemberwiseClone();

    /// <summary>For the checker; null if it says nothing about the key.</summary>
    internal RegisterOperation? ToRegister()
    {
        bool isOk = Answer.Outcome == LoadOutcome.Ok;
        if (Answer.Outcome == LoadOutcome.Refused || (!isOk && Question.Kind != LoadKind.Write)) { return null; }
        return new()
        {
            Source = null,
            Kind = Question.Kind == LoadKind.Write ? RegisterKind.Write : RegisterKind.Read,
            Value = Question.Value,
            Seen = Answer.Value,
            Invoked = Invoked,
            Returned = isOk ? Returned : long.MaxValue,
        };
    }

    /// <summary>The lines of a history.</summary>
    internal IEnumerable<HistoryEvent> ToHistory()
    {
        string function = Question.Kind == LoadKind.Write ? "write" : "read";
        string key = LoadPlan.NameOf(Question.Key);
        yield return HistoryEvent.Create(Process, HistoryEventType.Invoke, function, Invoked, key, NodeOf(Question.Value));
        if (Answer.Outcome == LoadOutcome.Open) { yield break; }
        HistoryEventType type = Answer.Outcome switch { LoadOutcome.Ok => HistoryEventType.Ok, LoadOutcome.Refused => HistoryEventType.Fail, _ => HistoryEventType.Info };
        yield return HistoryEvent.Create(Process, type, function, Returned, key, NodeOf(Answer.Value));
    }

    private static JsonValue? NodeOf(int value) => value == 0 ? null : JsonValue.Create(value);
}
