using System.Globalization;
using System.Text;

namespace Quorate.Checking.Checkers;

/// <summary>Explains a cycle of transactions: why each must precede the next.</summary>
internal static class CycleText
{
    /// <summary>Returns one line for each dependency in the cycle.</summary>
    public static string Format(DependencyGraph graph, DependencyEdge[] cycle)
    {
        var text = new StringBuilder();
        int start = Array.FindIndex(cycle, e => graph.IsTransaction(e.From));
        DependencyEdge first = default;
        for (int i = 0; i < cycle.Length; i++)
        {
            DependencyEdge edge = cycle[(start + i) % cycle.Length];
            if (graph.IsTransaction(edge.From)) { first = edge; }
            if (!graph.IsTransaction(edge.To)) { continue; }

            // A dependency may be a path through auxiliary nodes (see DependencyGraph). The first edge of such a path
            // has the dependency's type, and the last edge identifies the append that causes the dependency.
            text.AppendLine(CultureInfo.InvariantCulture, $"  {DescribeTransaction(graph, first.From)} comes before {DescribeTransaction(graph, edge.To)}: {DescribeDependency(first.Kind, edge.Append)}");
        }

        return text.ToString().TrimEnd();
    }

    private static string DescribeDependency(Dependency kind, ListAppend? append) => kind switch
    {
        Dependency.Write => $"the second appended {append!.Value} to {append.List.Name} after it",
        Dependency.Read => $"it appended {append!.Value} to {append.List.Name}, which the second read",
        Dependency.Anti => $"it read {append!.List.Name} without {append.Value}, which the second appended",
        _ => "it had ended before the second began",
    };

    private static string DescribeTransaction(DependencyGraph graph, int node)
    {
        HistoryOperation source = graph.Transactions[node].Source;
        return $"txn of process {source.Process}{(source.Invoke.Line > 0 ? $" (line {source.Invoke.Line})" : $" at {source.Invoked} us")}";
    }
}
