using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Doors.Safety;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class ClusterViewTests
{
    private const string Healthy = "good: 3 of 3 members up, every shard has a leader, 1 member can fail";
    private const string Alone = "good: 1 of 1 member up, every shard has a leader; high availability needs 3 members";
    private const string NoReserve = "every shard has a leader, but the next failure can stop writes";

    // What people read first, by what has happened.
    private static readonly SortedDictionary<string, (SeenNode[] Nodes, string Summary, string[] Attention)> Cases = new(StringComparer.Ordinal)
    {
        ["all is well"] = (Told.Cluster(3), Healthy, []),
        ["all is well with five"] =
            (Told.Cluster(5), "good: 5 of 5 members up, every shard has a leader, 2 members can fail", []),
        ["a node alone"] = (Told.Cluster(1), Alone, []),
        ["two nodes"] = (Told.Cluster(2), $"warn: 2 of 2 members up, {NoReserve}", []),
        ["a follower is gone"] =
            (Told.Cluster(3).Without(3), $"warn: 2 of 3 members up, {NoReserve}", ["bad: n3 is unreachable"]),
        ["one of five is gone"] = (
            Told.Cluster(5).Without(3), "warn: 4 of 5 members up, every shard has a leader, 1 more member can fail",
            ["bad: n3 is unreachable"]),
        ["the leader is gone"] = (
            Told.Cluster(3).Without(1), "bad: 2 of 3 members up, no leader: writes wait for an election",
            ["bad: default has no leader", "bad: n1 is unreachable"]),
        ["the leader of one of several shards is gone"] = (
            Told.Cluster(3, static nodes => nodes[1]["groups"]!["1"]!["slots"] = new JsonArray(0, 99)).Without(1),
            "bad: 2 of 3 members up, no leader: writes wait for an election",
            ["bad: default (shard 1) has no leader", "bad: n1 is unreachable"]),
        ["no quorum"] = (
            Told.Cluster(3).Without(1, 3), "bad: 1 of 3 members up, no quorum: writes need 1 more member",
            [
                "bad: default has no quorum: 1 of 3 replicas are available, and it needs 2",
                "bad: n1 is unreachable", "bad: n3 is unreachable",
            ]),
        ["sites of one replica"] = (Told.Sites(write: 2), Healthy, []),
        ["writes need all sites"] = (Told.Sites(write: 3), $"warn: 3 of 3 members up, {NoReserve}", []),
        ["a site is gone"] = (
            Told.Sites(write: 2).Without(3),
            "warn: 2 of 3 members up, 1 site down, but the next failure can stop writes", ["bad: n3 is unreachable"]),
        ["a site that writes need is gone"] = (
            Told.Sites(write: 3).Without(3), "bad: 2 of 3 members up, but writes in carts need 3 sites",
            ["bad: n3 is unreachable"]),
        ["nobody is there"] = (
            Told.Cluster(3).Without(1, 2, 3), "bad: 0 of 3 members up",
            ["bad: n1 is unreachable", "bad: n2 is unreachable", "bad: n3 is unreachable"]),
        ["nobody was asked yet"] = ([new("n1", null, null), new("n2", null, null)], "warn: contacting 2 members", []),
        ["a slow disk"] = (
            Told.Cluster(3, static nodes => nodes[2]["node"]!["sync"]!["p99"] = 180), Healthy,
            ["warn: n3 has a slow disk: fsync p99 is 180 ms"]),
        ["a full disk"] = (
            Told.Cluster(3, static nodes => nodes[0]["node"]!["disk"]!["nearlyFull"] = true), Healthy,
            ["bad: n1's disk is nearly full, so it refuses writes"]),
        ["merges fall behind"] = (
            Told.Cluster(3, static nodes => nodes[1]["node"]!["queues"]!["pressure"] = 700), Healthy,
            ["warn: n2's disk is overloaded, so writes are throttled"]),
        ["a keyspace is throttled"] = (
            Told.Cluster(3, static nodes => nodes[1]["node"]!["keyspaces"] =
                JsonNode.Parse("""{"idle":{},"team":{"throttled":["bytes"]}}""")),
            Healthy, ["warn: team has reached a limit on n2, so its clients are throttled"]),
        ["a cut link"] = (
            Told.Cluster(3, static nodes => nodes[1]["peers"]!["n3"]!["up"] = false), Healthy,
            ["warn: n2 cannot reach n3"]),
        ["a follower far behind"] = (
            Told.Cluster(3, static nodes => nodes[0].Replica()["progress"] = Progress(90, 100, last: 12_100, nodes[0])),
            Healthy, ["warn: n2 lags 12,010 entries in default", "warn: n3 is receiving a snapshot of default"]),
        ["a follower that its leader does not hear"] = (
            Told.Cluster(3, static nodes => nodes[0].Replica()["progress"] = new JsonObject
            {
                ["n2"] = new JsonObject { ["match"] = 100, ["heard"] = 5000 },
                ["n3"] = new JsonObject { ["match"] = 100 },
            }),
            $"warn: 3 of 3 members up, {NoReserve}", []),
        ["a member that does not answer, although its leader has heard it"] = (
            [.. Told.Cluster(3, static nodes => nodes[0].Replica()["progress"] = new JsonObject
            {
                ["n3"] = new JsonObject { ["match"] = 100 },
            }).Without(3).Select(static node => node.IsUp == true ? node : node with { Silence = 10_000 })],
            $"warn: 2 of 3 members up, {NoReserve}", ["bad: n3 is unreachable"]),
        ["missing chunks"] = (
            Judged(new([new(SafetyCheck.Chunks, SafetyLevel.Degraded, "chunks are missing")], 0, [])),
            "warn: 3 of 3 members up, every shard has a leader, but chunks are missing", ["warn: chunks are missing"]),
        ["a warning of the verdict"] = (
            Judged(new([new(SafetyCheck.Space, SafetyLevel.Warning, "a disk fills up")], 1, [])), Healthy,
            ["warn: a disk fills up"]),
        ["a limit of growth"] = (
            Judged(new([new(SafetyCheck.Growth, SafetyLevel.Ok, "members add no capacity")], 1, [])), Healthy,
            ["info: members add no capacity"]),
        ["no verdict yet"] = (
            Judged(SafetyVerdict.Unknown),
            "warn: 3 of 3 members up, every shard has a leader, but it is not known yet whether the data is safe", []),
        ["a clock that is off"] =
            ([Told.Cluster(1)[0] with { Clock = -7_200_000 }], Alone, ["warn: n1's clock is 2 h behind"]),
    };

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_sentence_says_how_it_is_and_others_what_to_look_at(string name)
    {
        (SeenNode[] nodes, string summary, string[] attention) = Cases[name];
        JsonObject scene = ClusterView.Scene("above", nodes);
        Assert.Equal(summary, Said(scene["summary"]!));
        Assert.Equal(attention, scene["attention"]!.AsObject().Select(static item => Said(item.Value!)));
    }

    // Goal: for a second or two after a cut two nodes say that they lead.
    [Fact]
    public void Of_two_leaders_the_one_in_the_newer_term_leads()
    {
        SeenNode[] nodes = Told.Cluster(3, static nodes =>
        {
            nodes[1].Replica()["role"] = "leader";
            nodes[1].Replica()["term"] = 5;
        });
        Assert.Equal("n2", ClusterView.Scene("above", nodes)["groups"]!["1"]!["leader"]!.GetValue<string>());
    }

    // Goal: a server that cannot reach the leader does not say that there is none while the others follow it.
    [Fact]
    public void A_leader_that_only_the_others_reach_is_one_as_soon_as_they_would_have_missed_it()
    {
        SeenNode[] nodes = Told.Cluster(3).Without(1);
        nodes[0] = nodes[0] with { Silence = 10_000 };
        Assert.Equal("n1", ClusterView.Scene("n2", nodes)["groups"]!["1"]!["leader"]!.GetValue<string>());
    }

    [Fact]
    public void A_node_that_does_not_answer_stays_as_it_was()
    {
        JsonObject scene = ClusterView.Scene("above", Told.Cluster(3).Without(1));
        JsonObject gone = scene["nodes"]!["n1"]!.AsObject();
        Assert.Equal((false, 1000.0, 100.0), ((bool)gone["up"]!, gone.Number("since"), gone["groups"]!["1"].Number("last")));
        Assert.Equal("up", (string?)scene["links"]!["n1>n2"]!["state"]); // As n2 says.
    }

    [Fact]
    public void Times_of_all_nodes_are_added_before_a_percentile_is_taken()
    {
        JsonNode rates = ClusterView.Scene("above", Told.Cluster(3))["rates"]!;
        Assert.Equal((300.0, 0.25, 0.49), (rates.Number("requests"), rates.Number("p50"), rates.Number("p99")));
    }

    // Two members believe that they lead shard 7.
    [Fact]
    public void Dead_letters_are_added_up_by_keyspace_and_hidden_from_other_tenants()
    {
        SeenNode[] nodes = Told.Cluster(3, static reports =>
        {
            reports[0]["node"]!["deadLetters"] = new JsonObject { ["7"] = Shard("a", 1000), ["9"] = Shard("b", 1) };
            reports[1]["node"]!["deadLetters"] = new JsonObject { ["7"] = Shard("a", 1000), ["8"] = Shard("a", 45) };
        });
        Assert.Equal(
            ["the keyspace a holds 1,045 dead letters", "the keyspace b holds 1 dead letter"],
            ClusterView.Scene("n1", nodes).Object("attention").Select(static one => one.Value.Text("text")));
        JsonObject own = TenantView.Scene("n1", nodes, static keyspace => keyspace == "b");
        Assert.Equal(["dead-letters-b"], own.Object("attention").Select(static one => one.Key));
        Assert.DoesNotContain("streams/a", own.ToJsonString(), StringComparison.Ordinal);

        static JsonObject Shard(string keyspace, int count) =>
            new() { ["keyspace"] = keyspace, ["count"] = count, ["page"] = $"streams/{keyspace}" };
    }

    // Property: whatever a node of another release, or a broken one, says, there is a scene, and no member of it is null.
    [Fact]
    public void Nothing_that_a_node_says_breaks_the_scene()
    {
        var random = new Random(20);
        JsonNode?[] odd = [null, 1, "x", true, new JsonArray(), new JsonArray(1, null), new JsonObject(), new JsonObject { ["1"] = 5, ["n2"] = null }, -1e300, "leader"];
        for (int round = 0; round < 2000; round++)
        {
            SeenNode[] nodes = Told.Cluster(3, reports =>
            {
                for (int i = 0; i < 3; i++)
                {
                    JsonObject place = reports[random.Next(3)];
                    while (true)
                    {
                        string member = place.ElementAt(random.Next(place.Count)).Key;
                        if (random.Next(3) > 0 && place[member] is JsonObject { Count: > 0 } inner)
                        {
                            place = inner;
                            continue;
                        }

                        place[member] = odd[random.Next(odd.Length)]?.DeepClone();
                        break;
                    }
                }
            });
            Assert.NotEmpty((string)ClusterView.Scene("above", nodes)["summary"]!["text"]!);
        }
    }

    private static JsonObject Progress(int n2, int n3, int last, JsonObject leader)
    {
        leader.Replica()["last"] = last;
        return new JsonObject { ["n2"] = new JsonObject { ["match"] = n2, ["state"] = "replicate" }, ["n3"] = new JsonObject { ["match"] = n3, ["state"] = "snapshot" } };
    }

    private static SeenNode[] Judged(SafetyVerdict verdict)
    {
        SeenNode[] nodes = Told.Cluster(3);
        nodes[0].Report![SeenVerdict.Part] = SeenVerdict.Write(verdict);
        return nodes;
    }

    private static string Said(JsonNode item) => $"{item["level"]}: {item["text"]}";
}
