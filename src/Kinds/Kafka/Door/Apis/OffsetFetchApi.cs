using Quorate.Core;
using Quorate.FrontDoors.Transactions;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells how far a group has come. Always linearizable: who takes over a partition must not begin before the last commit.</summary>
internal static class OffsetFetchApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string name = call.About(AclResource.Group, request.String());
        List<(string Topic, List<int> Partitions)>? asked = request.NullableList(static from =>
        {
            (string, List<int>) topic = (from.String(), from.List(static part => part.Int32()));
            from.Tags();
            return topic;
        });
        if (asked is null && call.Version < 2) { throw new MalformedRequestException("the list of topics is missing"); }
        bool isStable = call.Version >= 7 && request.Bool();
        using IReadView? view = await ReadUnlockedAsync(call, name).ConfigureAwait(false);
        StreamError error = view is null ? StreamError.CoordinatorNotAvailable : call.May(view, AclResource.Group, name) ? StreamError.None : StreamError.GroupAuthorizationFailed;
        GroupState? group = error != StreamError.None ? null : GroupQueries.Find(view!, name);
        IEnumerable<(string Topic, int Partition, GroupOffset? Offset)> found = asked is not null
            ? asked.SelectMany(topic => topic.Partitions.Select(part => (topic.Topic, part, group is null ? null : GroupQueries.FindOffset(view!, group.Number, topic.Topic, part))))
            : group is null ? [] : GroupQueries.Offsets(view!, group.Number).Where(each => call.May(view!, AclResource.Topic, each.Topic))
                .Where(static each => each.Offset is not { Offset: -1, Metadata: "" }) // Staged, but not committed.
                .Select(static each => (each.Topic, each.Partition, (GroupOffset?)each.Offset));

        WireWriter answer = call.Answer;
        if (call.Version >= 3) { answer.Int32(0); }
        answer.List([.. found.GroupBy(static each => each.Topic)], (to, topic) =>
        {
            bool isRefused = error == StreamError.None && !call.May(view!, AclResource.Topic, topic.Key);
            to.String(topic.Key);
            to.List([.. topic], (_, each) =>
            {
                bool isAwaited = isStable && each.Offset is { Pending: > 0 }; // A transaction is about to change it: the client asks again.
                GroupOffset? offset = isAwaited || isRefused ? null : each.Offset;
                to.Int32(each.Partition);
                to.Int64(offset?.Offset ?? -1);
                if (call.Version >= 5) { to.Int32(offset?.Epoch ?? -1); }
                to.String(offset?.Metadata ?? "");
                call.WriteError(isRefused ? StreamError.TopicAuthorizationFailed : isAwaited ? StreamError.UnstableOffsetCommit : error);
                to.Tags();
            });
            to.Tags();
        });
        if (call.Version >= 2) { call.WriteError(error); }
        answer.Tags();
    }

    // A transaction across keyspaces that has locked an offset of the group may have committed already.
    private static async ValueTask<IReadView?> ReadUnlockedAsync(KafkaCall call, string group)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using var wait = new LockWait(keyspace.Node, keyspace.Scheduler);
        do
        {
            IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
            bool isLocked = true;
            try
            {
                isLocked = view is not null && call.May(view, AclResource.Group, group)
                    && OffsetLocks.Block(view, group, isWrite: false);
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
