using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Lists transactional ids, by state, producer or the age of their open transaction.</summary>
internal static class ListTransactionsApi
{
    // Only a sharded keyspace has PrepareCommit and PrepareAbort. The last two states never occur.
    private static readonly string[] KnownStates =
        [.. Enum.GetNames<TransactionState>(), "PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead"];

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ListTransactionsRequest request = call.Read<ListTransactionsRequest>();
        HashSet<string> states = [.. request.States];
        HashSet<long> producers = [.. request.ProducerIds];
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        (StreamError error, bool isListed) = Listings.Decide(call, view);
        long now = call.Session.Keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
        List<(string Id, Transaction Transaction)> all = !isListed ? [] : TransactionQueries.All(view!)
            .FindAll(each => Matches(each.Transaction) && call.May(view!, AclResource.TransactionalId, each.Id));
        call.Reply(new ListTransactionsResponse
        {
            Error = error,
            UnknownStates = [.. request.States.Except(KnownStates)],
            Transactions = all.Lazily(static each => new ListTransactionsResponse.Transaction
            {
                Id = each.Id,
                ProducerId = each.Transaction.Producer,
                State = each.Transaction.StateName,
            }),
        });

        bool Matches(Transaction each) => (states.Count == 0 || states.Contains(each.StateName))
            && (producers.Count == 0 || producers.Contains(each.Producer))
            && (request.MinDurationMs < 0
                || (each.State == TransactionState.Ongoing && now - each.BegunTime > request.MinDurationMs));
    }
}
