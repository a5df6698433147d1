using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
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
        IReadOnlyList<string> ids = call.Read<DescribeTransactionsRequest>().TransactionalIds;
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        call.Reply(new DescribeTransactionsResponse { Transactions = ids.Lazily(id => Describe(call, view, id)) });
    }

    private static DescribeTransactionsResponse.Transaction Describe(KafkaCall call, IReadView? view, string id)
    {
        bool isRefused = view is not null && !call.May(view, AclResource.TransactionalId, id);
        Transaction? found = view is null || isRefused ? null : TransactionQueries.Find(view, id);
        IEnumerable<TopicPartitions>? topics = found?.Partitions
            .GroupBy(static partition => partition.Topic, static partition => partition.Place)
            .Where(topic => call.May(view!, AclResource.Topic, topic.Key))
            .Select(static topic => new TopicPartitions { Name = topic.Key, Partitions = [.. topic] });
        return new()
        {
            Error = view is null ? StreamError.CoordinatorNotAvailable
                : isRefused ? StreamError.TransactionalIdAuthorizationFailed
                : found is null ? StreamError.TransactionalIdNotFound : StreamError.None,
            Id = id,
            State = found?.StateName ?? "",
            TimeoutMs = (int)(found?.Patience ?? 0),
            StartTime = found is { State: TransactionState.Ongoing } ? found.BegunTime : -1,
            ProducerId = found?.Producer ?? -1,
            ProducerEpoch = found?.Epoch ?? -1,
            Topics = [.. topics ?? []],
        };
    }
}
