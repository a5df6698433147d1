namespace Quorate.Amqp.Machine;

/// <summary>Gives each queue its <see cref="StandingPolicy"/>. After a change, timers visit them in steps.</summary>
internal static class PolicyWalk
{
    /// <summary>The line of these timers, which is above all ids.</summary>
    public const long Line = 1L << 62;

    private const int StepsPerRow = 256;

    public static void Start(QueueState state, VirtualHost host) =>
        ContinueAt(state, Rows.Named(RowKind.Queue, host.Name));

    /// <summary>Runs the timer, for the queues of a virtual host from a row on.</summary>
    public static void Continue(QueueState state, byte[] from)
    {
        byte[] end = Rows.EndOf(from.AsSpan(0, Array.IndexOf(from, (byte)0) + 1));
        int rows = state.Budgets.RowsPerRead;
        int floor = state.Budget - rows;
        foreach (QueueDefinition row in Rows.Scan(state.Store, from, end, QueueDefinition.Read).Take(rows + 1).ToList())
        {
            if (state.Budget <= floor)
            {
                ContinueAt(state, row.Key);
                return;
            }

            LiveQueue queue = state.Topology.Queue(row.Id)!;
            AppliedPolicy? found = Find(queue.Host, row, out int cost);
            state.Budget -= 1 + cost;
            if (Identity(found) != Identity(row.Applied))
            {
                state.Topology.Redefine(queue, row with { Applied = found });
            }
        }
    }

    /// <summary>Returns what the policies of a virtual host give a queue, and the work of that in rows.</summary>
    /// <remarks>An SQS queue has its attributes instead, and direct reply-to has no queue in RabbitMQ.</remarks>
    public static AppliedPolicy? Find(VirtualHost host, QueueDefinition queue, out int cost)
    {
        (int steps, string type) = (0, queue.Arguments["x-queue-type"]?.Text ?? "classic");
        bool isExempt = queue.Policy[QueueSettings.Sqs] is not null
            || queue.Name.StartsWith(QueueQueries.ReplyPrefix, StringComparison.Ordinal);
        StandingPolicy? policy =
            isExempt ? null : Array.Find(host.Policies, one => one.Matches(queue.Name, type, ref steps));
        cost = (steps + (16 * host.Policies.Length)) / StepsPerRow;
        return policy is null ? null : new(policy.Name, policy.ArgumentsFor(type));
    }

    private static (string?, string?) Identity(AppliedPolicy? policy) => (policy?.Name, policy?.Arguments.Canonical());

    private static void ContinueAt(QueueState state, byte[] row)
    {
        byte[] subject = [.. Rows.Key(0, Line).AsSpan(1), .. row];
        state.AddTimer(state.Overdue, TimerKind.Policies, subject.AsSpan());
    }
}
