using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>By which operators abort a transaction that hangs (<c>kafka-transactions.sh abort</c>). Here it is aborted everywhere, and its producer shut out.</summary>
internal static class WriteTxnMarkersApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        var results = new List<WriteTxnMarkersResponse.Marker>();
        foreach (WriteTxnMarkersRequest.Marker marker in call.Read<WriteTxnMarkersRequest>().Markers)
        {
            StreamError error = await AbortAsync(call, marker).ConfigureAwait(false);
            TopicOutcome[] topics = [.. marker.Topics.Select(topic => topic.Outcome(() => error))];
            results.Add(new() { ProducerId = marker.ProducerId, Topics = topics });
        }

        call.Reply(new WriteTxnMarkersResponse { Markers = results });
    }

    private static async ValueTask<StreamError> AbortAsync(KafkaCall call, WriteTxnMarkersRequest.Marker marker)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        (long producer, short epoch) = (marker.ProducerId, marker.ProducerEpoch);
        (string? Id, Transaction Transaction) found;
        using (IReadView? view =
            await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false))
        {
            if (view is null) { return StreamError.NotLeaderOrFollower; }
            if (!keyspace.Allows(view, AclOperation.Alter, AclResource.Cluster, Acl.Cluster)
                && !keyspace.Allows(view, AclOperation.ClusterAction, AclResource.Cluster, Acl.Cluster))
            {
                return StreamError.ClusterAuthorizationFailed;
            }

            if (marker.Commits) { return StreamError.InvalidRequest; }
            found = TransactionQueries.All(view).Find(each => each.Transaction.Producer == producer);
        }

        if (found.Id is null || found.Transaction.Epoch != epoch) { return StreamError.InvalidProducerEpoch; }

        // A marker for other partitions is a mistake, or is meant for an earlier transaction of this producer.
        if (!found.Transaction.Partitions.Any(IsNamed)) { return StreamError.InvalidTransactionState; }
        var command = new ByteWriter();
        AbortHung.Write(command, found.Id, producer, epoch);
        StreamError[] errors =
            await TransactionCalls.AskAsync(call, found.Id, producer, command).ConfigureAwait(false);

        if (errors[0] == StreamError.None)
        {
            await TurnSender.EndAsync(keyspace, found.Id, call.Session.Gone).ConfigureAwait(false);
        }

        // Admin clients send this request to the leader of a partition, and retry only the errors of a leader.
        return errors[0] == StreamError.CoordinatorNotAvailable ? StreamError.NotLeaderOrFollower : errors[0];

        bool IsNamed(TransactionPartition partition) =>
            marker.Topics.Any(topic => topic.Name == partition.Topic && topic.Partitions.Contains(partition.Place));
    }
}
