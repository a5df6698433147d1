using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on queues.</summary>
public static class QueueOperations
{
    /// <summary>Declares a queue passively. Returns its ready messages, its consumers and its id.</summary>
    public static void CheckQueue(this BatchWriter batch, string name) => batch.Add(Op.CheckQueue).Text(name);

    /// <summary>
    /// Declares a queue, and returns what <see cref="CheckQueue(BatchWriter, string)"/> returns. A policy that is not
    /// null replaces the queue's.
    /// </summary>
    public static void DeclareQueue(
        this BatchWriter batch, string name, Traits traits, FieldTable arguments = default, FieldTable? policy = null)
    {
        ByteWriter to = batch.Add(Op.DeclareQueue);
        to.Text(name);
        to.U8((byte)traits);
        to.Table(arguments);
        to.Bool(policy is not null);
        to.Table(policy ?? default);
    }

    /// <summary>Deletes a queue. Returns its ready messages, and its id or 0 if it did not exist.</summary>
    public static void DeleteQueue(this BatchWriter batch, string name, bool ifUnused = false, bool ifEmpty = false)
    {
        ByteWriter to = batch.Add(Op.DeleteQueue);
        to.Text(name);
        to.Bool(ifUnused);
        to.Bool(ifEmpty);
    }

    /// <summary>Deletes the ready messages of a queue, and returns their number.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="name">The queue.</param>
    /// <param name="includesHidden">True to delete delayed and unacknowledged messages too, as SQS does.</param>
    public static void Purge(this BatchWriter batch, string name, bool includesHidden = false)
    {
        ByteWriter to = batch.Add(Op.Purge);
        to.Text(name);
        to.Bool(includesHidden);
    }

    internal static OpResult CheckQueue(QueueState state, ref ByteReader from)
    {
        string name = from.CleanName();
        return !from.AtEnd ? Refusals.Malformed
            : Guards.FindQueue(state, name, Need.Any, out LiveQueue queue) ?? Declared(state, queue);
    }

    internal static OpResult DeclareQueue(QueueState state, ref ByteReader from)
    {
        (string name, var traits) = (from.CleanName(), (Traits)from.U8() & ~Traits.Internal);
        (FieldTable arguments, bool hasPolicy, FieldTable policy) = (from.Table(), from.Bool(), from.Table());
        return from.AtEnd ? Declare(state, name, traits, arguments, hasPolicy ? policy : null) : Refusals.Malformed;
    }

    internal static OpResult Declare(
        QueueState state, string name, Traits traits, FieldTable arguments, FieldTable? policy)
    {
        traits = state.Has(FeatureLevel.TypedQueues) ? traits | Traits.Typed : traits & ~Traits.Typed;
        bool isExclusive = traits.HasFlag(Traits.Exclusive);
        if (name.Length == 0 || (isExclusive && state.Connection is null)) { return Refusals.Malformed; }
        var wanted = new QueueDefinition(
            0, state.Host.Name, name, isExclusive ? traits & ~Traits.Durable : traits,
            isExclusive ? state.Connection!.Id : 0, state.Now, arguments, policy ?? default);
        if ((Guards.CheckQueue(state, name, Need.Any) ?? FindInvalid(state, wanted)) is { } invalid) { return invalid; }
        if (state.Host.Queues.TryGetValue(name, out LiveQueue? queue))
        {
            if (Compare(state, wanted, queue) is { } difference) { return difference; }
            if (policy is not { } given || given.Bytes.Span.SequenceEqual(queue.Definition.Policy.Bytes.Span))
            {
                if (state.IsPaused(queue.Route)
                    && (Guards.CheckQueue(state, name, Need.Manage) ?? CheckDiversion(state, queue.Definition)) is null)
                {
                    state.Topology.Redefine(queue, queue.Definition with { Author = state.Author });
                }

                return Declared(state, queue);
            }

            wanted = queue.Definition with { Policy = given };
        }
        else if (Guards.IsReserved(name) && !traits.HasFlag(Traits.ServerNamed))
        {
            return Refusals.Reserved("queue", name);
        }
        else if (ServerNamedQueues.NeedsDeclarer(state, wanted))
        {
            if (ServerNamedQueues.CheckLasting(state, name) is { } denial) { return denial; }
            wanted = wanted with { Declarer = state.Rights.User };
        }

        if (TargetOf(wanted) != TargetOf(queue?.Definition) || state.IsPaused(queue?.Route))
        {
            wanted = wanted with { Author = TargetOf(wanted).Exchange is null ? null : state.Author };
        }

        wanted = wanted with { Applied = PolicyWalk.Find(state.Host, wanted, out int cost) };
        state.Publisher.Copies += cost; // It ends a batch of many costly declares.
        long growth = wanted.Weight - (queue?.Definition.Weight ?? 0);
        OpResult? refusal = Guards.CheckQueue(state, name, Need.Manage)
            ?? QueueTypeRules.CheckDefinition(state, wanted)
            ?? CheckDiversion(state, wanted)
            ?? Guards.CheckDeclare(state, growth, wanted.Traits);
        if (refusal is not null) { return refusal.Value; }
        if (queue is null) { queue = state.Topology.Add(wanted with { Id = state.NextId() }); }
        else { state.Topology.Redefine(queue, wanted); }
        return Declared(state, queue);
    }

    internal static OpResult DeleteQueue(QueueState state, ref ByteReader from)
    {
        (string name, bool ifUnused, bool ifEmpty) = (from.CleanName(), from.Bool(), from.Bool());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Manage, out LiveQueue queue) is { } refusal)
        {
            return refusal.Code == ReplyCode.NotFound ? OpResult.Done(0, 0) : refusal;
        }

        long ready = queue.Counts.Ready;
        bool isUsed = ifUnused && queue.Consumers.Count > 0;
        bool isEmpty = ready == 0 && !state.DeadLetters.MayWaitLong(queue);
        string? objection = ifEmpty && !isEmpty && (state.Has(FeatureLevel.RabbitMqDetails) || !isUsed) ? "not empty"
            : isUsed ? "in use"
            : state.DeadLetters.ArePaused(queue) ? "has dead letters at a paused route; resume it, or purge the queue"
            : null;
        if (objection is not null)
        {
            return new(ReplyCode.PreconditionFailed, $"{Refusals.Queue(state, name)} {objection}");
        }

        state.Topology.Delete(queue);
        return OpResult.Done(ready, queue.Id);
    }

    internal static OpResult Purge(QueueState state, ref ByteReader from)
    {
        (string name, bool includesHidden) = (from.CleanName(), from.Bool());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Manage, out LiveQueue queue) is { } refusal) { return refusal; }
        long ready = queue.Counts.Ready;
        state.Backlog.Clear(queue, includesHidden);
        if (state.DeadLetters.ArePaused(queue)) { ready += DeadLetterLine.Purge(state, queue); }
        return OpResult.Done(ready);
    }

    private static OpResult Declared(QueueState state, LiveQueue queue)
    {
        state.Topology.Use(queue);
        return OpResult.Done(queue.Counts.Ready, queue.Consumers.Count, queue.Id);
    }

    // A standing policy is an administrator's, so its target needs no right of the client.
    private static (string? Exchange, string? Key) TargetOf(QueueDefinition? queue) =>
        queue is not null && (queue with { Applied = null }).Settings() is var own
            ? (own.DeadLetterExchange, own.DeadLetterKey)
            : default;

    // Through the default exchange, a dead letter that keeps its own key can reach any queue of the virtual host.
    private static OpResult? CheckDiversion(QueueState state, QueueDefinition queue)
    {
        if (TargetOf(queue) is not ({ } exchange, var key)) { return null; }
        OpResult? refusal = exchange.Length == 0 && key is not null
            ? Guards.CheckQueue(state, key, Need.Write)
            : Guards.CheckExchange(state, exchange, Need.Write);
        return refusal ?? Guards.CheckQueue(state, queue.Name, Need.Divert);
    }

    private static OpResult? FindInvalid(QueueState state, QueueDefinition wanted)
    {
        (string Name, string Reason)? invalid = QueueSettings.FindInvalid(wanted.Arguments)
            ?? QueueSettings.FindInvalid(wanted.Policy)
            ?? (wanted.Settings() is { DeadLetterExchange: null, DeadLetterKey: not null }
                ? ("x-dead-letter-routing-key", "routing_key_but_no_dlx_defined")
                : null);
        return invalid is var (name, reason)
            ? new OpResult(
                ReplyCode.PreconditionFailed,
                $"invalid arg '{name}' for {Refusals.Queue(state, wanted.Name)}: {reason}")
            : null;
    }

    private static OpResult? Compare(QueueState state, QueueDefinition wanted, LiveQueue queue)
    {
        QueueDefinition current = queue.Definition;
        if (wanted.Owner != current.Owner) { return Refusals.Locked(state, queue); }
        string what = Refusals.Queue(state, wanted.Name);
        return Refusals.Differs(what, "durable", Traits.Durable, wanted.Traits, current.Traits)
            ?? Refusals.Differs(what, "auto_delete", Traits.AutoDelete, wanted.Traits, current.Traits)
            ?? Refusals.Differs(
                what, "x-queue-type",
                (wanted.Arguments["x-queue-type"] ?? current.Policy["x-queue-type"])?.Text ?? "classic",
                queue.Settings.Type)
            ?? QueueSettings.Compared().Concat(QueueTypeRules.Compared(queue))
                .Select(name => Refusals.Differs(what, name, wanted.Arguments, current.Arguments))
                .FirstOrDefault(static difference => difference is not null);
    }
}
