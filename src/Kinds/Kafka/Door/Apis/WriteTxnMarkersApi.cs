using Quorate.Core;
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
        List<Marker> markers = call.Request.List(static from =>
        {
            var marker = new Marker(from.Int64(), from.Int16(), from.Bool(), from.List(static topic =>
            {
                (string, List<int>) read = (topic.String(), topic.List(static each => each.Int32()));
                topic.Tags();
                return read;
            }));
            from.Int32(); // The coordinator's epoch.
            from.Tags();
            return marker;
        });
        var errors = new Dictionary<Marker, StreamError>();
        foreach (Marker marker in markers) { errors[marker] = await AbortAsync(call, marker).ConfigureAwait(false); }
        call.Answer.List(markers, (to, marker) =>
        {
            to.Int64(marker.Producer);
            TopicErrors.Write(call, marker.Topics, Enumerable.Repeat(errors[marker], marker.Topics.Sum(static topic => topic.Places.Count)));
            to.Tags();
        });
        call.Answer.Tags();
    }

    private static async ValueTask<StreamError> AbortAsync(KafkaCall call, Marker marker)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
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
            found = TransactionQueries.All(view).Find(each => each.Transaction.Producer == marker.Producer);
        }

        if (found.Id is null || found.Transaction.Epoch != marker.Epoch) { return StreamError.InvalidProducerEpoch; }

        // A marker for other partitions is a mistake, or is meant for an earlier transaction of this producer.
        if (!found.Transaction.Partitions.Any(marker.Names)) { return StreamError.InvalidTransactionState; }
        var command = new ByteWriter();
        AbortHung.Write(command, found.Id, marker.Producer, marker.Epoch);
        StreamError[] errors =
            await TransactionCalls.AskAsync(call, found.Id, marker.Producer, command).ConfigureAwait(false);

        if (errors[0] == StreamError.None)
        {
            await TurnSender.EndAsync(keyspace, found.Id, call.Session.Gone).ConfigureAwait(false);
        }

        // Admin clients send this request to the leader of a partition, and retry only the errors of a leader.
        return errors[0] == StreamError.CoordinatorNotAvailable ? StreamError.NotLeaderOrFollower : errors[0];
    }

    private sealed record Marker(
        long Producer, short Epoch, bool Commits, List<(string Topic, List<int> Places)> Topics)
    {
        public bool Names(TransactionPartition partition) =>
            Topics.Exists(topic => topic.Topic == partition.Topic && topic.Places.Contains(partition.Place));
    }
}
