using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Judges whether the standby region could take over.</summary>
internal static class StandbySafety
{
    public static void Judge(SafetyFacts facts, VerdictDraft draft)
    {
        if (!facts.StandbyMembers.Any()) { return; }
        foreach (NodeFacts member in facts.StandbyMembers) { JudgeMember(facts, member, draft); }
        foreach (string shortage in Shortages(facts))
        {
            draft.Add(SafetyCheck.Standby, SafetyLevel.Degraded, shortage);
        }

        if (LossOfTolerance(facts) is { } loss)
        {
            draft.Add(SafetyCheck.Standby, SafetyLevel.Warning, $"a takeover would lower the fault tolerance: {loss}");
        }
    }

    /// <summary>The reasons why the standby region cannot hold all data.</summary>
    public static IEnumerable<string> Shortages(SafetyFacts facts)
    {
        int members = facts.StandbyMembers.Count();
        Keyspace[] coded = [.. facts.Placement.Keyspaces.All.Where(keyspace => keyspace.Erasure.Data > members)];
        if (coded.Length > 0)
        {
            int missing = coded.Max(static keyspace => keyspace.Erasure.Fragments) - members;
            yield return "a takeover would lose the erasure-coded objects of "
                + $"{VerdictDraft.List(coded.Select(static keyspace => keyspace.Name))}, because each standby member "
                + $"stores only one fragment; add {VerdictDraft.Count(missing, "standby member")}";
        }

        StandbyLayout layout = facts.Placement.Standby;
        string[] lacking =
        [
            .. facts.Placement.Table.All.Select(static one => one.Shard)
                .Where(one => layout.AssignedMembersOf(one).Count < layout.ReplicationFactorOf(one)).Select(
                    facts.KeyspaceOf).Distinct(),
        ];
        if (lacking.Length > 0)
        {
            yield return $"the standby region has too few replicas of {VerdictDraft.List(lacking)}; if that lasts, add "
                + "disk space or standby members";
        }

        Dictionary<ShardId, (NodeId Leader, long Bytes)> sizes = facts.Placement.LeadersAndSizes();
        foreach (NodeFacts member in facts.StandbyMembers)
        {
            if (member.Load is not { TotalBytes: > 0 } load) { continue; }
            long needed =
                sizes.Where(one => layout.AssignedMembersOf(one.Key).Contains(member.Node)).Sum(
                    static one => one.Value.Bytes);
            long room = load.FreeBytes + load.Shards.Sum(static held => held.Bytes);
            if (room >= needed) { continue; }
            yield return $"the standby member {facts.NameOf(member.Node)} has room for {room >> 20} MiB, but the "
                + $"shards take {needed >> 20} MiB; add disk space";
        }
    }

    /// <summary>Why the standby members tolerate fewer failures than the full members; null if they do not.</summary>
    public static string? LossOfTolerance(SafetyFacts facts)
    {
        (NodeFacts[] full, NodeFacts[] standby) = ([.. facts.FullMembers], [.. facts.StandbyMembers]);

        // Two members tolerate no failure either, but they keep each write on two disks.
        bool isSmaller = FaultTolerance.OfCluster(standby.Length) < FaultTolerance.OfCluster(full.Length)
            || (standby.Length == 1 && full.Length > 1)
            || (standby.Length < full.Length
                && facts.Placement.Keyspaces.All.Any(keyspace => keyspace.Erasure.Fragments > standby.Length));
        if (isSmaller)
        {
            return $"{VerdictDraft.Count(standby.Length, "standby member")} would replace {full.Length} full members; "
                + "add standby members";
        }

        return FaultTolerance.SurvivesZone(full) && !FaultTolerance.SurvivesZone(standby)
            ? "the standby members do not survive the loss of a zone; spread them over three zones"
            : null;
    }

    private static void JudgeMember(SafetyFacts facts, NodeFacts member, VerdictDraft draft)
    {
        double lag = facts.LagOf(member.Node);
        string[] cut =
        [
            .. (facts.Reports?.GetValueOrDefault(member.Node)?.Disconnected ?? [])
                .Where(other => facts.FullMembers.Any(full => full.Node == other && full.IsReachable)).Select(
                    facts.NameOf),
        ];
        if (!member.IsReachable) { Add(SafetyLevel.Degraded, "is unreachable"); }
        else if (facts.Reports is null) { Add(SafetyLevel.Warning, "reports its lag only as a metric in an upgrade"); }
        else if (cut.Length > 0) { Add(SafetyLevel.Degraded, $"cannot reach {VerdictDraft.List(cut)}"); }
        else if (double.IsInfinity(lag)) { Add(SafetyLevel.Degraded, "has not caught up yet", isHealing: true); }
        else if (lag > facts.MaxLag) { Add(SafetyLevel.Degraded, $"is {lag:0} s behind", isHealing: true); }

        if (member.Traits.Zone.Split('/')[0] is [_, ..] region
            && facts.FullMembers.All(one => one.Traits.IsInRegion(region)))
        {
            Add(
                SafetyLevel.Warning,
                $"is in {region}, as all full members are; if it should vote, remove it and let it join without "
                + "--standby");
        }

        void Add(SafetyLevel level, string text, bool isHealing = false) =>
            draft.Add(SafetyCheck.Standby, level, $"the standby member {facts.NameOf(member.Node)} {text}", isHealing);
    }
}
