using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Commits or aborts a transaction.</summary>
internal static class EndTxnApi
{
    /// <summary>Serves it. Who has not heard of the transaction at this connection is told to ask again: then he is there, and not what is left of a request that he has given up.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        EndTxnRequest request = call.Read<EndTxnRequest>();
        string id = call.About(AclResource.TransactionalId, request.TransactionalId);
        (long producer, short epoch) = (request.ProducerId, request.ProducerEpoch);
        call.Session.AwaitedOffsets = null;
        var command = new ByteWriter();
        long heard = call.Session.Heard.Of(producer);
        bool needsOneShard = request.Commits && CommitOrder.ReliesOnOneShard(call.Session.Keyspace);
        bool isReady = !request.Commits || await CommitOrder
            .BeginAsync(call.Session.Keyspace, id, command, call.Session.Gone).ConfigureAwait(false);
        EndTransaction.Write(command, id, producer, epoch, heard, request.Commits);
        if (needsOneShard) { EndTransaction.RequireOneShard(command); }
        StreamError[] errors = [StreamError.CoordinatorNotAvailable];
        if (isReady) { errors = await TransactionCalls.AskAsync(call, id, producer, command).ConfigureAwait(false); }
        if (errors[0] == StreamError.None
            && !await TurnSender.EndAsync(call.Session.Keyspace, id, call.Session.Gone).ConfigureAwait(false))
        {
            errors[0] = StreamError.CoordinatorNotAvailable; // The outcome is decided. The retry waits for the markers.
        }

        call.Reply(new EndTxnResponse { Error = TransactionCalls.Worded(call, errors[0], fencedFrom: 2) });
    }
}
