namespace Quorate.Kafka.Schemas;

/// <summary>Compares two graphs of types, which may have cycles and shared parts, in polynomial time.</summary>
/// <remarks>
/// A pair in progress is assumed to be compatible. If that assumption was used and proves wrong, the successes since
/// the pair began are forgotten. Failures depend on no assumption, so each pair fails at most once.
/// </remarks>
internal abstract class PairComparison<T>(SchemaMemory memory)
    where T : class
{
    private const int MaxProblems = 20;

    private readonly Dictionary<(T, T), string[]> _known = [];
    private readonly HashSet<(T, T)> _reused = [];
    private readonly Stack<(T, T)> _successes = [];

    protected Budget Budget { get; } = new("comparison", memory, maxDepth: 500);

    public string[] Problems(T reader, T writer)
    {
        using Budget.Level level = Budget.Enter();
        (T, T) pair = (reader, writer);
        if (_known.TryGetValue(pair, out string[]? problems))
        {
            _reused.Add(pair);
            Budget.Spend(problems.Length);
            return problems;
        }

        Budget.Spend(Budget.ObjectSteps);
        int before = _successes.Count;
        _known[pair] = [];
        _known[pair] = problems = [.. Compare(reader, writer).Distinct().Take(MaxProblems)];
        if (problems.Length == 0) { _successes.Push(pair); }
        else if (_reused.Contains(pair))
        {
            while (_successes.Count > before) { _known.Remove(_successes.Pop()); }
        }

        return problems;
    }

    protected abstract IEnumerable<string> Compare(T reader, T writer);

    protected bool Reads(T reader, T writer) => Problems(reader, writer).Length == 0;

    /// <summary>Builds a message. The code is Confluent's name for the problem, which users search for.</summary>
    protected string Problem(string code, string place, string text) =>
        SchemaException.Shorten(Budget.Pay($"{code} at {place}: {text}."));
}
