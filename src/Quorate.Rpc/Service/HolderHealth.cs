using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>
/// Asks a member that holds a keyspace for the keyspace's problems, because only a replica knows the exact size and the
/// alarms. The answer lists each problem's check and reason. The check of an alarm is its name.
/// </summary>
internal static class HolderHealth
{
    /// <summary>The only byte of its question.</summary>
    public const byte Mark = 18;

    private const string Unreachable = "unreachable";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the problems of a keyspace whose first shard is on other members.</summary>
    public static async Task<List<HealthProblem>> AskAsync(INodeClient node, ShardId first, CancellationToken stop)
    {
        if (node.Level < FeatureLevel.RemoteHealth || node.ShardCalls is not { } others) { return []; }
        string name = NameOf(node, first);
        ProposeResult? answer = new(RequestOutcome.NoShard, default);
        if (node.ReachesQuorumOf(first))
        {
            using var deadline = new CancellationTokenSource(Timeout, node.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
            var request = new ShardRequest(DoorNames.Transactions, first, new[] { Mark }, IsRetryable: true);
            answer = await others.CallShardAsync(request, either.Token).ConfigureAwait(false);
        }

        answer ??= await AnswerAsync(node, first, stop).ConfigureAwait(false);
        if (answer.Value.Outcome != RequestOutcome.Done)
        {
            // The default keyspace's page is the member's, and the member itself is well.
            return name == KeyspaceRules.DefaultName
                ? []
                : [new(Unreachable, $"the members that hold the keyspace {name} do not answer", name)];
        }

        List<HealthProblem> problems = [];
        var reader = new ByteReader(answer.Value.Reply.Span);
        while (reader.Remaining > 0 && !reader.Failed) { problems.Add(new(reader.Text(), reader.Text(), name)); }
        return problems;
    }

    /// <summary>Answers from this member's replica.</summary>
    public static async ValueTask<ProposeResult> AnswerAsync(INodeClient node, ShardId first, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(first, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, default); }
        string name = NameOf(node, first);
        IEnumerable<HealthProblem> alarms = KvQueries.Alarms(view)
            .Select(static alarm => HealthProblems.NameOf(alarm.Type)).Distinct()
            .Select(static alarm => new HealthProblem(alarm, "ALARM " + alarm));
        var bytes = new ByteWriter();
        foreach (HealthProblem problem in node.Problems.Where(one => one.Keyspace == name).Concat(alarms))
        {
            bytes.Text(problem.Check);
            bytes.Text(problem.Reason);
        }

        return new(RequestOutcome.Done, bytes.WrittenMemory);
    }

    private static string NameOf(INodeClient node, ShardId first) =>
        node.Keyspaces.Find(first)?.Name ?? KeyspaceRules.DefaultName;
}
