using System.Text.Json.Nodes;
using Quorate.Doors.Safety;
using Quorate.Node.Health;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>Says in sentences how a cluster is doing, and what somebody should look at.</summary>
internal static class ClusterWords
{
    private const double SlowSync = 100; // ms. Ten times what a disk fit for a log takes, and what makes a request a slow one.
    private const double ClockOff = 1000; // ms. Below it nobody who reads logs of two nodes is misled.
    private const int Slowed = 500; // Of the write pressure: see ShardStatus.
    private const int Refused = 1000;

    /// <summary>One sentence: how many nodes there are, whether the cluster serves, and what it can bear.</summary>
    public static JsonObject Summary(IReadOnlyList<SeenNode> nodes, IReadOnlyList<SeenGroup> groups)
    {
        int up = nodes.Count(static node => node.IsUp == true);
        string count = $"{up} of {Brief.Count(nodes.Count, "member")} up";
        if (nodes.All(static node => node.IsUp is null))
        {
            return Say("warn", $"contacting {Brief.Count(nodes.Count, "member")}");
        }

        if (up == 0) { return Say("bad", count); }
        if (groups.Count == 0) { return Say("warn", $"{count}, starting"); }

        SeenGroup[] still = [.. groups.Where(static group => group is { IsServing: false, WriteSites: 0 })];
        if (still.Length > 0)
        {
            string which = still.Length == groups.Count ? ""
                : still.Length == 1 ? $" in {still[0].Title}"
                : $" in {still.Length} of {groups.Count} shards";
            int missing = still.Max(static group => -group.MayFail);
            return missing > 0
                ? Say("bad", $"{count}, no quorum{which}: writes need {Brief.Count(missing, "more member")}")
                : Say("bad", $"{count}, no leader{which}: writes wait for an election");
        }

        foreach (SeenNode node in nodes)
        {
            if (ProblemsOf(node).Select(static one => one.Reason).FirstOrDefault() is { } reason)
            {
                return Say("bad", $"{count}, but on {node.Name} {reason}");
            }
        }

        if (groups.FirstOrDefault(group => MayFail(group, groups, static one => one.MayFail) < 0) is { } stuck)
        {
            string needed = Brief.Count(stuck.WriteSites, "site");
            return Say("bad", $"{count}, but writes in {stuck.About.Text("keyspace")} need {needed}");
        }

        // The verdict can be a second older than the reports, so the lower number counts.
        SeenVerdict? verdict = SeenVerdict.Read(nodes);
        int mayFail = groups.Min(group => MayFail(group, groups, static one => one.SurelyMayFail));
        mayFail = Math.Min(mayFail, verdict?.Tolerance ?? mayFail);
        int down = SitesDown(groups);
        string led = $"{count}, {(down == 0 ? "every shard has a leader" : $"{Brief.Count(down, "site")} down")}";
        if (verdict?.Findings is [var (level, _, text), ..])
        {
            if (level == SafetyLevel.Critical) { return Say("bad", $"{count}, but {text}"); }
            if (level == SafetyLevel.Degraded && up == nodes.Count) { return Say("warn", $"{led}, but {text}"); }
        }

        if (mayFail > 0)
        {
            return up == nodes.Count && down == 0
                ? Say("good", $"{led}, {Brief.Count(mayFail, "member")} can fail")
                : Say("warn", $"{led}, {Brief.Count(mayFail, "more member")} can fail");
        }

        return nodes.Count == 1
            ? Say("good", $"{led}; high availability needs 3 members")
            : Say("warn", $"{led}, but the next failure can stop writes");
    }

    /// <summary>What somebody should look at, by an id that stays the same as long as it lasts.</summary>
    public static JsonObject Attention(IReadOnlyList<SeenNode> nodes, IReadOnlyList<SeenGroup> groups)
    {
        var items = new JsonObject();
        foreach (SeenGroup group in groups.Where(static group => !group.IsServing))
        {
            Add($"group-{group.Number}", "bad", group.MayFail < 0
                ? $"{group.Title} has no quorum: {group.Healthy} of {group.Voters.Length} replicas are available, " +
                    $"and it needs {group.Quorum}"
                : $"{group.Title} has no leader", $"keyspaces/{group.Number}");
        }

        foreach (SeenGroup group in groups.Where(static group => group.Leader is not null))
        {
            foreach ((string follower, JsonNode? progress) in group.Progress.Where(follower => nodes.Any(node => node.Name == follower.Key && node.IsUp == true)))
            {
                double behind = group.Last - progress.Number("match");
                string? lag = progress.Text("state") == "snapshot" ? $"is receiving a snapshot of {group.Title}"
                    : behind > SafetyModel.MaxEntriesBehind
                        ? FormattableString.Invariant($"lags {behind:#,0} entries in {group.Title}")
                    : null;
                if (lag is null) { continue; }
                Add($"behind-{group.Number}-{follower}", "warn", $"{follower} {lag}", $"keyspaces/{group.Number}");
            }
        }

        foreach (SeenNode node in nodes)
        {
            string page = $"nodes/{node.Name}";
            if (node.IsUp == false) { Add($"up-{node.Name}", "bad", $"{node.Name} is unreachable", page); }
            if (node.IsUp != true) { continue; }
            JsonNode? told = node.Now["node"];
            if (told.Object("disk").Is("nearlyFull")) { Add($"disk-{node.Name}", "bad", $"{node.Name}'s disk is nearly full, so it refuses writes", $"nodes/{node.Name}"); }
            foreach ((string key, string reason) in ProblemsOf(node))
            {
                if (key == HealthProblem.DiskSpace && told.Object("disk").Is("nearlyFull")) { continue; }
                Add($"health-{node.Name}-{key}", "bad", $"on {node.Name} {reason}", $"nodes/{node.Name}");
            }

            if (told.Object("sync").Number("p99") is >= SlowSync and var p99)
            {
                Add($"sync-{node.Name}", "warn", $"{node.Name} has a slow disk: fsync p99 is {Brief.Span(p99)}", page);
            }

            if (told.Object("queues").Number("pressure") is >= Slowed and var pressure)
            {
                string writes = pressure >= Refused ? "refused" : "throttled";
                Add($"pressure-{node.Name}", "warn", $"{node.Name}'s disk is overloaded, so writes are {writes}", page);
            }

            if (Math.Abs(node.Clock) >= ClockOff) { Add($"clock-{node.Name}", "warn", $"{node.Name}'s clock is {Brief.Span(node.Clock)} {(node.Clock > 0 ? "ahead" : "behind")}", $"nodes/{node.Name}"); }
            foreach (SeenNode other in nodes.Where(other => other.IsUp == true && string.CompareOrdinal(node.Name, other.Name) < 0))
            {
                bool isDown = node.Now.Object("peers")[other.Name] is JsonObject link && !link.Is("up");
                if (!isDown) { continue; }
                Add($"link-{node.Name}-{other.Name}", "warn", $"{node.Name} cannot reach {other.Name}", page);
            }
        }

        foreach (IGrouping<string, string> throttling in
            from node in nodes
            from keyspace in node.Now["node"].Object("keyspaces")
            where keyspace.Value.Texts("throttled").Length > 0
            group node.Name by keyspace.Key)
        {
            string text = $"{throttling.Key} has reached a limit on {string.Join(", ", throttling)}";
            Add($"throttled-{throttling.Key}", "warn", $"{text}, so its clients are throttled", "keyspaces");
        }

        // This is only a note, because a retry queue holds dead letters in normal operation.
        foreach ((string keyspace, long count, string page) in DeadLetterReport.Sum(nodes))
        {
            string letters = count == 1 ? "1 dead letter" : FormattableString.Invariant($"{count:#,0} dead letters");
            Add($"dead-letters-{keyspace}", "info", $"the keyspace {keyspace} holds {letters}", page);
        }

        foreach ((int i, (SafetyLevel level, string check, string text)) in
            (SeenVerdict.Read(nodes)?.Findings ?? []).Index())
        {
            // The items above and the summary cover the members.
            if (check is "" or "members") { continue; }
            string page = check is "standby" or "space" ? "nodes" : "keyspaces";
            string mark = level switch { SafetyLevel.Critical => "bad", SafetyLevel.Ok => "info", _ => "warn" };
            Add($"safety-{check}-{i}", mark, text, page);
        }

        return items;

        void Add(string id, string level, string text, string page) =>
            items[id] = new JsonObject { ["level"] = level, ["text"] = text, ["page"] = page };
    }

    // No member reports a site whose replicas are all down.
    private static int SitesDown(IReadOnlyList<SeenGroup> groups) => groups.Where(static group => group.WriteSites > 0)
        .GroupBy(static site => site.About.Text("keyspace"))
        .Sum(static all => Math.Max(0, (int)all.First().About.Number("sites") - all.Count(site => site.IsServing)));

    private static int MayFail(SeenGroup group, IReadOnlyList<SeenGroup> all, Func<SeenGroup, int> ofOne) =>
        group.WriteSites == 0 ? ofOne(group) : FaultTolerance.OfSites(
            all.Where(site => site is { WriteSites: > 0, IsServing: true }
                && site.About.Text("keyspace") == group.About.Text("keyspace")).Select(ofOne),
            group.WriteSites);

    private static IEnumerable<(string Key, string Reason)> ProblemsOf(SeenNode node) =>
        node.Now["node"].Object("problems").Select(static one => (one.Key, one.Value.AsText() ?? ""));

    private static JsonObject Say(string level, string text) => new() { ["level"] = level, ["text"] = text };
}
