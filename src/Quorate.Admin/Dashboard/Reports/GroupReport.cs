using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>What a node tells of its replica of a group.</summary>
internal static class GroupReport
{
    /// <summary>Entries that are told of, without their contents.</summary>
    public const int TailEntries = 64;

    // A follower that was heard of lately is no news each time.
    private const long LongSilence = 1000;

    /// <summary>The replica as the state has it.</summary>
    public static JsonObject Replica(ShardStatus group, ShardDetail? detail, MemberNames names)
    {
        var replica = new JsonObject
        {
            ["role"] = group.IsLearner ? "learner" : group.Role switch { Role.Leader => "leader", Role.Follower => "follower", _ => "candidate" },
            ["term"] = group.Term.Value,
            ["last"] = group.LastIndex.Value,
            ["commit"] = group.Commit.Value,
            ["applied"] = group.Applied.Value,
        };
        if (group.Members.FirstOrDefault(member => member.Replica == group.Vote) is { Replica.IsNone: false } vote) { replica["vote"] = names[vote.Node]; }
        if (detail is null) { return replica; }
        if (!detail.Followers.IsEmpty)
        {
            replica["progress"] = new JsonObject(detail.Followers.Select(follower => KeyValuePair.Create(names[follower.Node], (JsonNode?)Progress(follower))));
        }

        if (!detail.Tail.IsEmpty) { replica["last"] = detail.Tail[^1].Index.Value; } // Looked at later than the status: both shall be of one moment.
        replica["tail"] = new JsonArray([.. detail.Tail.Select(static entry => new JsonArray(entry.Index.Value, entry.Term.Value, entry.Bytes))]);
        return replica;
    }

    private static JsonObject Progress(FollowerDetail follower)
    {
        var progress = new JsonObject
        {
            ["match"] = follower.Match.Value,
            ["next"] = follower.Next.Value,
            ["state"] = follower.State switch { ProgressState.Probe => "probe", ProgressState.Replicate => "replicate", _ => "snapshot" },
            ["inFlight"] = follower.InFlightBytes,
        };
        if (follower.SilenceMilliseconds is null) { progress["heard"] = false; }
        else if (follower.SilenceMilliseconds > LongSilence)
        {
            progress["heard"] = follower.SilenceMilliseconds / 1000 * 1000;
        }

        return progress;
    }
}
