using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Commits the offsets of a group.</summary>
internal static class OffsetCommitApi
{
    // The clients that send this version commit a consumed record with its leader epoch.
    private const short FirstVersionWithReliableEpochs = 8;

    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        OffsetCommitRequest request = call.Read<OffsetCommitRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        var who = new MemberClaim(request.Generation, request.MemberId, request.InstanceId);
        IEnumerable<ToldOffset> offsets = request.Topics.SelectMany(static topic => topic.Partitions.Select(
            each => new ToldOffset(topic.Name, each.Index, each.Offset, each.LeaderEpoch, each.Metadata ?? "")));
        var errors = new Queue<StreamError>();
        StreamError failure = StreamError.None;
        bool isConsumer =
            call.Session.Keyspace.Node.Level >= FeatureLevel.OffsetWriters && !IsReset(call, who, offsets);
        bool isStored = request.RetentionMs <= 0
            && await IsStoredAsync(call, group, who, offsets, isConsumer).ConfigureAwait(false);
        IEnumerable<ToldOffset[]> parts = offsets.Chunk(GroupRequests.MaxOffsetsPerCommand).DefaultIfEmpty([]);
        foreach (ToldOffset[] part in isStored ? [] : parts)
        {
            var command = new ByteWriter();
            CommitOffsets.Write(command, group, who, request.RetentionMs, part, isConsumer);
            (failure, ReadOnlyMemory<byte> reply) =
                await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
            if (failure != StreamError.None) { break; }
            LeaveGroup.ReadReply(reply.Span).ForEach(errors.Enqueue);
        }

        // A commit counts as a heartbeat in a classic group.
        bool isAccepted = isStored || errors.Contains(StreamError.None);
        if (isAccepted && IdleCalls.KeeperOf(call) is { } keeper && keeper.Find(group, who.Id) is { } watched)
        {
            using IReadView? view = call.Session.Keyspace.ReadNow();
            if (view is not null && IdleRequests.IsSteady(view, watched, who)) { keeper.Renew(group, who.Id); }
        }

        IEnumerable<TopicOutcome> topics = request.Topics.Select(
            topic => GroupRequests.Outcome(topic.Name, topic.Partitions.Select(static each => each.Index), Next));
        call.Reply(new OffsetCommitResponse { Topics = [.. topics] });

        StreamError Next() => !errors.TryDequeue(out StreamError error) ? failure
            : error == StreamError.StaleMemberEpoch && call.Version < 9 ? StreamError.IllegalGeneration : error;
    }

    // A consumer that assigns its own partitions has no generation either, so only the epoch tells it from a tool.
    private static bool IsReset(KafkaCall call, MemberClaim who, IEnumerable<ToldOffset> offsets) =>
        who.Generation < 0 && (call.Session.ClientId == Listings.CommandLineClientId
            || (call.Version >= FirstVersionWithReliableEpochs && offsets.All(static told => told.Epoch < 0)));

    // An idle consumer with auto-commit sends the same offsets again and again.
    private static ValueTask<bool> IsStoredAsync(
        KafkaCall call, string group, MemberClaim who, IEnumerable<ToldOffset> offsets, bool isConsumer)
    {
        WatchedMember? watched = IdleCalls.KeeperOf(call)?.Find(group, who.Id);
        return watched is null && !who.IsNone ? default : IdleCalls.HoldsAsync(call, group, (view, clock) =>
            IdleRequests.IsCommitted(view, group, who, watched, offsets, clock, isConsumer) && offsets.All(told =>
                call.Session.Keyspace.Allows(view, AclOperation.Read, AclResource.Topic, told.Topic)));
    }
}
