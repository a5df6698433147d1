using System.Globalization;
using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary>Where copies are, in words.</summary>
internal static class PlacementTables
{
    private const int MostNamed = 3; // Keyspaces in one line.

    /// <summary>What people look at first: who is there, what is missing, what moves.</summary>
    public static void WriteStatus(TextWriter output, PlacementStatusResponse status)
    {
        if (!WriteLacking(output, status)) { WritePlacement(output, status); }
        if (status is { Notable.Count: > 0, Safety: not null }) { output.WriteLine(); }
        foreach (string line in SafetyText.Of(status)) { output.WriteLine(line); }
    }

    private static void WritePlacement(TextWriter output, PlacementStatusResponse status)
    {
        string[][] members =
        [
            ["ID", "NAME", "ZONE", "STATE", "REPLICAS", "LEADS", "DATA", "DISK"],
            .. status.Members.Select(member => (string[])
            [
                Table.Hex(member.Id), Or(member.Name), Or(member.Zone), StateOf(member), Number(member.Copies), Number(member.Leads), Table.Size(member.Bytes),
                member.DiskTotal == 0 ? "-" : $"{100 * (decimal)(member.DiskTotal - member.DiskFree) / member.DiskTotal:0} % of {Table.Size(member.DiskTotal)}",
            ]),
        ];
        IEnumerable<string> labels = status.Members.Select(static member => string.Join(',', member.Labels));
        IEnumerable<string> lags = status.Members.Select(member => !member.IsStandby || status.Safety is null ? ""
            : member.LagMilliseconds < 0 ? "unknown" : Span(member.LagMilliseconds));
        Table.Write(output, Table.WithColumn(Table.WithColumn(members, "LAG", lags), "LABELS", labels));
        output.WriteLine();
        string[] news =
        [
            .. Count(
                status.WithoutMajority, "has lost quorum and is unavailable", "have lost quorum and are unavailable"),
            .. Count(status.UnderReplicated, "is under-replicated", "are under-replicated"),
            .. Count(status.Moving, "has a replica in transfer", "have a replica in transfer"),
            .. Count(
                StandbyAdvice.Unreachable(status).Length, "standby member is unreachable",
                "standby members are unreachable"),
        ];
        if (news.Length == 0 && status.Safety is { IsSafe: false }) { news = ["not safe, for the reasons below"]; }
        if (status.HoldReason.Length > 0) { news = ["unavailable until a takeover is ruled out", .. news]; }
        output.WriteLine(
            $"{status.Groups} {(status.Groups == 1 ? "shard" : "shards")}: "
            + $"{(news.Length == 0 ? WhatIsNext(status) : string.Join(", ", news))}");
        if (QuorumAdvice.Loss(status) is { } loss)
        {
            output.WriteLine(loss);
            output.WriteLine(QuorumAdvice.Remedy);
        }
        else if (status.IsOutage)
        {
            output.WriteLine(
                "too many members are unreachable at once, so their replicas are not rebuilt elsewhere: restart them, "
                + "or remove those that will not return");
        }

        foreach (string line in QuorumAdvice.Loss(status) is null ? SiteAdvice.Of(status) : [])
        {
            output.WriteLine(line);
        }

        foreach (string line in StandbyAdvice.Of(status)) { output.WriteLine(line); }
        foreach (string keyspace in status.Crowded) { output.WriteLine($"warning: {SiteAdvice.Crowded(keyspace)}"); }
        if (status.WithoutLabel > 0)
        {
            output.WriteLine(
                $"warning: {status.WithoutLabel} {(status.WithoutLabel == 1 ? "replica is" : "replicas are")} on "
                + "members without the label of their keyspace, until members with that label can take over");
        }

        if (status.Voters.Count > 0 && status.Voters.Count < status.Members.Count(static member => !member.IsLearner))
        {
            output.WriteLine(
                $"changes to members and keyspaces need a quorum of {Names(status, status.Voters)}; if one of them is "
                + "lost or drained, another member takes over its vote");
        }

        // A member of an earlier release sends no verdict, which would name this limit.
        if (status is { OnTooMany.Count: > 0, Safety: null })
        {
            string names = string.Join(", ", status.OnTooMany.Take(MostNamed)) + (status.OnTooMany.Count > MostNamed ? " and others" : "");
            output.WriteLine(
                $"warning: {names} {(status.OnTooMany.Count == 1 ? "is" : "are")} on all members, and each write goes "
                + "to more than seven; to reduce this, run: "
                + $"quorate keyspace update {status.OnTooMany[0]} --replicas 5");
        }

        if (status.Notable.Count == 0) { return; }
        output.WriteLine();
        Table.Write(
            output,
            [
                ["KEYSPACE", "SHARD", "REPLICAS", "MEMBERS", "MOVING TO", "MOVING FROM", "STATE"],
                .. status.Notable.Select(group => (string[])
                [
                    group.Keyspace, Number((long)group.Shard), group.Copies == 0 ? "all" : Number(group.Copies), Names(status, group.Members), Names(status, group.Coming), Names(status, group.Going),
                    StateOf(status, group),
                ]),
            ]);
    }

    /// <summary>The next steps.</summary>
    public static void WritePlan(TextWriter output, PlacementStatusResponse status)
    {
        if (WriteLacking(output, status)) { return; }
        PlannedStep[] next = [.. status.Next.Where(step => CanBeTaken(status, step))];
        if (QuorumAdvice.Loss(status) is { } loss)
        {
            output.WriteLine($"{loss} No replica can move without a quorum.");
            output.WriteLine(QuorumAdvice.Remedy);
            if (next.Length == 0) { return; }
            output.WriteLine();
        }
        else
        {
            foreach (string line in SiteAdvice.Of(status)) { output.WriteLine(line); }
        }

        if (next.Length == 0)
        {
            output.WriteLine(
                status.Moving > 0
                    ? "no further steps until the "
                        + $"{(status.Moving == 1 ? "replica in transfer has" : "replicas in transfer have")} arrived: "
                        + "quorate cluster status"
                : status.UnderReplicated > 0 && !status.IsOutage && status.Members.Any(static member => member is { SilenceMilliseconds: > 0, IsLost: false, Copies: > 0, Mode: "full" })
                    ? "nothing yet: replicas of unreachable members are rebuilt after --replace-after, unless their "
                        + "keyspace is on all members; to rebuild them now, run: quorate member drain NAME"
                : status.UnderReplicated > 0
                    ? "nothing can be done now, although replicas are missing: restart the unreachable members or "
                        + "add new ones; for details, run: quorate cluster status"
                : status.WithoutLabel > 0
                    ? "nothing can be done now, although replicas are on members without the label of their keyspace: "
                        + "start members with that label; for details, run: quorate cluster status"
                : "nothing to do: all replicas are in place");
            return;
        }

        Table.Write(
            output,
            [
                ["KEYSPACE", "SHARD", "STEP", "SIZE", "WHY"],
                .. next.Select(step => (string[])
                [
                    step.Keyspace, Number((long)step.Shard), StepOf(status, step),
                    step.Reason == "leader" ? "-" : Table.Size(step.Bytes), WhyOf(status, step),
                ]),
            ]);
    }

    /// <summary>A member's name, or its id if it has none.</summary>
    public static string NameOf(PlacementStatusResponse status, ulong id) =>
        status.Members.FirstOrDefault(member => member.Id == id) is { Name.Length: > 0 } known ? known.Name : Table.Hex(id);

    private static bool CanBeTaken(PlacementStatusResponse status, PlannedStep step) =>
        !QuorumAdvice.IsMetadataLost(status)
        && !status.Notable.Any(group => group.Shard == step.Shard && !group.HasMajority);

    // The map is there once all members can read it.
    private static bool WriteLacking(TextWriter output, PlacementStatusResponse status)
    {
        if (status.Lacking.Count > 0)
        {
            output.WriteLine(
                $"feature level {status.FeatureLevel}; not raised because these members run an older version or do not "
                + $"respond: {string.Join(", ", status.Lacking)}");
        }

        if (status.Members.Count > 0) { return false; }
        output.WriteLine(
            "each member has a replica of every keyspace; automatic placement starts when all members run this "
            + "version");
        return true;
    }

    // Nothing is missing and nothing moves yet; but there may be a plan.
    private static string WhatIsNext(PlacementStatusResponse status)
    {
        int leaders = status.Next.Count(static step => step.Reason == "leader");
        string[] next =
        [
            .. Count(
                status.Next.Count - leaders, "replica will be moved or removed", "replicas will be moved or removed"),
            .. Count(leaders, "shard will change its leader", "shards will change their leader"),
        ];
        string now = status.Next.Count > leaders || status.WithoutLabel > 0
            ? "fully replicated"
            : "fully replicated, all replicas in place";
        return next.Length == 0 ? now : $"{now}; {string.Join(", ", next)}: quorate cluster plan";
    }

    private static string StateOf(MemberPlacement member)
    {
        string mode = member.Mode switch
        {
            "leaving" => member.Copies == 0 ? "empty, may be removed" : "draining",
            "maintenance" => $"maintenance, {Span(member.ModeMilliseconds)} left",
            _ => member.IsStandby ? "standby" : member.IsLearner ? "learner" : "",
        };
        string silence = member.SilenceMilliseconds switch
        {
            0 => "",
            1 => "unreachable", // The server knows only that its connection is broken.
            long time => $"{(member.IsLost ? "lost, " : "")}unreachable for {Span(time)}",
        };
        return mode.Length + silence.Length == 0 ? "ok" : string.Join("; ", new[] { silence, mode }.Where(static part => part.Length > 0));
    }

    private static string StateOf(PlacementStatusResponse status, GroupPlacement group)
    {
        string state = !group.HasMajority ? (group.IsSite ? "site down" : "no quorum")
            : group.IsFilling ? "filling"
            : group.IsShort ? "under-replicated"
            : group.WithoutLabel.Count > 0 && group.Coming.Count + group.Going.Count == 0 ? "misplaced"
            : "moving";
        if (group.WithoutLabel.Count > 0)
        {
            state += $"; no label {group.Label} on {Names(status, group.WithoutLabel)}";
        }

        return string.Join("; ", group.Sent.Select(copy => ProgressOf(status, copy)).Prepend(state));
    }

    // At the pace of all that has arrived so far.
    private static string ProgressOf(PlacementStatusResponse status, CopyProgress copy)
    {
        string part = $"{NameOf(status, copy.To)} has {(copy.Total == 0 ? 0 : 100 * (decimal)copy.Bytes / copy.Total):0} % of {Table.Size(copy.Total)}";
        return copy.Bytes == 0 || copy.Milliseconds == 0 ? part : $"{part}, {Span((long)((decimal)(copy.Total - copy.Bytes) * copy.Milliseconds / copy.Bytes))} left";
    }

    private static string StepOf(PlacementStatusResponse status, PlannedStep step) => step switch
    {
        { Reason: "leader" } => $"transfer leadership from {NameOf(status, step.From)} to {NameOf(status, step.To)}",
        { To: 0 } => $"remove the replica on {NameOf(status, step.From)}",
        { From: 0 } => $"add a replica on {NameOf(status, step.To)}",
        _ => $"add a replica on {NameOf(status, step.To)}, then remove the one on {NameOf(status, step.From)}",
    };

    private static string WhyOf(PlacementStatusResponse status, PlannedStep step) => step.Reason switch
    {
        "repair" => step.From == 0 ? "the shard is under-replicated" : $"{NameOf(status, step.From)} is lost",
        "leave" => $"{NameOf(status, step.From)} is draining",
        "surplus" => "the shard is over-replicated",
        "label" => $"{NameOf(status, step.From)} lacks the label of the keyspace",
        "zones" => "too many replicas are in one zone",
        "full-disk" => $"the disk of {NameOf(status, step.From)} is nearly full",
        "balance" => $"{NameOf(status, step.From)} holds more than its share",
        "leader" => $"{NameOf(status, step.From)} leads more than its share",
        _ => step.Reason, // Of a newer server.
    };

    private static string Names(PlacementStatusResponse status, IEnumerable<ulong> ids) => Or(string.Join(',', ids.Select(id => NameOf(status, id)).Order(StringComparer.Ordinal)));

    private static string[] Count(long count, string one, string several) => count == 0 ? [] : [$"{count} {(count > 1 ? several : one)}"];

    private static string Span(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds) switch
    {
        { TotalMinutes: < 2 } span => $"{(long)span.TotalSeconds} s",
        { TotalHours: < 2 } span => $"{(long)span.TotalMinutes} min",
        var span => $"{(long)span.TotalHours} h",
    };

    private static string Or(string text) => text.Length == 0 ? "-" : text;

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);
}
