using System.Net;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What requests about groups have alike.</summary>
internal static class GroupRequests
{
    /// <summary>A request with more offsets becomes several commands, so that it does not hold up others.</summary>
    public const int MaxOffsetsPerCommand = 2_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Proposes a command. Whatever but a lack of rights keeps it from being done, the client is to look for the coordinator again: that is any node which has a leader.</summary>
    public static async ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(KafkaCall call, ByteWriter command)
    {
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
        return (error == StreamError.None || AccessBook.IsRefusal(error) ? error : StreamError.CoordinatorNotAvailable, reply);
    }

    /// <summary>The same for a request that needs a group id. Kafka accepts an empty one only for a few.</summary>
    public static ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(
        KafkaCall call, string group, ByteWriter command) =>
        group.Length == 0 ? new((StreamError.InvalidGroupId, default)) : ProposeAsync(call, command);

    /// <summary>Waits until a view has the answer. What is asked by a command has its effect in the next local view.</summary>
    /// <param name="call">The request. It is not hurried: there is no empty answer.</param>
    /// <param name="group">The group whose news may bring the answer.</param>
    /// <param name="find">Finds it in a view; null if it is not there yet.</param>
    /// <returns>Null if this node cannot know any more, since it has no leader, or the keyspace is gone.</returns>
    public static async ValueTask<T?> WaitAsync<T>(KafkaCall call, string group, Func<IReadView, T?> find)
        where T : class
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        for (bool hasLeader = true; keyspace.Find() is { } shard;)
        {
            (uint, ulong) known;
            using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false))
            {
                if (view is null) { return null; }
                if (find(view) is { } answer) { return answer; }
                known = GroupQueries.MarkOf(view, group);
            }

            using Waiters<string, (uint, ulong)>.Waiter waiter = keyspace.GroupNews.Wait(shard, [(group, known)]);
            using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false))
            {
                if (view is null || GroupQueries.MarkOf(view, group) != known) { continue; }
            }

            await call.Session.WaitAsync(waiter.Arrived, Patience).ConfigureAwait(false);
            if (waiter.Arrived.IsCompleted) { continue; }
            bool hadLeader = hasLeader;
            hasLeader = keyspace.Node.StatusOf(shard) is { Leader.IsNone: false };
            if (!hadLeader && !hasLeader) { return null; }
        }

        return null;
    }

    /// <summary>Gives each partition of a topic the next error code.</summary>
    public static TopicOutcome Outcome(string topic, IEnumerable<int> partitions, Func<StreamError> next) => new()
    {
        Name = topic,
        Partitions = [.. partitions.Select(index => new TopicOutcome.Partition { Index = index, Error = next() })],
    };

    /// <summary>Groups an assignment by topic, and leaves out change topics that no longer exist.</summary>
    public static List<(Guid Id, string Name, int[] Indexes)> ByTopic(
        KafkaCall call, IReadView view, IEnumerable<GroupPartition> partitions) =>
    [
        .. from partition in partitions
           group partition.Index by (partition.Topic, partition.TopicId) into topic
           let ids = call.Session.Keyspace.TopicIds
           let id = topic.Key.TopicId == 0 ? ids.Of(view, topic.Key.Topic) : ids.Of(view, topic.Key.TopicId)
           where id != Guid.Empty
           select (id, topic.Key.Topic, topic.ToArray()),
    ];

    /// <summary>Where a client is, as Kafka's tools show it.</summary>
    public static string HostOf(KafkaSession session) => $"/{(IPEndPoint.TryParse(session.Address, out IPEndPoint? place) ? place.Address : session.Address)}";
}
