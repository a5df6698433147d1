using Quorate.Core;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>A producer says where its transaction is going to write.</summary>
internal static class AddPartitionsToTxnApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string id = call.About(AclResource.TransactionalId, request.String());
        long producer = request.Int64();
        short epoch = request.Int16();
        List<(string Topic, List<int> Places)> topics = request.List(static from => (from.String(), from.List(static each => each.Int32())));
        (string Topic, int Place)[] all =
            [.. topics.SelectMany(static topic => topic.Places.Select(place => (topic.Topic, place)))];
        var command = new ByteWriter();
        EnlistPartitions.Write(command, id, producer, epoch, all);
        StreamError[] errors =
            await TransactionCalls.AskAsync(call, id, producer, command, all.Length).ConfigureAwait(false);
        if (errors is [StreamError.None, ..]
            && !await TurnSender.OpenAsync(call.Session, id, producer, epoch, all).ConfigureAwait(false))
        {
            Array.Fill(errors, StreamError.ConcurrentTransactions);
        }

        call.Answer.Int32(0);
        TopicErrors.Write(call, topics, errors.Zip(all, (error, each) => Worded(call, error, each.Topic)));
    }

    // Clients retry an unknown topic without end, and no producer can ever write to the changes of a keyspace.
    // They get the error that Kafka returns for its internal topics.
    private static StreamError Worded(KafkaCall call, StreamError error, string topic) =>
        error == StreamError.UnknownTopicOrPartition && topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal)
            ? StreamError.TopicAuthorizationFailed
            : TransactionCalls.Worded(call, error, fencedFrom: 2);
}
