using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>What a node knows of copies, as a message.</summary>
internal static class PlacementAnswer
{
    private const int MostCopies = 7; // That a keyspace can be given. Each write goes to all, and more of them add little safety.

    /// <summary>The words for <see cref="PlacementReason"/>.</summary>
    public static string WordOf(PlacementReason reason) => reason == PlacementReason.FullDisk ? "full-disk" : reason.ToString().ToLowerInvariant();

    /// <summary>The word for a member's mode.</summary>
    public static string WordOf(MemberMode mode) => mode.ToString().ToLowerInvariant();

    /// <summary>Adds the safety verdict to a filled response. Without facts, the verdict is unknown.</summary>
    public static void AddVerdict(PlacementStatusResponse response, SafetyFacts? facts)
    {
        SafetyVerdict verdict = facts is null ? SafetyVerdict.Unknown : SafetyModel.Judge(facts);
        response.Safety = new() { IsSafe = verdict.IsSafe, FaultTolerance = verdict.Tolerance };
        response.Safety.Needed.AddRange(verdict.Needed.Select(static member => member.Value));
        response.Safety.Findings.AddRange(verdict.Findings.Select(static finding => new ClusterFinding
        {
            Check = SafetyVerdict.WordOf(finding.Check),
            Level = SafetyVerdict.WordOf(finding.Level),
            Text = finding.Text,
            Command = finding.Command,
            IsHealing = finding.IsHealing,
            Receivers = { finding.Receivers.Select(static member => member.Value) },
        }));
        foreach (MemberPlacement member in response.Members.Where(static member => member.IsStandby))
        {
            member.LagMilliseconds =
                facts?.LagOf(new(member.Id)) is { } lag && double.IsFinite(lag) ? (long)(1000 * lag) : -1;
        }
    }

    /// <summary>Fills a response.</summary>
    /// <param name="response">With its header.</param>
    /// <param name="report">What is known.</param>
    /// <param name="memberName">Of a member.</param>
    /// <param name="keyspaceName">Of a shard.</param>
    /// <param name="mostNotable">Groups that are told at most.</param>
    public static void Fill(PlacementStatusResponse response, PlacementReport report, Func<NodeId, string> memberName, Func<ShardId, string> keyspaceName, int mostNotable)
    {
        response.Leader = report.Leader.Value;
        response.IsOutage = report.Plan.IsOutage;
        response.Voters.AddRange(report.Voters.Select(static node => node.Value));
        response.Members.AddRange(report.Nodes.Select(member => About(member, report, memberName)));
        PlacedGroup[] groups = [.. report.Groups()];
        response.Groups = groups.Length;
        response.UnderReplicated = groups.Count(static group => group.IsUnderReplicated);
        response.WithoutMajority = groups.Count(static group => group.IsUnavailable);
        response.Crowded.AddRange(
            report.KeyspacesWithMisplacedSites().Take(mostNotable).Select(static keyspace => keyspace.Name));
        response.Moving = groups.Count(static group => group.IsMoving && group.HasQuorum);
        response.WithoutLabel = groups.Sum(static group => group.WithoutLabel.Length);
        response.Notable.AddRange(groups
            .Where(static group =>
                group.IsUnderReplicated || !group.HasQuorum || group.IsMoving || !group.WithoutLabel.IsEmpty)
            .OrderByDescending(static group => group.IsUnavailable).ThenBy(static group => group.HasQuorum)
            .ThenByDescending(static group => group.IsUnderReplicated).ThenBy(static group => group.Shard.Shard)
            .Take(mostNotable).Select(group => About(group, report, keyspaceName)));
        response.Next.AddRange(report.Plan.Steps.Concat(report.StandbySteps).Select(step => new PlannedStep
        {
            Keyspace = keyspaceName(step.Shard),
            Shard = step.Shard.Value,
            Reason = WordOf(step.Reason),
            To = step.To.Value,
            From = step.From.Value,
            Bytes = step.Bytes,
        }));
        response.Next.AddRange(report.Plan.Leaders.Select(step => new PlannedStep { Keyspace = keyspaceName(step.Shard), Shard = step.Shard.Value, Reason = "leader", To = step.To.Value, From = step.From.Value }));
        if (report.Nodes.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving }) <= MostCopies) { return; }

        // The first of several groups is on all members, whatever is wanted of the others.
        response.OnTooMany.AddRange(groups.GroupBy(group => keyspaceName(group.Shard.Shard), StringComparer.Ordinal)
            .Where(static keyspace => keyspace.All(static group => group.Shard.ReplicationFactor == 0)).Take(mostNotable).Select(static keyspace => keyspace.Key));
    }

    private static MemberPlacement About(NodeFacts member, PlacementReport report, Func<NodeId, string> memberName) => new()
    {
        Id = member.Node.Value,
        Name = memberName(member.Node),
        Zone = member.Traits.Zone,
        Labels = { member.Traits.Labels.All },
        Weight = member.Traits.Weight,
        Mode = WordOf(member.Mode),
        IsDrainedByOperator = member.Mode == MemberMode.Leaving && !ModeRules.IsShrinking(member, report),
        IsSwitching = ModeRules.IsSwitching(member),
        ModeMilliseconds =
            member.Mode == MemberMode.Maintenance ? Math.Max(0, member.Traits.MaintenanceEnd - report.Clock) : 0,
        SilenceMilliseconds = member.UnreachableMilliseconds,
        IsLost = member.IsLost,
        IsLearner = !member.IsVoter,
        IsStandby = member.Traits.IsStandby,
        Copies = member.Traits.IsStandby ? member.Load?.Shards.Length ?? 0 : report.ReplicaCountOn(member.Node),
        Leads = member.Load?.Shards.Count(static held => held.IsLeader) ?? 0,
        Bytes = member.Load?.Shards.Sum(static held => held.Bytes) ?? 0,
        DiskTotal = member.Load?.TotalBytes ?? 0,
        DiskFree = member.Load?.FreeBytes ?? 0,
    };

    private static GroupPlacement About(PlacedGroup group, PlacementReport report, Func<ShardId, string> keyspaceName)
    {
        ShardPlacements shard = group.Shard;
        var about = new GroupPlacement { Keyspace = keyspaceName(shard.Shard), Shard = shard.Shard.Value, Copies = shard.ReplicationFactor, HasMajority = group.HasQuorum, IsShort = group.IsUnderReplicated };
        ShardRole role = report.Keyspaces.RoleOf(shard.Shard);
        (about.IsSite, about.IsCovered, about.IsFilling) =
            (role.IsRedundant, group.IsKeyspaceAvailable, role.IsCatchingUp);
        about.Label = shard.Label;
        about.WithoutLabel.AddRange(group.WithoutLabel.Select(static node => node.Value));
        about.Members.AddRange(group.Voters.Select(static node => node.Value));
        about.Coming.AddRange(group.Joining.Select(static node => node.Value));
        about.Going.AddRange(group.Leaving.Select(static node => node.Value));
        about.Sent.AddRange(report.SnapshotsOf(shard.Shard).Select(static copy => new CopyProgress { To = copy.To.Value, Bytes = copy.Bytes, Total = copy.Total, Milliseconds = copy.Milliseconds }));
        return about;
    }
}
