using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells of transactional ids whose they are, and what they have under way.</summary>
internal static class DescribeTransactionsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<string> ids = call.Request.List(static from => from.String());
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        call.Answer.Int32(0);
        call.Answer.List(ids, (to, id) =>
        {
            bool isRefused = view is not null && !call.May(view, AclResource.TransactionalId, id);
            Transaction? found = view is null || isRefused ? null : TransactionQueries.Find(view, id);
            call.WriteError(view is null ? StreamError.CoordinatorNotAvailable : isRefused ? StreamError.TransactionalIdAuthorizationFailed : found is null ? StreamError.TransactionalIdNotFound : StreamError.None);
            to.String(id);
            to.String(found?.StateName ?? "");
            to.Int32((int)(found?.Patience ?? 0));
            to.Int64(found is { State: TransactionState.Ongoing } ? found.BegunTime : -1);
            to.Int64(found?.Producer ?? -1);
            to.Int16(found?.Epoch ?? -1);
            IGrouping<string, TransactionPartition>[]? topics = found?.Partitions
                .GroupBy(static partition => partition.Topic)
                .Where(topic => call.May(view!, AclResource.Topic, topic.Key)).ToArray();
            to.List(topics ?? [], static (each, topic) =>
            {
                each.String(topic.Key);
                each.List(topic.ToArray(), static (place, partition) => place.Int32(partition.Place));
                each.Tags();
            });
            to.Tags();
        });
        call.Answer.Tags();
    }
}
