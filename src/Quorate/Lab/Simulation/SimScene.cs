using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.Simulation;
using Quorate.StateMachines;

namespace Quorate.Lab.Simulation;

/// <summary>Shows a simulated cluster in the shape that real nodes have (Dashboard.md), seen from above. What nodes tell of themselves stays known when they are dead.</summary>
/// <param name="play">The run.</param>
/// <param name="watch">Looks on.</param>
internal sealed class SimScene(SimPlay play, SimWatch watch)
{
    private const int MostMessages = 200;
    private const int MostEntries = 64;

    private static readonly string Group = Text((long)ShardId.First.Value);

    private readonly (JsonObject? Report, long At)[] _known = new (JsonObject?, long)[play.Run.Cluster.Nodes.Length];

    private ImmutableArray<SimNode> Nodes => play.Run.Cluster.Nodes;

    private long Now => play.Run.Now;

    /// <summary>The scene as of now; a new object.</summary>
    /// <param name="withMessages">Messages between nodes can be seen.</param>
    public JsonObject Make(bool withMessages)
    {
        JsonObject scene = ClusterView.Scene("above", [.. Nodes.Select(See)]);
        scene.Remove("rates"); // Those of its clients are in the load.
        foreach (SimNode node in Nodes)
        {
            JsonObject shown = scene["nodes"]![SimSteps.NameOf(node)]!.AsObject();
            shown["faults"] = Faults(node);
            if (shown.ContainsKey("since")) { shown["since"] = _known[node.Index].At / 1000; }
        }

        scene["links"] = Links();
        scene["events"] = new JsonObject(watch.Events.Select(seen => Pair(seen.Number, new JsonObject
        {
            ["at"] = (seen.At - play.Run.Began) / 1000,
            ["node"] = SimSteps.NameOf(Nodes[seen.Node]),
            ["name"] = seen.What,
            ["level"] = seen.What is "kill" or "crash" or "fatal" ? "warning" : "info",
            ["text"] = seen.Detail,
        })));
        scene["steps"] = new JsonObject(play.Deeds.Select(static (deed, i) => Pair(i + 1, Step(deed))));
        if (withMessages) { scene["messages"] = new JsonObject(watch.Messages(Now + play.Run.Began).TakeLast(MostMessages).Select(frame => Pair(frame.Number, Message(frame)))); }
        play.Run.AddTo(scene);
        return scene;
    }

    private SeenNode See(SimNode node)
    {
        bool isUp = node.Core is not null && !node.IsPaused;
        if (isUp && node.Core!.StatusOf(ShardId.First) is { } status) { _known[node.Index] = (Report(node, status), Now); }
        (JsonObject? report, long at) = _known[node.Index];
        return new(SimSteps.NameOf(node), isUp, report) { Silence = (Now - at) / 1000, Clock = node.Clock.WallMillis - (play.Run.Cluster.Now / 1000) };
    }

    private JsonObject Report(SimNode node, ShardStatus status)
    {
        var replica = new JsonObject
        {
            ["role"] = status.Role switch { Role.Leader => "leader", Role.Follower => "follower", _ => "candidate" },
            ["term"] = status.Term.Value,
            ["last"] = status.LastIndex.Value,
            ["commit"] = status.Commit.Value,
            ["applied"] = status.Applied.Value,
        };
        if (node.Core!.DetailOf(ShardId.First, MostEntries) is { } detail)
        {
            replica["tail"] = new JsonArray([.. detail.Tail.Select(static entry => (JsonNode)new JsonArray(entry.Index.Value, entry.Term.Value, entry.Bytes))]);
        }

        if (status.Members.FirstOrDefault(member => member.Replica == status.Vote) is { Replica.IsNone: false } vote) { replica["vote"] = NameOf(vote.Node); }
        var group = new JsonObject
        {
            ["keyspace"] = "default",
            ["kind"] = Catalog.KeyValue.Name,
            ["members"] = new JsonArray([.. status.Members.Select(member => (JsonNode)NameOf(member.Node))]),
            ["learners"] = new JsonArray(),
            ["bytes"] = status.DiskBytes,
        };
        if (status.LeaderNode != NodeId.None) { group["leader"] = NameOf(status.LeaderNode); }
        return new JsonObject { ["node"] = new JsonObject { ["groups"] = new JsonObject { [Group] = replica } }, ["groups"] = new JsonObject { [Group] = group } };
    }

    private JsonObject Faults(SimNode node)
    {
        var faults = new JsonObject();
        if (node.IsPaused) { faults["paused"] = true; }
        if (node.ExtraSyncMicros > 0) { faults["slowDisk"] = node.ExtraSyncMicros / 1000; }
        if (node.Clock.OffsetMillis != 0) { faults["clock"] = node.Clock.OffsetMillis; }
        if (node.Clock.RatePercent != 100) { faults["clockRate"] = node.Clock.RatePercent; }
        if (play.Run.LosesAnswers(node.Index)) { faults["losesAnswers"] = true; }
        return faults;
    }

    private JsonObject Links()
    {
        var links = new JsonObject();
        foreach (SimNode from in Nodes)
        {
            foreach (SimNode to in Nodes.Where(to => to != from))
            {
                (bool isCut, long extra, long perSecond) = play.Run.Cluster.Network.StateOf(from.Index, to.Index);
                string state = isCut ? "cut" : perSecond > 0 ? "thin" : extra > 0 ? "slow" : from.Core is not null && to.Core is not null ? "up" : "down";
                var link = new JsonObject { ["state"] = state };
                if (extra > 0) { link["delay"] = extra / 1000; }
                links[$"{SimSteps.NameOf(from)}>{SimSteps.NameOf(to)}"] = link;
            }
        }

        return links;
    }

    private static JsonObject Step(SimDeed deed)
    {
        JsonObject json = deed.Step.ToJson();
        json["text"] = deed.Text;
        if (!deed.Who.IsEmpty) { json["was"] = new JsonArray([.. deed.Who.Select(static name => (JsonNode)name)]); }
        return json;
    }

    private JsonObject Message(SimFrame frame)
    {
        var message = new JsonObject
        {
            ["from"] = SimSteps.NameOf(Nodes[frame.From]),
            ["to"] = SimSteps.NameOf(Nodes[frame.To]),
            ["kind"] = KindOf(frame.Message.Kind),
            ["term"] = frame.Message.Term,
            ["text"] = frame.Message.Text,
            ["sent"] = Seconds(frame.SentAt),
        };
        if (frame.ArrivesAt != SimFrame.Held) { message["arrives"] = Seconds(frame.ArrivesAt); }
        if (frame.IsLost) { message["lost"] = true; }
        return message;
    }

    // As people say it; what answers something is a reply.
    private static string KindOf(string kind) => kind switch
    {
        "AppendEntries" => "append",
        "AppendEntriesReply" => "append reply",
        "Heartbeat" => "heartbeat",
        "HeartbeatReply" => "heartbeat reply",
        "RequestVote" => "vote request",
        "Vote" => "vote reply",
        "RequestPreVote" => "pre-vote request",
        "PreVote" => "pre-vote reply",
        "ReadIndexRequest" => "read index request",
        "ReadIndexReply" => "read index reply",
        "InstallSnapshot" or "SnapshotOffer" or "SnapshotChunk" => "snapshot",
        "SnapshotProgress" => "snapshot reply",
        "Forward" => "forwarded write",
        _ => kind,
    };

    private double Seconds(long micros) => Math.Round((micros - play.Run.Began) / 1e6, 6);

    private string NameOf(NodeId id) => SimSteps.NameOf(Nodes.First(node => node.Id == id));

    private static KeyValuePair<string, JsonNode?> Pair(long number, JsonObject value) => new(Text(number), value);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
