using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Gives a producer its id: with it, repeated batches are stored once. One with a transactional id shuts out whoever used that before.</summary>
internal static class InitProducerIdApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        InitProducerIdRequest request = call.Read<InitProducerIdRequest>();
        string? id = request.TransactionalId;
        if (id is not null) { call.About(AclResource.TransactionalId, id); }
        int patience = request.TransactionTimeoutMs;
        (long Producer, short Epoch) asker = (request.ProducerId, request.ProducerEpoch);
        (StreamError error, long producer, short epoch) =
            asker.Producer == -1 != (asker.Epoch == -1) ? (StreamError.InvalidRequest, -1, -1)
            : id is null ? await NewAsync(call).ConfigureAwait(false)
            : patience is <= 0 or > TakeTransactionalId.MostPatience ? (StreamError.InvalidTransactionTimeout, -1, -1)
            : await TakeAsync(call, id, patience, asker).ConfigureAwait(false);
        error = TransactionCalls.Worded(call, error, fencedFrom: 4);
        call.Reply(new InitProducerIdResponse { Error = error, ProducerId = producer, ProducerEpoch = epoch });
    }

    private static async ValueTask<(StreamError, long, short)> NewAsync(KafkaCall call)
    {
        var command = new ByteWriter();
        NewProducer.Write(command);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
        if (error == StreamError.None) { return (error, NewProducer.ReadReply(reply.Span), 0); }

        // The stream commands and the dashboard report a full disk. Kafka's clients must get an error that they retry.
        bool reportsDisk = error == StreamError.StorageError && call.Session.ClientId == Listings.CommandLineClientId;
        if (reportsDisk || AccessBook.IsRefusal(error)) { return (error, -1, -1); }
        call.Note(StreamError.CoordinatorNotAvailable);

        // After COORDINATOR_NOT_AVAILABLE, the Java client looks for the coordinator of its transactional id, even if
        // it has none. After this error it simply retries.
        return (StreamError.CoordinatorLoadInProgress, -1, -1);
    }

    private static async ValueTask<(StreamError, long, short)> TakeAsync(KafkaCall call, string id, int patience, (long Producer, short Epoch) asker)
    {
        var command = new ByteWriter();
        TakeTransactionalId.Write(command, id, patience, asker.Producer, asker.Epoch);
        (StreamError error, ReadOnlyMemory<byte> reply) = await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
        if (error != StreamError.None) { return (error, -1, -1); }
        (StreamError Error, long, short) taken = TakeTransactionalId.ReadReply(reply.Span);
        if (taken.Error == StreamError.None)
        {
            // If this fails, the producer's first transaction waits for the markers of its predecessor.
            await TurnSender.EndAsync(call.Session.Keyspace, id, call.Session.Gone).ConfigureAwait(false);
        }

        return taken;
    }
}
