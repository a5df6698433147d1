using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The right that an operation needs.</summary>
internal enum Need
{
    Any,
    Read,
    Write,
    Manage,
    Divert,
}

/// <summary>The checks that several operations share. Each returns null if the operation may go on.</summary>
internal static class Guards
{
    /// <summary>Reads the name of a queue or an exchange, without the line breaks that RabbitMQ removes too.</summary>
    public static string CleanName(this ref ByteReader from) =>
        from.Name().Replace("\r", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal);

    public static bool IsReserved(string name) => name.StartsWith("amq.", StringComparison.Ordinal);

    public static bool MayRead(QueueState state, in QueueRights rights, QueueDefinition queue) =>
        ServerNamedQueues.BelongsTo(state, queue, rights) || rights.MayRead(queue.VirtualHost, queue.Name);

    public static OpResult? CheckQueue(QueueState state, string name, Need need) =>
        ServerNamedQueues.Allows(state, name, need) ? null : Check(state, name, need, Refusals.Queue);

    public static OpResult? CheckExchange(QueueState state, string name, Need need) =>
        Check(state, name, need, Refusals.Exchange);

    public static OpResult? CheckTopic(QueueState state, string name, Need need) =>
        Check(state, name, need, static (_, topic) => $"topic '{topic}'");

    /// <summary>Finds a queue that the sender may use.</summary>
    public static OpResult? FindQueue(QueueState state, string name, Need need, out LiveQueue queue)
    {
        queue = state.Host.Queues.GetValueOrDefault(name)!;
        return CheckQueue(state, name, need) ?? (queue is null ? Refusals.NoQueue(state, name)
            : queue.Definition.Owner != 0 && queue.Definition.Owner != state.Connection?.Id
            ? Refusals.Locked(state, queue)
            : null);
    }

    /// <summary>Checks that there is space on disk and in memory for something new.</summary>
    public static OpResult? CheckSpace(QueueState state, long weight) =>
        state.IsShort ? new OpResult(Outcome.NoSpace) : CheckMemory(state, weight);

    /// <summary>Checks the room for a redrive, which takes dead letters to the workers that delete them.</summary>
    public static OpResult? CheckMove(QueueState state) =>
        state.Has(FeatureLevel.QueueDraining) ? null : CheckSpace(state, 0);

    /// <summary>Checks the room for an exchange, or for a queue with these traits or its binding.</summary>
    /// <remarks>A worker declares them before it consumes, so only the limit of the topology applies.</remarks>
    public static OpResult? CheckDeclare(QueueState state, long weight, Traits queue = Traits.None) =>
        !state.Has(FeatureLevel.QueueDraining) ? CheckSpace(state, weight) : CheckMemory(
            state, weight,
            queue.HasFlag(Traits.Exclusive) ? QueueLimits.TemporaryReserve
            : queue.HasFlag(Traits.AutoDelete) ? QueueLimits.TemporaryReserve / 2
            : 0);

    public static OpResult? CheckMemory(QueueState state, long weight, long reserve = 0) => weight <= 0
        || state.Topology.Weight + weight
            <= QueueLimits.TopologyBytes + (state.Has(FeatureLevel.QueueDraining) ? reserve : 0)
        ? null
        : new OpResult(
            ReplyCode.PreconditionFailed,
            "the keyspace has reached its limit of queues, exchanges, bindings and consumers; delete some, or use a "
            + "second keyspace");

    private static OpResult? Check(QueueState state, string name, Need need, Func<QueueState, string, string> describe)
    {
        (QueueRights rights, string host) = (state.Rights, state.Host.Name);
        string? lacking = need switch
        {
            Need.Any => rights.MaySee(host, name) ? null : "read",
            Need.Read => rights.MayRead(host, name) ? null : "read",
            Need.Write => rights.MayWrite(host, name) ? null : "write",
            Need.Divert => rights.MayDivert(host, name) ? null : "read",

            // Replicas of earlier releases say "write", and their users who may write may also manage.
            _ => rights.MayManage(host, name) ? null : rights.MayWrite(host, name) ? "configure" : "write",
        };
        return lacking is null ? null : Refusals.Denied(state, lacking, describe(state, name));
    }
}
