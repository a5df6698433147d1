namespace Quorate.Checking.Checkers.Etcd;

/// <summary>Adds violations that involve etcd operations to <see cref="Findings"/>.</summary>
internal static class EtcdFindings
{
    /// <summary>Records a violation. Null operations are skipped.</summary>
    public static void Add(this Findings findings, string rule, string message, params ReadOnlySpan<EtcdOperation?> operations)
    {
        var labeled = new List<(HistoryOperation, string)>();
        foreach (EtcdOperation? operation in operations)
        {
            if (operation is not null) { labeled.Add((operation.Source, operation.ToString())); }
        }

        findings.Add(rule, message, [.. labeled]);
    }
}
