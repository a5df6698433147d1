using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Offsets that a consumer group has once the transaction is committed.</summary>
internal static class TxnOffsetCommitApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string id = call.About(AclResource.TransactionalId, request.String());
        string group = request.String();
        long producer = request.Int64();
        short epoch = request.Int16();
        MemberClaim who = call.Version >= 3 ? new(request.Int32(), request.String(), request.NullableString()) : new(-1, "", null);
        List<(string Topic, List<ToldOffset> Offsets)> topics = request.List(from =>
        {
            string topic = from.String();
            List<ToldOffset> offsets = from.List(each =>
            {
                var offset = new ToldOffset(topic, each.Int32(), each.Int64(), call.Version >= 2 ? each.Int32() : -1, each.NullableString() ?? "");
                each.Tags();
                return offset;
            });
            from.Tags();
            return (topic, offsets);
        });
        ToldOffset[] all = [.. topics.SelectMany(static topic => topic.Offsets)];
        var command = new ByteWriter();
        StageOffsets.Write(command, id, producer, epoch, call.Session.Heard.Of(producer), group, who, all);
        StreamError[] errors = group.Length == 0
            ? [.. all.Select(static _ => StreamError.InvalidGroupId)]
            : await TransactionCalls.AskAsync(call, id, producer, command, all.Length).ConfigureAwait(false);
        call.Answer.Int32(0);

        // Clients do not retry CONCURRENT_TRANSACTIONS here, and Java clients that send a version below 2 may not
        // retry COORDINATOR_LOAD_IN_PROGRESS either (KAFKA-7296).
        StreamError retry =
            call.Version >= 2 ? StreamError.CoordinatorLoadInProgress : StreamError.CoordinatorNotAvailable;
        TopicErrors.Write(call, [.. topics.Select(static topic => (topic.Topic, topic.Offsets.ConvertAll(static offset => offset.Partition)))],
            errors.Select(error => error == StreamError.ConcurrentTransactions ? retry : error));
        call.Answer.Tags();
    }
}
