using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Lists transactional ids, by state or producer.</summary>
internal static class ListTransactionsApi
{
    // Only a sharded keyspace has PrepareCommit and PrepareAbort. The last two states never occur.
    private static readonly string[] KnownStates =
        [.. Enum.GetNames<TransactionState>(), "PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead"];

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        List<string> states = request.List(static from => from.String());
        List<long> producers = request.List(static from => from.Int64());
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        (StreamError error, bool isListed) = Listings.Decide(call, view);
        (string Id, Transaction Transaction)[] all = !isListed ? [] : [.. TransactionQueries.All(view!).Where(each =>
            (states.Count == 0 || states.Contains(each.Transaction.StateName)) && (producers.Count == 0 || producers.Contains(each.Transaction.Producer))
            && call.May(view!, AclResource.TransactionalId, each.Id))];
        call.Answer.Int32(0);
        call.WriteError(error);
        call.Answer.List(states.FindAll(static state => !KnownStates.Contains(state)),
            static (to, state) => to.String(state));
        call.Answer.List(all, static (to, each) =>
        {
            to.String(each.Id);
            to.Int64(each.Transaction.Producer);
            to.String(each.Transaction.StateName);
            to.Tags();
        });
        call.Answer.Tags();
    }
}
