using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Safety;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Health;
using Quorate.Node.Tls;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>
/// Lists what this member knows to have stopped requests, or to stop them soon, apart from its replicas, links and
/// disk. The thresholds are those of the alert rules.
/// </summary>
internal static class MemberRisks
{
    private const int MaxListed = 20;

    private static readonly TimeSpan MaxClockOffset = TimeSpan.FromSeconds(1);

    public static IEnumerable<MemberRisk> Of(MemberServices self)
    {
        INodeClient node = self.Node;
        IEnumerable<MemberRisk> all = node.WithAlarms(KeyspaceRules.DefaultName, ShardId.First).Select(OfProblem)
            .OfType<MemberRisk>().Concat(OfTransactions(node));
        if (self is RpcServerOptions server)
        {
            all = all.Concat(server.Certificates.SelectMany(side => OfCertificates(side, node.Time.GetUtcNow())))
                .Concat(OfMachine(node)).Concat(OfRestores(node));
        }

        return all.Distinct().OrderByDescending(static risk => risk.Level).Take(MaxListed);
    }

    public static IEnumerable<MemberRisk> OfCertificates(CertificateReloader side, DateTimeOffset now)
    {
        foreach (CertificateValidity one in side.Validities().Where(one => one.ExpiresSoon(now)))
        {
            string name = $"the {one.Side} {(one.Role == "ca" ? "CA certificate" : "certificate")}";
            yield return one.NotAfter <= now
                ? new(SafetyLevel.Degraded, $"{name} has expired; replace it") { PreventsLinks = one.Side == "peer" }
                : new(SafetyLevel.Warning, $"{name} expires on {one.NotAfter:yyyy-MM-dd}; replace it");
        }

        if (side.HasUnusableFiles)
        {
            yield return new(SafetyLevel.Warning, "the certificate files are unusable, so the next start will fail");
        }
    }

    // A quota is the operator's own limit, and a failed task is restarted, so neither takes redundancy away.
    private static MemberRisk? OfProblem(HealthProblem problem)
    {
        SafetyLevel? level = problem.Check switch
        {
            HealthProblem.DiskSpace or HealthProblem.DiskSync or "lost_chunks" => null, // Other checks report these.
            HealthProblems.Alarm when problem.Reason.EndsWith(
                HealthProblems.NameOf(KvAlarmType.Corrupt), StringComparison.Ordinal) => SafetyLevel.Critical,
            HealthProblems.Alarm or HealthProblem.Quota or HealthProblem.BackgroundTasks => SafetyLevel.Warning,
            _ => SafetyLevel.Degraded,
        };
        return level is null ? null : new(level.Value, problem.Reason) { IsOfKeyspace = problem.Keyspace is not null };
    }

    private static IEnumerable<MemberRisk> OfTransactions(INodeClient node) =>
        from shard in node.Keyspaces.Shards.Prepend(ShardId.First)
        where node.StatusOf(shard) is { Transactions.Overdue: > 0 }
        let keyspace = node.Keyspaces.Find(shard)?.Name ?? KeyspaceRules.DefaultName
        select new MemberRisk(
            SafetyLevel.Warning,
            $"transactions have locked keys of {keyspace} for more than 10 s; run: quorate transaction list")
        {
            IsOfKeyspace = true,
        };

    // A member cannot tell a running restore from an interrupted one.
    private static IEnumerable<MemberRisk> OfRestores(INodeClient node) =>
        from name in node.Keyspaces.Restoring.Select(static keyspace => keyspace.Name)
            .Concat(IsDefaultRestoring(node) ? [KeyspaceRules.DefaultName] : [])
        select new MemberRisk(
            SafetyLevel.Warning,
            $"{name} refuses clients and is in no new backup, because its restore is unfinished; if that was "
            + "interrupted, repeat the same 'quorate restore' command")
        {
            IsOfKeyspace = true,
        };

    private static bool IsDefaultRestoring(INodeClient node)
    {
        ValueTask<ReadResult> read = node.ReadAsync(ShardId.First, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        try { return view is not null && RestoreState.Read(view) is { IsInProgress: true }; }
        catch (IOException) { return false; } // Other checks report a disk that cannot be read.
    }

    private static IEnumerable<MemberRisk> OfMachine(INodeClient node)
    {
        if (node.ClockOffset.Duration() > MaxClockOffset)
        {
            yield return new(SafetyLevel.Warning, "the clock differs from the other members' by more than 1 s");
        }

        if (OpenFiles.Count() is (var open, > 0 and var max) && open > max / 5 * 4)
        {
            yield return new(SafetyLevel.Warning, "more than 80 % of the file descriptors are in use; raise the limit");
        }
    }
}
