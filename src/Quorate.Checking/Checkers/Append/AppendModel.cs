namespace Quorate.Checking.Checkers;

/// <summary>
/// Checks a history of transactions with the list-append model of Elle (Kingsbury and Alvaro, 2020). Each <c>txn</c>
/// has steps that append a value to a list or read a whole list. The checker infers the dependencies between
/// transactions from the reads, and reports cycles of dependencies. The check is exact for serializability: a history
/// passes if and only if some order of the committed transactions explains every response.
/// </summary>
internal sealed class AppendModel : IModel
{
    // The classes of dependency cycles, named as in Adya's thesis (1999), from the most severe to the least severe. If
    // IsAdjacentForbidden is true, only cycles without two adjacent anti-dependencies count.
    private static readonly (string Name, Dependency Kinds, bool IsAdjacentForbidden, string Meaning)[] CycleClasses =
    [
        ("G0", Dependency.Write, false, "the transactions' appends are interleaved"),
        ("G1c", Dependency.Write | Dependency.Read, false, "information flows in a circle"),
        ("G-single", Dependency.Write | Dependency.Read | Dependency.Anti, true, "no snapshot explains what was read"),
        ("G2", Dependency.Write | Dependency.Read | Dependency.Anti, false, "each is right alone, together they fit into no order (write skew)"),
    ];

    public string Name => "append";

    public string Description => "Transactions that read and append to lists are strictly serializable (see --level).";

    public Verdict Check(History history, CheckOptions options)
    {
        var findings = new AppendFindings(history, options);
        var parser = new AppendParser(findings);
        foreach (HistoryOperation operation in history.Operations) { parser.Parse(operation); }
        List<Transaction> committed = VersionOrders.Infer(parser, findings);
        bool isStrict = options.Level == ConsistencyLevel.StrictSerializable;
        FindCycles(DependencyGraph.Build(committed, parser.Lists, isStrict), options.Level, findings);
        return new Verdict
        {
            Model = $"{Name}, {NameOf(options.Level)}",
            Operations = history.Operations.Count,
            UnknownCount = history.UnknownCount,
            Keys = parser.Lists.Count,
            Statistics = [Values.FormatCount(committed.Count, "committed transaction")],
            Violations = findings.ToViolations(),
        };
    }

    /// <summary>The level's name on the command line.</summary>
    public static string NameOf(ConsistencyLevel level) => level switch
    {
        ConsistencyLevel.StrictSerializable => "strict-serializable",
        ConsistencyLevel.Serializable => "serializable",
        _ => "snapshot-isolation",
    };

    // Searches for the most severe class of cycle first, and then allows more edge types for each less severe class. A
    // cycle is not reported if it shares a transaction with a cycle that was already reported.
    private static void FindCycles(DependencyGraph graph, ConsistencyLevel level, AppendFindings findings)
    {
        bool isStrict = level == ConsistencyLevel.StrictSerializable;
        Dependency allKinds = Dependency.Write | Dependency.Read | Dependency.Anti | (isStrict ? Dependency.RealTime : Dependency.None);
        if (!new CycleSearch(graph, allKinds, level == ConsistencyLevel.SnapshotIsolation).FindCycles().Any())
        {
            return;
        }

        var reported = new HashSet<int>();
        foreach (bool withRealTime in isStrict ? new[] { false, true } : [false])
        {
            foreach ((string name, Dependency kinds, bool isAdjacentForbidden, string meaning) in CycleClasses)
            {
                if (name == "G2" && level == ConsistencyLevel.SnapshotIsolation) { continue; }
                Dependency edgeKinds = kinds | (withRealTime ? Dependency.RealTime : Dependency.None);
                foreach (DependencyEdge[] cycle in new CycleSearch(graph, edgeKinds, isAdjacentForbidden).FindCycles())
                {
                    int[] cycleNodes = [.. cycle.Select(e => e.From).Where(graph.IsTransaction)];
                    if (cycleNodes.Any(reported.Contains)) { continue; }
                    reported.UnionWith(cycleNodes);
                    bool isNonAdjacent = name == "G-single" && cycle.Count(e => e.Kind == Dependency.Anti) > 1;
                    string rule = (isNonAdjacent ? "G-nonadjacent" : name) + (withRealTime ? "-realtime" : "");
                    string realTimeSuffix = withRealTime ? ", given which had ended before which began" : "";
                    findings.Add(rule, $"A cycle: {meaning}{realTimeSuffix}.\n{CycleText.Format(graph, cycle)}", [.. cycleNodes.Select(m => graph.Transactions[m])]);
                }
            }
        }
    }
}
