using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Doors.Host;

/// <summary>Selects the problems of a node that a health page, the metrics or the dashboard report.</summary>
internal static class HealthProblems
{
    /// <summary>The check that fails while an alarm is raised in a keyspace.</summary>
    public const string Alarm = "alarm";

    // A replica gets a new status whenever it has done anything, so thousands of idle ones are not read again.
    private static readonly ConditionalWeakTable<ShardStatus, KvAlarm[]> Known = [];

    /// <summary>etcd's name of an alarm.</summary>
    public static string NameOf(KvAlarmType alarm) => alarm == KvAlarmType.NoSpace ? "NOSPACE" : "CORRUPT";

    /// <summary>The problems of the whole member, and those of one keyspace.</summary>
    public static IEnumerable<HealthProblem> ProblemsOf(this INodeClient node, string keyspace) =>
        node.Problems.Where(problem => problem.Keyspace is null || problem.Keyspace == keyspace);

    /// <summary>The problems that the reader of a keyspace's metrics may know, with the alarms among them.</summary>
    /// <remarks>The default keyspace's page is the member's, so it covers all keyspaces.</remarks>
    public static HealthProblem[] WithAlarms(this INodeClient node, string keyspace, ShardId shard)
    {
        bool coversAll = keyspace == KeyspaceRules.DefaultName;
        List<HealthProblem> problems = [.. coversAll ? node.Problems : node.ProblemsOf(keyspace)];
        Add(keyspace, shard, ReadAlarms(node, shard) ?? []);
        foreach (Keyspace other in coversAll ? node.Keyspaces.All : [])
        {
            Add(other.Name, other.Shard, KnownAlarms(node, other.Shard));
        }

        return [.. problems];

        void Add(string name, ShardId first, KvAlarm[] alarms) => problems.AddRange(
            alarms.Concat(node.AlarmsOfOtherShards(first)).Select(static alarm => NameOf(alarm.Type)).Distinct()
                .Select(alarm => new HealthProblem(Alarm, $"the keyspace {name} has the alarm {alarm}", name)));
    }

    /// <summary>The alarms in this member's replicas of a keyspace, apart from those of its first shard.</summary>
    public static IEnumerable<KvAlarm> AlarmsOfOtherShards(this INodeClient node, ShardId first) =>
        node.ShardsOfKeyspace(first).Where(shard => shard != first).SelectMany(shard => KnownAlarms(node, shard));

    private static KvAlarm[] KnownAlarms(INodeClient node, ShardId shard)
    {
        if (node.StatusOf(shard) is not { } status) { return []; }
        if (!Known.TryGetValue(status, out KvAlarm[]? alarms))
        {
            alarms = ReadAlarms(node, shard);
            if (alarms is not null) { Known.TryAdd(status, alarms); }
        }

        return alarms ?? [];
    }

    // Null if the replica cannot be read now.
    private static KvAlarm[]? ReadAlarms(INodeClient node, ShardId shard)
    {
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        if (view is null) { return null; }
        try
        {
            return [.. KvQueries.Alarms(view)];
        }
        catch (IOException)
        {
            return null; // The other problems matter most when the disk cannot be read.
        }
    }
}
