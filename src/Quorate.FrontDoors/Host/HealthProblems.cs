using Quorate.Core;
using Quorate.FrontDoors.Etcd;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.FrontDoors.Host;

/// <summary>Selects the problems of a node that a health page, the metrics or the dashboard report.</summary>
internal static class HealthProblems
{
    /// <summary>The check that fails while an alarm is raised in a keyspace.</summary>
    public const string Alarm = "alarm";

    /// <summary>The problems of the whole member, and those of one keyspace.</summary>
    public static IEnumerable<HealthProblem> ProblemsOf(this INodeClient node, string keyspace) =>
        node.Problems.Where(problem => problem.Keyspace is null || problem.Keyspace == keyspace);

    /// <summary>The problems that the reader of a keyspace's metrics may know, and that keyspace's alarms.</summary>
    public static HealthProblem[] WithAlarms(this INodeClient node, string keyspace, ShardId shard)
    {
        HealthProblem[] problems =
            [.. keyspace == KeyspaceRules.DefaultName ? node.Problems : node.ProblemsOf(keyspace)];
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        try
        {
            IEnumerable<string> alarms =
                (view is null ? [] : KvQueries.Alarms(view)).Select(static alarm => EtcdErrors.NameOf(alarm.Type));
            return [.. problems, .. alarms.Distinct().Select(name => new HealthProblem(
                Alarm, $"the keyspace {keyspace} has the alarm {name}", keyspace))];
        }
        catch (IOException)
        {
            return problems; // The other problems matter most when the disk cannot be read.
        }
    }
}
