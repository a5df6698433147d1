namespace Quorate.Checking.Live;

/// <summary>Ten keys that were in use together, and all that was asked of them. Guarded by the lock of its <see cref="LiveVerdict"/>.</summary>
internal sealed class KeySet
{
    private readonly List<LoadOperation> _operations = [];
    private readonly List<(long Revision, long At)>[] _acknowledged = [.. Enumerable.Range(0, LoadPlan.Keys).Select(static _ => new List<(long, long)>())];
    private int _judgedChanges;
    private int _open;

    /// <summary>Questions and answers so far.</summary>
    public int Changes { get; private set; }

    /// <summary>Something was asked or answered since it was judged.</summary>
    public bool IsChanged => Changes != _judgedChanges;

    /// <summary>All is answered, or given up, and judged.</summary>
    public bool IsSettled => _open == 0 && !IsChanged;

    /// <summary>There are eventual reads among its operations.</summary>
    public bool HasEventualReads { get; private set; }

    /// <summary>How much was asked.</summary>
    public int Count => _operations.Count;

    /// <summary>What came of it when it was judged last.</summary>
    public KeyJudgement Judgement { get; private set; }

    /// <summary>The keys of which anything was asked.</summary>
    public IEnumerable<int> Keys => _operations.Select(static operation => operation.Question.Key).Distinct();

    /// <summary>Takes a question.</summary>
    public void Add(LoadOperation operation)
    {
        _operations.Add(operation);
        Changes++;
        _open++;
        HasEventualReads |= operation.Question.Kind == LoadKind.Eventual;
    }

    /// <summary>Takes an answer.</summary>
    /// <returns>Of an eventual read that was old: for how many microseconds, when it was asked; else 0.</returns>
    public long End(LoadOperation operation, in LoadAnswer answer, long now)
    {
        operation.End(answer, now);
        Changes++;
        _open--;
        if (answer.Outcome != LoadOutcome.Ok || operation.Question.Kind == LoadKind.Linearizable) { return 0; }
        List<(long Revision, long At)> acknowledged = _acknowledged[operation.Question.Key % LoadPlan.Keys];
        long revision = answer.Revision;
        if (operation.Question.Kind == LoadKind.Write)
        {
            if (acknowledged.Count == 0 || revision > acknowledged[^1].Revision) { acknowledged.Add((revision, now)); }
            return 0;
        }

        // The first acknowledgement of something newer tells since when the value was old.
        int newer = acknowledged.FindIndex(one => one.Revision > revision);
        return newer < 0 ? 0 : Math.Max(0, operation.Invoked - acknowledged[newer].At);
    }

    /// <summary>All operations as of now, for somebody who does not hold the lock.</summary>
    public LoadOperation[] Look() => [.. _operations.Select(static operation => operation.Answer.Outcome == LoadOutcome.Open ? operation.Copy() : operation)];

    /// <summary>Takes what a look has come to.</summary>
    public void Judged(int changes, KeyJudgement judgement)
    {
        _judgedChanges = changes;
        Judgement = judgement;
    }
}
