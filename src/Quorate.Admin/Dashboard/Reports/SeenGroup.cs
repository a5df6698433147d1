using System.Text.Json.Nodes;
using Quorate.Doors.Safety;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>A Raft group, out of what its members say of it.</summary>
/// <param name="Number">Of its shard.</param>
/// <param name="About">What the member says that knows most.</param>
/// <param name="Leader">Who leads it, or null.</param>
/// <param name="Voters">Names of the members that have a vote.</param>
/// <param name="Healthy">How many of these take part.</param>
internal sealed record SeenGroup(string Number, JsonObject About, string? Leader, string[] Voters, int Healthy)
{
    // Then its followers would have noticed that a leader is gone: it is only we who do not reach it.
    private const long LeaderPatience = 3000;

    /// <summary>What its leader knows of the others, by name; empty if it does not tell.</summary>
    public JsonObject Progress { get; private init; } = [];

    /// <summary>The last entry of the log of who knows most.</summary>
    public double Last { get; private init; }

    /// <summary>Its keyspace, and its number if the keyspace is sharded or it is a site or a volume.</summary>
    public string Title => About.Text("keyspace") + (
        About.Is("volume") ? $" (volume {Number})"
        : WriteSites > 0 ? $" (site {Number})"
        : About.ContainsKey("slots") ? $" (shard {Number})" : "");

    /// <summary>For a site, how many sites a write of its keyspace needs. Otherwise 0.</summary>
    public int WriteSites => (int)About.Number("writeSites");

    /// <summary>True if it has a leader and a quorum.</summary>
    public bool IsServing => Leader is not null && MayFail >= 0;

    /// <summary>How many must agree.</summary>
    public int Quorum => (Voters.Length / 2) + 1;

    /// <summary>How many may fail before it stands still; below zero if it does.</summary>
    public int MayFail => FaultTolerance.OfQuorum(Voters.Length, Healthy);

    /// <summary>The same without the members that do not answer, even if the leader still seems to hear them.</summary>
    public int SurelyMayFail { get; private init; }

    /// <summary>All groups that any node tells of.</summary>
    public static List<SeenGroup> All(IReadOnlyList<SeenNode> nodes)
    {
        // Two may believe that they lead: the one in the newer term does.
        var known = new SortedDictionary<long, (SeenNode Node, double Term, bool Leads)>();
        foreach (SeenNode node in nodes)
        {
            foreach ((string number, JsonNode? replica) in node.Now["node"].Object("groups"))
            {
                (double term, bool leads) = (replica.Number("term"), replica.Text("role") == "leader");
                if (!long.TryParse(number, out long shard) || node.Now.Object("groups")[number] is not JsonObject) { continue; }
                if (!known.TryGetValue(shard, out var best) || (term, leads).CompareTo((best.Term, best.Leads)) > 0) { known[shard] = (node, term, leads); }
            }
        }

        return [.. known.Select(group => Of(group.Key.ToString(null, null), group.Value.Node, group.Value.Leads, nodes))];
    }

    private static SeenGroup Of(string number, SeenNode told, bool leads, IReadOnlyList<SeenNode> nodes)
    {
        JsonObject about = told.Now.Object("groups").Object(number);
        string named = about.Text("leader");
        string? leader = leads ? told.Name : nodes.Any(node => node.Name == named && (node.IsUp is null || (node.IsUp == false && node.Silence > LeaderPatience))) ? named : null;
        string[] voters = about.Texts("members");
        JsonObject progress = leads ? told.Now["node"].Object("groups").Object(number).Object("progress") : [];
        return new(number, about, leader, voters, voters.Count(voter => TakesPart(nodes.FirstOrDefault(node => node.Name == voter), progress[voter])))
        {
            Progress = progress,
            SurelyMayFail = FaultTolerance.OfQuorum(
                voters.Length,
                nodes.Count(one => one.IsUp == true && voters.Contains(one.Name)
                    && TakesPart(one, progress[one.Name]))),
            Last = told.Now["node"].Object("groups").Object(number).Number("last"),
        };
    }

    // The leader hears its followers all the time, so it knows best; but not at once.
    private static bool TakesPart(SeenNode? member, JsonNode? progress)
    {
        bool isHeard = progress is not JsonObject follower || !follower.ContainsKey("heard");
        return member is { IsUp: true } ? isHeard : progress is not null && isHeard && (member is null || member.Silence > LeaderPatience);
    }
}
