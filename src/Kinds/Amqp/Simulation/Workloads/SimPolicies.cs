using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Simulation;

/// <summary>An operator who sets and deletes two policies, which shorten the queues that have a length limit.</summary>
internal static class SimPolicies
{
    public static void Change(QueueWorkload workload, Prng random, long end)
    {
        SimCluster cluster = workload.Cluster;
        if (cluster.Now >= end) { return; }
        (string name, string host) = ($"{workload.Name}-{random.Below(2)}", QueueQueries.DefaultHost);
        string pattern = $"^({string.Join('|', LimitedQueues(workload).Append("none"))})$";
        var limit = FieldTable.Of(("max-length", FieldValue.Of(1L + random.Below(6))));
        var batch = new BatchWriter(host, KvCaller.Nobody);
        if (random.Chance(1, 3)) { batch.DeletePolicy(name); }
        else { batch.SetPolicy(new(host, name, pattern, "queues", random.Below(2), limit)); }
        cluster.ProposeAtLeader(workload.Shard, batch.Finish());
        cluster.After(random.Between(0, 600_000), () => Change(workload, random, end));
    }

    /// <summary>True if each of those queues has the limit of the first policy, or none if there is none.</summary>
    public static bool AreApplied(QueueWorkload workload, IReadView view)
    {
        StandingPolicy? first = Array.Find(
            StandingPolicy.Of(view, QueueQueries.DefaultHost),
            policy => policy.Name.StartsWith(workload.Name, StringComparison.Ordinal));
        return QueueQueries.Queues(view, QueueQueries.DefaultHost)
            .Where(queue => LimitedQueues(workload).Contains(queue.Name))
            .All(queue => queue.Applied?.Arguments.Canonical() == first?.ArgumentsFor("classic").Canonical());
    }

    private static IEnumerable<string> LimitedQueues(QueueWorkload workload) =>
        from queue in workload.Bound where queue.MaxLength is not null select queue.Name;
}
