using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Machine;

/// <summary>
/// Runs a <see cref="QueuePart"/>. The shard is always the coordinator, so it checks all steps and executes them in
/// one command, without locks. The machine calls <c>Dispatcher.Run</c> afterwards.
/// </summary>
/// <param name="begin">Begins a command, and returns the machine's state.</param>
internal sealed class QueuePartRunner(QueuePartRunner.Beginning begin) : ITransactionParts
{
    private QueueState _state = null!;

    public delegate QueueState Beginning(in CommittedCommand command, IStoreWriter store);

    /// <inheritdoc/>
    public bool NeedsQuota(ReadOnlyMemory<byte> part) => QueuePart.Decode(part)?.Publishes != false;

    /// <inheritdoc/>
    /// <remarks>
    /// It leaves receipts, exchanges and lengths to <see cref="Run"/>, because a repeated request must find its stored
    /// outcome although they have changed.
    /// </remarks>
    public TransactionStatus Admit(
        in CommittedCommand command, ReadOnlyMemory<byte> part, IStoreWriter store, LockSet locks, ByteWriter results)
    {
        if (QueuePart.Decode(part) is not { } own) { return Invalid("The part is malformed.").Write(results); }
        _state = begin(command, store);
        (_state.Caller, _state.Rights) = (own.Caller, _state.RightsOf(own.Caller));
        string? denial = !_state.Rights.IsKnown
            ? "The keyspace requires a login."
            : own.Steps.Select(DenialOf).FirstOrDefault(static one => one is not null);
        return denial is not null ? new Refusal(TransactionStatus.Denied, denial).Write(results)
            : _state.IsShort && own.Publishes ? TransactionStatus.NoSpace
            : TransactionStatus.Done;
    }

    /// <inheritdoc/>
    public TransactionStatus Run(
        in CommittedCommand command, ReadOnlyMemory<byte> part, in PartRun run, IStoreWriter store, ByteWriter results)
    {
        if (run.Mode != PartMode.Decide) { return Invalid("A queue keyspace must be the coordinator.").Write(results); }
        QueuePart own = QueuePart.Decode(part)!;
        if (_state.CatchUp.MayBeNeeded && !own.Steps.All(TryCatchUp)) { return TransactionStatus.Conflict; }
        foreach ((int position, PartStep step) in own.Steps.Index())
        {
            if (step is AckStep ack && Delivered(ack.Receipt) is null) { FailedConditions.Add(results, position); }
        }

        if (results.Length > 0) { return TransactionStatus.ConditionFailed; }
        var fanOuts = new Queue<FanOut>();
        if ((CheckReceipts(own) ?? CheckMessages(own, fanOuts)) is { } refusal) { return refusal.Write(results); }
        foreach (PartStep step in own.Steps)
        {
            results.VarUInt(step is TopicStep ? Execute(fanOuts.Dequeue()) : Execute(step, command.Level));
        }

        return TransactionStatus.Done;
    }

    private static Refusal Invalid(string reason) => new(TransactionStatus.Invalid, reason);

    private static string Text(ReadOnlySpan<byte> name) => Encoding.UTF8.GetString(name);

    private static ulong Execute(FanOut planned)
    {
        planned.Deliver();
        return 1 + (ulong)planned.Copies;
    }

    private bool TryCatchUp(PartStep step)
    {
        if (step is TopicStep topic) { return FanOut.TryCatchUp(_state, topic.Topic); }
        if (step is not PublishStep publish)
        {
            return _state.Topology.Queue(((AckStep)step).Receipt.Owner) is not { } queue
                || _state.CatchUp.TryFinishForReceipt(queue);
        }

        if (_state.Topology.Host(publish.VirtualHost) is not { } host) { return true; }
        _state.Host = host;
        return _state.CatchUp.TryFinishTargets(Message.Read(publish.Encoded.Span));
    }

    // A receipt counts as long as DeleteMessage accepts it, which would otherwise delete a message without its work.
    private Entry? Delivered(Receipt receipt) => Held(receipt) ?? _state.Backlog.FindReturned(receipt);

    // The rows of a closed channel or a deleted queue can outlive them, but their deliveries have ended.
    private Entry? Held(Receipt receipt) =>
        QueueQueries.Taken(_state.Store, receipt) is { } taken && taken.Order == receipt.Order
        && _state.Topology.Queue(taken.Queue) is not null
        && (taken.Owner == taken.Queue || _state.Sessions.Channel(taken.Owner, taken.Channel) is not null)
            ? taken
            : null;

    private string? DenialOf(PartStep step)
    {
        if (step is TopicStep { Topic: var topic })
        {
            return _state.Rights.MayWrite(QueueQueries.DefaultHost, topic)
                ? null
                : $"The user may not publish to the topic '{topic}'.";
        }

        if (step is PublishStep publish)
        {
            var message = Message.Read(publish.Encoded.Span);
            bool isDirect = message.Exchange.IsEmpty;
            string name = Text(isDirect ? message.RoutingKey : message.Exchange);
            return _state.Rights.MayWrite(publish.VirtualHost, name)
                || (isDirect && _state.Rights.MayEnter(publish.VirtualHost)
                    && ServerNamedQueues.MayReply(_state, publish.VirtualHost, name))
                ? null
                : $"The user may not publish to '{name}' in the virtual host '{publish.VirtualHost}'.";
        }

        // A queue that the server named needs no grant. Receipts can be guessed, so the delivery must be the user's.
        Receipt receipt = ((AckStep)step).Receipt;
        if (Delivered(receipt) is not { } taken) { return null; }
        QueueDefinition queue = _state.Topology.Queue(receipt.Channel == 0 ? receipt.Owner : taken.Queue)!.Definition;
        return _state.Rights.MayRead(queue.VirtualHost, queue.Name)
            || (Guards.IsReserved(queue.Name)
                && _state.Sessions.Connection(taken.Owner)?.Caller.User == _state.Caller.User)
            ? null
            : "The user may not read the queue of a receipt.";
    }

    private Refusal? CheckReceipts(QueuePart part)
    {
        Receipt[] receipts = [.. part.Steps.OfType<AckStep>().Select(static ack => ack.Receipt)];
        return receipts.Distinct().Count() < receipts.Length ? Invalid("It acknowledges one receipt twice.")
            : receipts.Any(receipt => Delivered(receipt) is { IsAutoAck: true })
            ? Invalid("A receipt belongs to a consumer with automatic acknowledgement. Use manual acknowledgement.")
            : null;
    }

    private Refusal? CheckMessages(QueuePart part, Queue<FanOut> fanOuts)
    {
        var added = new Dictionary<long, (long Bytes, long Messages)>();
        var memos = new HashSet<string>(StringComparer.Ordinal);
        int copies = 0;
        var budget = new FilterBudget();
        foreach (PartStep step in part.Steps)
        {
            if (step is TopicStep topic && Plan(topic) is { } failure) { return failure; }
            if (step is not PublishStep publish) { continue; }
            var message = Message.Read(publish.Encoded.Span);
            if (Route(publish, message) is { } refusal) { return refusal; }
            if (Count(_state.Publisher.Router.Targets.Count) is { } excess) { return excess; }
            if (publish.Terms is { } terms) { SendRules.SkipDuplicates(_state, message.Group, terms, memos); }
            if (_state.Publisher.FindFull(added, message.Body.Length) is { } queue)
            {
                return new(TransactionStatus.NoSpace, $"The queue '{queue.Definition.Name}' is full.");
            }
        }

        return null;

        Refusal? Count(int more) => (copies += more) > QueueLimits.CopiesPerCommand
            ? Invalid($"Its messages would have more than {QueueLimits.CopiesPerCommand} copies in queues.")
            : null;

        Refusal? Plan(TopicStep step)
        {
            if (TopicOperations.Find(_state, step.Topic) is not { } topic)
            {
                return Invalid($"The topic '{step.Topic}' does not exist.");
            }

            var fanOut = new FanOut(_state, topic, step.Message) { Added = added, Unwritten = memos };
            fanOuts.Enqueue(fanOut);
            return (FanOut.Check(new(topic.Definition), isBatch: false, step.Message) ?? fanOut.Plan(budget)) switch
            {
                { Numbers: [(long)SqsFault.OverLimit] } full => new(TransactionStatus.NoSpace, full.Text),
                { } failure => Invalid(failure.Text),
                null => Count(topic.Bindings.Count),
            };
        }
    }

    // Leaves the message's queues in the router.
    private Refusal? Route(PublishStep publish, scoped in Message message)
    {
        if (_state.Topology.Host(publish.VirtualHost) is not { } host)
        {
            return Invalid($"The virtual host '{publish.VirtualHost}' does not exist.");
        }

        _state.Host = host;
        OpResult result = _state.Publisher.Check(message);
        if (result.Outcome == Outcome.Failed) { return Invalid($"A message cannot be published: {result.Text}."); }
        if (publish.Terms is { } terms)
        {
            string? problem = SendRules.ProblemOf(_state, message, publish.IsMandatory, terms);
            return problem is null ? null : Invalid(problem);
        }

        if (!publish.IsMandatory) { return null; }
        if (result.Outcome == Outcome.Unroutable) { return Invalid(SendRules.Unroutable(message)); }
        return _state.Publisher.Router.Targets.TrueForAll(static target => target is LiveQueue)
            ? null
            : Invalid("A delayed message cannot be mandatory, because it is routed only when its delay ends.");
    }

    private ulong Execute(PartStep step, int level)
    {
        if (step is not PublishStep publish)
        {
            Receipt receipt = ((AckStep)step).Receipt;
            if (Held(receipt) is { } taken) { _state.Dispatcher.Acknowledge(taken); }
            else { _state.Backlog.DeleteReturned(receipt); }

            return 0;
        }

        _state.Host = _state.Topology.Host(publish.VirtualHost)!;
        var message = Message.Read(publish.Encoded.Span);

        // Only a rejection publishes a message that has died. Its queues must count it as a dead letter.
        if (message.HasDied && level >= FeatureLevel.RejectionDeadLetters) { message = message with { Visited = [] }; }
        if (publish.Terms is { } terms) { SendRules.Publish(_state, publish.Encoded.Span, terms); }
        else { _state.Publisher.Publish(message, publish.Encoded.Span); }

        return 1 + (ulong)_state.Publisher.Router.Targets.Count;
    }

    private sealed record Refusal(TransactionStatus Status, string Reason)
    {
        public TransactionStatus Write(ByteWriter results)
        {
            results.Raw(Encoding.UTF8.GetBytes(Reason));
            return Status;
        }
    }
}
