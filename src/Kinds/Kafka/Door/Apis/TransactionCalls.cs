using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What requests on transactions have in common.</summary>
internal static class TransactionCalls
{
    /// <summary>Proposes a command on a producer's open transaction, of which the client has heard when it has the answer.</summary>
    /// <param name="call">The request.</param>
    /// <param name="id">The transactional id.</param>
    /// <param name="producer">The producer.</param>
    /// <param name="command">The command.</param>
    /// <param name="things">How many things are asked for: each gets an error, or None.</param>
    public static async ValueTask<StreamError[]> AskAsync(
        KafkaCall call, string id, long producer, ByteWriter command, int things = 1)
    {
        if (id.Length == 0) { return [.. Enumerable.Repeat(StreamError.InvalidRequest, things)]; }
        (StreamError error, ReadOnlyMemory<byte> bytes) = await GroupRequests.ProposeAsync(call, command).ConfigureAwait(false);
        if (error != StreamError.None) { return [.. Enumerable.Repeat(error, things)]; }
        TransactionReply reply = TransactionReply.Read(bytes.Span);
        if (reply.Errors.Any(static each => each is StreamError.None or StreamError.ConcurrentTransactions)) { call.Session.Heard.Note(producer, reply.Turn); }
        return reply.Errors;
    }

    /// <summary>An error in the words of the request's version: newer clients know a word of its own for producers that were shut out.</summary>
    public static StreamError Worded(KafkaCall call, StreamError error, int fencedFrom) =>
        error == StreamError.InvalidProducerEpoch && call.Version >= fencedFrom ? StreamError.ProducerFenced : error;
}
