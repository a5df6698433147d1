namespace Quorate.Checking.Checkers;

/// <summary>
/// Infers the order of appends from the reads. A list contains its whole history, so its longest read gives the version
/// order, and every other read must be a prefix of the longest read (Kingsbury and Alvaro, "Elle", 2020).
/// </summary>
internal static class VersionOrders
{
    /// <summary>
    /// Reports the reads that no serial execution can produce, and computes each list's version order. The anomaly
    /// names G1a and G1b are from Adya's thesis (1999).
    /// </summary>
    /// <returns>
    /// The transactions known to have committed: the acknowledged transactions, and the transactions of unknown outcome
    /// whose appends were observed.
    /// </returns>
    public static List<Transaction> Infer(AppendParser parser, AppendFindings findings)
    {
        foreach (AppendList list in parser.Lists) { CheckReads(list, findings); }
        var committed = parser.Transactions.Where(t => t.Source.Outcome == HistoryOutcome.Ok || (t.Source.IsUnknown && t.Appends.Any(a => a.List.ObservedValues.Contains(a.Value)))).ToList();
        for (int i = 0; i < committed.Count; i++) { committed[i].Node = i; }
        foreach (AppendList list in parser.Lists) { InferOrder(list, findings); }
        return committed;
    }

    private static readonly string[] NoValues = [];

    private static void CheckReads(AppendList list, AppendFindings findings)
    {
        foreach (ListRead read in list.Reads)
        {
            var distinct = new HashSet<string>();
            foreach (string value in read.ObservedValues)
            {
                list.ObservedValues.Add(value);
                if (!distinct.Add(value)) { findings.Add("duplicate", $"A read of {list.Name} shows {value} twice; it was appended once.", read.Txn); }
                if (!list.Appends.TryGetValue(value, out ListAppend? append))
                {
                    findings.Add(
                        "garbage read", $"A read of {list.Name} shows {value}, which no client appended.", read.Txn);
                }
                else if (append.Txn.Source.Outcome == HistoryOutcome.Failed)
                {
                    findings.Add("G1a (aborted read)", $"A read of {list.Name} shows {value}, whose transaction was aborted.", append.Txn, read.Txn);
                }
                else if (append.Txn == read.Txn)
                {
                    findings.Add("internal inconsistency", $"A transaction reads {value} in {list.Name} before it appends it.", read.Txn);
                }
            }

            if (read.ObservedValues.Length > 0 && list.Appends.TryGetValue(read.ObservedValues[^1], out ListAppend? last) && !last.IsFinal && last.Txn != read.Txn)
            {
                findings.Add(
                    "G1b (intermediate read)",
                    $"A read of {list.Name} ends in {last.Value}, after which the same transaction appended more: it was seen half done.",
                    last.Txn, read.Txn);
            }
        }
    }

    private static void InferOrder(AppendList list, AppendFindings findings)
    {
        ListRead? longest = list.Reads.MaxBy(read => read.ObservedValues.Length);
        string[] order = longest?.ObservedValues ?? NoValues;
        bool isConsistent = order.Distinct().Count() == order.Length && order.All(v => list.Appends.TryGetValue(v, out ListAppend? a) && a.Txn.Node >= 0);
        foreach (ListRead read in list.Reads)
        {
            if (order.AsSpan(0, read.ObservedValues.Length).SequenceEqual(read.ObservedValues)) { continue; }
            isConsistent = false;
            findings.Add(
                "incompatible order", $"Two reads of {list.Name} show its values in orders of which neither begins the other.", longest!.Txn, read.Txn);
        }

        if (!isConsistent) { return; } // The anomaly is already reported, and the order cannot be trusted.
        list.VersionOrder = [.. order.Select(v => list.Appends[v])];
        list.UnobservedAppends.AddRange(
            list.Appends.Values.Where(a => a.Txn.Node >= 0 && !list.ObservedValues.Contains(a.Value)));
        foreach (IGrouping<int, ListRead> sameVersion in list.Reads.Where(r => r.Txn.Appends.Exists(a => a.List == list)).GroupBy(r => r.ObservedValues.Length))
        {
            ListRead[] conflicting = [.. sameVersion.Take(2)];
            if (conflicting.Length < 2) { continue; }
            findings.Add(
                "lost update",
                $"Two transactions read the same state of {list.Name} and both appended to it: the second did not see what the first had done.",
                conflicting[0].Txn, conflicting[1].Txn);
        }
    }
}
