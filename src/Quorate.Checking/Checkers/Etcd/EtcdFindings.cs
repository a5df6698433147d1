namespace Quorate.Checking.Checkers.Etcd;

/// <summary>Findings about etcd operations.</summary>
internal static class EtcdFindings
{
    /// <summary>Records a violation. Null operations are skipped.</summary>
    public static void Add(this Findings findings, string rule, string sentence, params ReadOnlySpan<EtcdOperation?> operations)
    {
        var shown = new List<(HistoryOperation, string)>();
        foreach (EtcdOperation? operation in operations)
        {
            if (operation is not null) { shown.Add((operation.Source, operation.ToString())); }
        }

        findings.Add(rule, sentence, [.. shown]);
    }
}
