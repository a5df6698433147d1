using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Returns committed offsets. The read is linearizable, so a new owner sees every commit.</summary>
internal static class OffsetFetchApi
{
    /// <summary>Serves the request.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        OffsetFetchRequest request = call.Read<OffsetFetchRequest>();
        if (request.Topics is null && call.Version < 2)
        {
            throw new MalformedRequestException("the list of topics is missing");
        }

        IReadOnlyList<OffsetFetchRequest.Group> groups =
            call.Version >= 8 ? request.Groups : [new() { GroupId = request.GroupId, Topics = request.Topics }];
        using IReadView? view = await ReadUnlockedAsync(call, groups).ConfigureAwait(false);
        var response = new OffsetFetchResponse
        {
            Groups = groups.Lazily(group => Fetch(call, view, group, request.RequireStable)),
        };
        if (call.Version < 8 && response.Groups is [var only])
        {
            (response.Topics, response.Error) = (only.Topics, only.Error);
        }

        call.Reply(response);
    }

    private static OffsetFetchResponse.Group Fetch(
        KafkaCall call, IReadView? view, OffsetFetchRequest.Group asked, bool isStable)
    {
        string name = call.About(AclResource.Group, asked.GroupId);
        GroupState? group = view is null ? null : GroupQueries.Find(view, name);
        StreamError error = view is null ? StreamError.CoordinatorNotAvailable
            : call.May(view, AclResource.Group, name) ? CheckMember(view, group, asked)
            : StreamError.GroupAuthorizationFailed;
        if (error != StreamError.None) { group = null; }
        PartitionEpochs? epochs = group is null ? null : new(call.Session.Keyspace, view!);
        IReadOnlyList<TopicPartitions> topics = asked.Topics ?? (group is null ? [] : Committed(call, view!, group));
        return new() { GroupId = name, Error = error, Topics = topics.Lazily(FetchTopic) };

        OffsetFetchResponse.Topic FetchTopic(TopicPartitions topic)
        {
            bool isRefused = error == StreamError.None && !call.May(view!, AclResource.Topic, topic.Name);
            return new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.Lazily(index => isRefused || group is null
                    ? Without(index, isRefused ? StreamError.TopicAuthorizationFailed : error)
                    : Describe(index, Find(topic.Name, index), isStable)),
            };
        }

        GroupOffset? Find(string topic, int index) =>
            GroupQueries.FindOffset(view!, group!.Number, topic, index) is { } offset
                ? offset with { Epoch = epochs!.OfCommit(topic, index, offset.Epoch) }
                : null;
    }

    // If a transaction is about to change the offset, a client that requires stable offsets asks again.
    private static OffsetFetchResponse.Partition Describe(int index, GroupOffset? offset, bool isStable) =>
        isStable && offset is { Pending: > 0 } ? Without(index, StreamError.UnstableOffsetCommit)
        : offset is null ? Without(index, StreamError.None)
        : new()
        {
            Index = index,
            Offset = offset.Offset,
            LeaderEpoch = offset.Epoch,
            Metadata = offset.Metadata,
        };

    private static OffsetFetchResponse.Partition Without(int index, StreamError error) =>
        new() { Index = index, Offset = -1, Metadata = "", Error = error };

    private static List<TopicPartitions> Committed(KafkaCall call, IReadView view, GroupState group) =>
    [
        .. GroupQueries.Offsets(view, group.Number)
            .Where(static each => each.Offset is not { Offset: -1, Metadata: "" }) // Staged, but not committed.
            .GroupBy(static each => each.Topic, static each => each.Partition)
            .Where(topic => call.May(view, AclResource.Topic, topic.Key))
            .Select(static topic => new TopicPartitions { Name = topic.Key, Partitions = [.. topic] }),
    ];

    // Tools and classic members send no epoch.
    private static StreamError CheckMember(IReadView view, GroupState? group, OffsetFetchRequest.Group asked)
    {
        if (group is not { IsConsumerProtocol: true } || asked.MemberEpoch < 0) { return StreamError.None; }
        uint member = GroupQueries.Members(view, group.Number).Find(each => each.Facts.Id == asked.MemberId).Number;
        return member == 0 ? StreamError.UnknownMemberId
            : GroupQueries.ProgressOf(view, group.Number, member).Accepts(asked.MemberEpoch) ? StreamError.None
            : StreamError.StaleMemberEpoch;
    }

    // A transaction across keyspaces that has locked an offset of the group may have committed already.
    private static async ValueTask<IReadView?> ReadUnlockedAsync(
        KafkaCall call, IReadOnlyList<OffsetFetchRequest.Group> groups)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using var wait = new LockWait(keyspace.Node, keyspace.Scheduler);
        do
        {
            IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
            bool isLocked = true;
            try
            {
                isLocked = view is not null && groups.Any(group => call.May(view, AclResource.Group, group.GroupId)
                    && OffsetLocks.Block(view, group.GroupId, isWrite: false));
                if (!isLocked) { return view; }
            }
            finally
            {
                if (isLocked) { view?.Dispose(); }
            }
        }
        while (await wait.PauseAsync(keyspace.Find(), call.Session.Gone).ConfigureAwait(false));
        return null;
    }
}
