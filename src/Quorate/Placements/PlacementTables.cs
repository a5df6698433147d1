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
        if (WriteLacking(output, status)) { return; }
        Table.Write(
            output,
            [
                ["ID", "NAME", "ZONE", "STATE", "COPIES", "LEADS", "DATA", "DISK"],
                .. status.Members.Select(member => (string[])
                [
                    Table.Hex(member.Id), Or(member.Name), Or(member.Zone), StateOf(member), Number(member.Copies), Number(member.Leads), Table.Size(member.Bytes),
                    member.DiskTotal == 0 ? "-" : $"{100 * (decimal)(member.DiskTotal - member.DiskFree) / member.DiskTotal:0} % of {Table.Size(member.DiskTotal)}",
                ]),
            ]);
        output.WriteLine();
        string[] news =
        [
            .. Count(status.WithoutMajority, "has no majority and stands still", "have no majority and stand still"), .. Count(status.UnderReplicated, "lacks copies", "lack copies"),
            .. Count(status.Moving, "has a copy on its way", "have a copy on its way"),
        ];
        output.WriteLine($"{status.Groups} {(status.Groups == 1 ? "group" : "groups")}: {(news.Length == 0 ? WhatIsNext(status) : string.Join(", ", news))}");
        if (status.IsOutage) { output.WriteLine("so many members are gone at once that nothing they hold is made anew elsewhere: bring them back, or remove those that will not come"); }
        if (status.Voters.Count > 0 && status.Voters.Count < status.Members.Count(static member => !member.IsLearner))
        {
            output.WriteLine($"members and keyspaces change by a majority of {Names(status, status.Voters)}; who of them is lost or leaves passes its vote on");
        }

        if (status.OnTooMany.Count > 0)
        {
            string names = string.Join(", ", status.OnTooMany.Take(MostNamed)) + (status.OnTooMany.Count > MostNamed ? " and others" : "");
            output.WriteLine(
                $"warning: {names} {(status.OnTooMany.Count == 1 ? "is" : "are")} on all members, and each write goes to more than seven; fewer do: quorate keyspace update {status.OnTooMany[0]} --copies 5");
        }

        if (status.Notable.Count == 0) { return; }
        output.WriteLine();
        Table.Write(
            output,
            [
                ["KEYSPACE", "SHARD", "COPIES", "ON", "COMES TO", "LEAVES", "STATE"],
                .. status.Notable.Select(group => (string[])
                [
                    group.Keyspace, Number((long)group.Shard), group.Copies == 0 ? "all" : Number(group.Copies), Names(status, group.Members), Names(status, group.Coming), Names(status, group.Going),
                    string.Join("; ", (string[])[!group.HasMajority ? "no majority" : group.IsShort ? "lacks copies" : "moves", .. group.Sent.Select(copy => ProgressOf(status, copy))]),
                ]),
            ]);
    }

    /// <summary>The next steps.</summary>
    public static void WritePlan(TextWriter output, PlacementStatusResponse status)
    {
        if (WriteLacking(output, status)) { return; }
        if (status.Next.Count == 0)
        {
            output.WriteLine(
                status.Moving > 0 ? $"nothing more until {(status.Moving == 1 ? "the copy that is on the way has" : "the copies that are on the way have")} arrived: quorate cluster status"
                : status.UnderReplicated > 0 && !status.IsOutage && status.Members.Any(static member => member is { SilenceMilliseconds: > 0, IsLost: false, Copies: > 0, Mode: "full" })
                    ? "nothing yet: copies of silent members are made anew after --replace-after, if their keyspace has a number of copies; not to wait: quorate member drain NAME"
                : status.UnderReplicated + status.WithoutMajority > 0 ? "nothing can be done now, though copies are missing: bring back members that are silent, or add some; look: quorate cluster status"
                : "nothing to do: every copy is where it should be");
            return;
        }

        Table.Write(
            output,
            [
                ["KEYSPACE", "SHARD", "STEP", "SIZE", "WHY"],
                .. status.Next.Select(step => (string[])[step.Keyspace, Number((long)step.Shard), StepOf(status, step), step.Reason == "leader" ? "-" : Table.Size(step.Bytes), WhyOf(status, step)]),
            ]);
    }

    /// <summary>A member's name, or its id if it has none.</summary>
    public static string NameOf(PlacementStatusResponse status, ulong id) =>
        status.Members.FirstOrDefault(member => member.Id == id) is { Name.Length: > 0 } known ? known.Name : Table.Hex(id);

    // The map is there once all members can read it.
    private static bool WriteLacking(TextWriter output, PlacementStatusResponse status)
    {
        if (status.Lacking.Count > 0) { output.WriteLine($"feature level {status.FeatureLevel}; not raised since these run an older version or do not answer: {string.Join(", ", status.Lacking)}"); }
        if (status.Members.Count > 0) { return false; }
        output.WriteLine("each member has a copy of every keyspace; the cluster chooses places once all members run this version");
        return true;
    }

    // Nothing is missing and nothing moves yet; but there may be a plan.
    private static string WhatIsNext(PlacementStatusResponse status)
    {
        int leaders = status.Next.Count(static step => step.Reason == "leader");
        string[] next =
        [
            .. Count(status.Next.Count - leaders, "copy is to move or go", "copies are to move or go"),
            .. Count(leaders, "group is to have another leader", "groups are to have another leader"),
        ];
        string now = status.Next.Count > leaders ? "all have their copies" : "all have their copies, where they should be";
        return next.Length == 0 ? now : $"{now}; {string.Join(", ", next)}: quorate cluster plan";
    }

    private static string StateOf(MemberPlacement member)
    {
        string mode = member.Mode switch
        {
            "leaving" => member.Copies == 0 ? "empty, may be removed" : "leaving",
            "maintenance" => $"maintenance, {Span(member.ModeMilliseconds)} left",
            _ => member.IsLearner ? "learner" : "",
        };
        string silence = member.SilenceMilliseconds == 0 ? "" : member.IsLost ? $"lost, silent for {Span(member.SilenceMilliseconds)}" : $"silent for {Span(member.SilenceMilliseconds)}";
        return mode.Length + silence.Length == 0 ? "ok" : string.Join("; ", new[] { silence, mode }.Where(static part => part.Length > 0));
    }

    // At the pace of all that has arrived so far.
    private static string ProgressOf(PlacementStatusResponse status, CopyProgress copy)
    {
        string part = $"{NameOf(status, copy.To)} has {(copy.Total == 0 ? 0 : 100 * (decimal)copy.Bytes / copy.Total):0} % of {Table.Size(copy.Total)}";
        return copy.Bytes == 0 || copy.Milliseconds == 0 ? part : $"{part}, {Span((long)((decimal)(copy.Total - copy.Bytes) * copy.Milliseconds / copy.Bytes))} left";
    }

    private static string StepOf(PlacementStatusResponse status, PlannedStep step) => step switch
    {
        { Reason: "leader" } => $"{NameOf(status, step.To)} leads in place of {NameOf(status, step.From)}",
        { To: 0 } => $"{NameOf(status, step.From)} gives up its copy",
        { From: 0 } => $"{NameOf(status, step.To)} gets a copy",
        _ => $"copy to {NameOf(status, step.To)}, then {NameOf(status, step.From)} gives up its own",
    };

    private static string WhyOf(PlacementStatusResponse status, PlannedStep step) => step.Reason switch
    {
        "repair" => step.From == 0 ? "it has too few copies" : $"{NameOf(status, step.From)} is lost",
        "leave" => $"{NameOf(status, step.From)} is leaving",
        "surplus" => "it has more copies than it is to have",
        "zones" => "too many copies stand in one zone",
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
