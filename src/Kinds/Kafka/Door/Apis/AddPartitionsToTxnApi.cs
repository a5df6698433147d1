using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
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
        (string, int)[] all = [.. topics.SelectMany(static topic => topic.Places.Select(place => (topic.Topic, place)))];
        var command = new ByteWriter();
        EnlistPartitions.Write(command, id, producer, epoch, all);
        StreamError[] errors = await TransactionCalls.AskAsync(call, producer, command, all.Length).ConfigureAwait(false);
        call.Answer.Int32(0);
        TopicErrors.Write(call, topics, errors.Select(error => TransactionCalls.Worded(call, error, fencedFrom: 2)));
    }
}
