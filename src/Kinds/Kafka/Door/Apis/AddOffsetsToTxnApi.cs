using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>A producer says of which consumer group its transaction is going to move offsets.</summary>
internal static class AddOffsetsToTxnApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        string id = call.About(AclResource.TransactionalId, request.String());
        long producer = request.Int64();
        short epoch = request.Int16();
        var command = new ByteWriter();
        EnlistGroup.Write(command, id, producer, epoch, request.String());
        StreamError[] errors = await TransactionCalls.AskAsync(call, id, producer, command).ConfigureAwait(false);
        call.Answer.Int32(0);
        call.WriteError(TransactionCalls.Worded(call, errors[0], fencedFrom: 2));
    }
}
