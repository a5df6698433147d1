namespace Quorate.Checking.Checkers;

/// <summary>
/// Linearizable registers (Herlihy and Wing, 1990) with <c>read</c>, <c>write</c> and <c>cas</c>: every operation takes
/// effect at one instant between its request and its response. Each key is a separate register that starts empty.
/// Linearizability is a local (composable) property, so each register is checked independently.
/// </summary>
internal sealed class RegisterModel : IModel
{
    // The maximum number of violations that get a minimized counterexample. Minimization is slow, and a few examples
    // are enough for a diagnosis.
    private const int MaxExplained = 3;

    public string Name => "register";

    public string Description => "Registers with read, write and compare-and-set are linearizable.";

    public Verdict Check(History history, CheckOptions options)
    {
        var byKey = new SortedDictionary<string, RegisterParser>(StringComparer.Ordinal);
        foreach (HistoryOperation operation in history.Operations)
        {
            string key = operation.Key ?? "";
            if (!byKey.TryGetValue(key, out RegisterParser? register)) { byKey.Add(key, register = new RegisterParser(key)); }
            register.Parse(operation);
        }

        // The registers with the most operations are checked first, so that the longest check does not start last.
        RegisterParser[] registers = [.. byKey.Values.OrderByDescending(r => r.Operations.Count)];
        var kinds = new VerdictKind[registers.Length];
        if (options.Threads > 1)
        {
            Parallel.For(0, registers.Length, new ParallelOptions { MaxDegreeOfParallelism = options.Threads }, Decide);
        }
        else
        {
            for (int i = 0; i < registers.Length; i++) { Decide(i); }
        }

        // The smallest failing register is the easiest to understand.
        RegisterParser[] failing = [.. registers.Where((_, i) => kinds[i] == VerdictKind.Violated).OrderBy(r => r.Operations.Count)];
        string[] undecided = [.. registers.Where((_, i) => kinds[i] == VerdictKind.Undecided).Select(r => r.Key)];
        return new Verdict
        {
            Model = Name,
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = registers.Length,
            Violations =
            [
                .. failing.Take(MaxExplained).Select(r => RegisterExplanation.Explain(r, history, options)),
                .. failing.Skip(MaxExplained).Select(r => new Violation("no order", $"register {r.Key}: its operations have no order.", [])),
            ],
            Undecided = undecided.Length == 0
                ? null
                : $"The search for an order was given up after {options.MaxStates} states for key {Values.FormatList(undecided)}. Give every write a value of "
                  + "its own, use more keys, or fewer clients a key.",
        };

        void Decide(int i) => kinds[i] = RegisterCheck.Decide(registers[i].Operations, options.MaxStates).Kind;
    }
}
