using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Serves the requests about moving partitions. A partition moves only with its whole shard.</summary>
internal static class ReassignmentsApi
{
    private const string WholeShards =
        "Quorate places whole shards, not single partitions. Use 'quorate shard list' and 'quorate shard move'.";

    /// <summary>Serves ListPartitionReassignments, which reports the partitions of moving shards.</summary>
    public static async ValueTask ListAsync(KafkaCall call)
    {
        ListPartitionReassignmentsRequest request = call.Read<ListPartitionReassignmentsRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        var response = new ListPartitionReassignmentsResponse
        {
            Error = Administration.ClusterError(call, view, StreamError.NotController),
        };
        if (response.Error == StreamError.None)
        {
            var topics = new NamedTopics(view!, call.Session.Keyspace);
            Func<Topic?, int, PlacedGroup?> moveOf = await FindMovesAsync(call.Session.Keyspace).ConfigureAwait(false);
            ILookup<NodeId, int> ids = StreamQueries.Brokers(view!).ToLookup(one => one.Node, one => one.Number);
            response.Topics = [.. (request.Topics ?? topics.All()).Select(List).Where(one => one.Partitions.Count > 0)];

            ListPartitionReassignmentsResponse.Topic List(TopicPartitions topic) => new()
            {
                Name = topic.Name,
                Partitions =
                [
                    .. from index in topic.Partitions.Distinct()
                       where topics.Has(topic.Name, index)
                       let move = moveOf(topics.Find(topic.Name), index)
                       where move is not null
                       select Describe(index, move, ids),
                ],
            };
        }

        call.Reply(response);
    }

    /// <summary>Serves AlterPartitionReassignments. It accepts only the assignment that a partition has.</summary>
    public static async ValueTask AlterAsync(KafkaCall call)
    {
        AlterPartitionReassignmentsRequest request = call.Read<AlterPartitionReassignmentsRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = Administration.ClusterError(call, view, StreamError.NotController);
        NamedTopics? topics = error == StreamError.None ? new(view!, call.Session.Keyspace) : null;
        PartitionBrokers brokers = await PartitionBrokers.ReadAsync(view, call.Session).ConfigureAwait(false);
        Func<Topic?, int, PlacedGroup?> moveOf = await FindMovesAsync(call.Session.Keyspace).ConfigureAwait(false);
        call.Reply(new AlterPartitionReassignmentsResponse
        {
            Error = error,
            Topics = request.Topics.Lazily(topic => new ExplainedOutcome
            {
                Name = topic.Name,
                Partitions = topic.Partitions.Lazily(one => Alter(topic.Name, one.Index, one.Replicas).For(one.Index)),
            }),
        });

        Objection Alter(string topic, int index, IReadOnlyList<int>? replicas) =>
            topics is null ? Objection.Of(error)
            : !topics.Has(topic, index) ? new(StreamError.UnknownTopicOrPartition, null)
            : moveOf(topics.Find(topic), index) is not null ? ReplicaAssignments.Invalid(WholeShards)
            : replicas is null ? new(StreamError.NoReassignmentInProgress, null)
            : replicas.SequenceEqual(brokers.Of(topics.Find(topic), index).Replicas) ? default
            : ReplicaAssignments.Invalid(WholeShards);
    }

    // A member that has never held the keyspace has no broker id yet, and is left out.
    private static ListPartitionReassignmentsResponse.Partition Describe(
        int index, PlacedGroup move, ILookup<NodeId, int> ids)
    {
        return new()
        {
            Index = index,
            Replicas = [.. move.Voters.Union(move.Joining).Union(move.Leaving).SelectMany(node => ids[node]).Order()],
            Adding = [.. move.Joining.SelectMany(node => ids[node])],
            Removing = [.. move.Leaving.SelectMany(node => ids[node])],
        };
    }

    private static async ValueTask<Func<Topic?, int, PlacedGroup?>> FindMovesAsync(KafkaKeyspace keyspace)
    {
        PlacementReport? report = await keyspace.Node.PlacementsAsync().ConfigureAwait(false);
        Dictionary<ShardId, PlacedGroup> moving =
            report?.Groups().Where(static one => one.IsMoving).ToDictionary(static one => one.Shard.Shard) ?? [];
        (Keyspace? sharded, ShardId first) = (keyspace.Sharded, keyspace.Find() ?? default);
        return (topic, index) => moving.GetValueOrDefault(
            sharded is null || topic is null ? first : PartitionSlots.ShardOf(sharded, topic.Partitions[index]));
    }
}
