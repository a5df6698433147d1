using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Serves the members of the consumer protocol (KIP-848).</summary>
internal static class ConsumerGroupHeartbeatApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ConsumerGroupHeartbeatRequest request = call.Read<ConsumerGroupHeartbeatRequest>();
        string group = call.About(AclResource.Group, request.GroupId);
        KafkaKeyspace keyspace = call.Session.Keyspace;
        ConsumerReply reply = await BeatAsync(call, request).ConfigureAwait(false);
        if (reply.Error == StreamError.None) { keyspace.Connected()?.NoteMember(call.Session, reply.Member); }
        reply = await SubscriptionResolver.RefreshAsync(call, group, reply).ConfigureAwait(false);
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        if (view is null) { reply = new(StreamError.CoordinatorNotAvailable); }
        call.Reply(new ConsumerGroupHeartbeatResponse
        {
            Error = reply.Error,
            ErrorMessage = Explain(reply.Error),
            MemberId = reply.Error == StreamError.None ? reply.Member : null,
            MemberEpoch = reply.Epoch,
            HeartbeatIntervalMs = reply.Interval,
            Assigned = reply.Epoch <= 0 ? null : new()
            {
                Topics = GroupRequests.ByTopic(call, view!, reply.Assigned).ConvertAll(static topic =>
                    new ConsumerGroupHeartbeatRequest.Topic { TopicId = topic.Id, Partitions = topic.Indexes }),
            },
        });
    }

    private static async ValueTask<ConsumerReply> BeatAsync(KafkaCall call, ConsumerGroupHeartbeatRequest request)
    {
        // Clients send these fields only when they change.
        bool isBare = request is
        { MemberEpoch: > 0, RebalanceTimeoutMs: < 0, RackId: null, Assignor: null, TopicRegex: null, TopicNames: null };
        var who = new MemberClaim(request.MemberEpoch, request.MemberId, request.InstanceId);
        ConsumerReply? reply = null;
        if (isBare && await IdleCalls.TryBeatAsync(call, request.GroupId, who.Id, IsSteady).ConfigureAwait(false))
        {
            return reply!;
        }

        reply = await ProposeAsync(call, request).ConfigureAwait(false);
        if (isBare && reply.Error == StreamError.None && reply.Epoch == who.Generation)
        {
            await IdleCalls.WatchAsync(call, request.GroupId, who.Id, isConsumerProtocol: true).ConfigureAwait(false);
        }

        return reply;

        bool IsSteady(IReadView view, WatchedMember member) =>
            (reply = IdleRequests.ReplyTo(view, member, who, call.Session.ConsumerSessionTimeout)) is not null;
    }

    private static async ValueTask<ConsumerReply> ProposeAsync(KafkaCall call, ConsumerGroupHeartbeatRequest request)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        var command = new ByteWriter();
        using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false))
        {
            StreamError refusal = view is null ? StreamError.CoordinatorNotAvailable : Check(call, request);
            if (refusal != StreamError.None) { return new(refusal); }
            ConsumerHeartbeat.Write(command, request.GroupId, ReportOf(call, view!, request));
        }

        (StreamError error, ReadOnlyMemory<byte> reply) =
            await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
        return error == StreamError.None ? ConsumerReply.Read(reply.Span) : new(error);
    }

    private static StreamError Check(KafkaCall call, ConsumerGroupHeartbeatRequest request)
    {
        if (call.Session.Keyspace.Node.Level < FeatureLevel.Kafka4) { return StreamError.UnsupportedVersion; }

        // From version 1, the client chooses its member id (KIP-1082).
        if (call.Version >= 1 && request.MemberId.Length == 0) { return StreamError.InvalidRequest; }
        if (request.TopicNames?.Count > ConsumerSubscription.MaxTopics) { return StreamError.GroupMaxSizeReached; }
        return request.TopicRegex is { Length: > 0 } pattern && TopicPattern.Parse(pattern) is null
            ? StreamError.InvalidRegularExpression
            : StreamError.None;
    }

    private static ConsumerReport ReportOf(KafkaCall call, IReadView view, ConsumerGroupHeartbeatRequest request)
    {
        bool joins = request.MemberEpoch == ConsumerReport.Joins;
        return new(new MemberClaim(request.MemberEpoch, request.MemberId, request.InstanceId))
        {
            ClientId = joins ? call.Session.ClientId : "",
            Host = joins ? GroupRequests.HostOf(call.Session) : "",
            RebalanceTimeout = request.RebalanceTimeoutMs,
            SessionTimeout = call.Session.ConsumerSessionTimeout,
            Rack = request.RackId,
            Assignor = request.Assignor,
            Pattern = request.TopicRegex,
            Names = request.TopicNames?.ToImmutableArray(),
            Owned = request.Owned?.SelectMany(Partitions).ToImmutableArray(),
        };

        // A stored topic is not looked up: a view that lags would make its partitions look revoked.
        IEnumerable<GroupPartition> Partitions(ConsumerGroupHeartbeatRequest.Topic topic)
        {
            uint number = call.Session.Keyspace.TopicIds.NumberOf(topic.TopicId);
            string name = number == 0 ? call.Session.Keyspace.TopicIds.NameOf(view, topic.TopicId) ?? "" : "";
            return topic.Partitions.Select(index => new GroupPartition(name, number, index));
        }
    }

    private static string? Explain(StreamError error) => error switch
    {
        StreamError.UnsupportedVersion =>
            "The consumer protocol needs a cluster whose upgrade is complete. Until then, use group.protocol=classic.",
        StreamError.InvalidRequest =>
            "A heartbeat needs a group id, a member id and a valid epoch. A join also needs a subscription and a "
            + "rebalance timeout, and must own no partitions.",
        StreamError.UnsupportedAssignor => "The assignor is not supported. Use uniform or range.",
        StreamError.InvalidRegularExpression =>
            "The subscription is not a valid RE2 regular expression, or is too complex.",
        StreamError.GroupIdNotFound =>
            "The group has classic members that are not plain consumers. Stop them, or use another group id.",
        StreamError.GroupMaxSizeReached => "The group has too many members, or their subscriptions are too large.",
        StreamError.UnreleasedInstanceId =>
            "Another member has this group.instance.id. It must leave or time out first.",
        StreamError.FencedMemberEpoch => "The member epoch is not current. Give up all partitions and rejoin.",
        _ => null,
    };
}
