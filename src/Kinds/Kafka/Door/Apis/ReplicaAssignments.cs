using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Validates the brokers that a client chooses for new partitions, as Kafka's controller does. Every broker of the
/// keyspace holds every partition, so a valid choice is always met.
/// </summary>
internal static class ReplicaAssignments
{
    /// <summary>Why the brokers cannot be chosen so; the default if they can.</summary>
    /// <param name="call">The request.</param>
    /// <param name="partitions">The brokers of each new partition.</param>
    public static async ValueTask<Objection> CheckAsync(KafkaCall call, List<IReadOnlyList<int>> partitions)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view =
            await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        if (view is null) { return Objection.Of(StreamError.NotController); }
        BrokerList known = BrokerList.Of(view, keyspace, call.Session.Listener);
        foreach (IReadOnlyList<int> brokers in partitions)
        {
            if (brokers.Count == 0 || brokers.Count != partitions[0].Count)
            {
                return Invalid("Every partition needs the same number of replicas, and at least one.");
            }

            if (brokers.Intersect(known.Replicas).Count() != brokers.Count)
            {
                return Invalid($"Replicas must be distinct brokers among {string.Join(", ", known.Replicas)}.");
            }
        }

        return default;
    }

    /// <summary>Refuses an assignment.</summary>
    public static Objection Invalid(string reason) => new(StreamError.InvalidReplicaAssignment, reason);
}
