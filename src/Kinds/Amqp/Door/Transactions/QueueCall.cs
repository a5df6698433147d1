using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>One request to <c>/v1/messages</c> for a queue. It reads and writes as the request's user.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Call">The request.</param>
/// <param name="Host">The virtual host.</param>
/// <param name="Name">The queue's name.</param>
internal sealed record QueueCall(QueueKeyspace Keyspace, MessageCall Call, string Host, string Name)
{
    /// <summary>The user.</summary>
    public KvCaller Caller => Call.Sender.Caller ?? KvCaller.Nobody;

    /// <summary>Opens a view, which the caller disposes of.</summary>
    public async ValueTask<IReadView> ViewAsync(ReadLevel level) =>
        (await Keyspace.ViewAsync(level, Call.Stop).ConfigureAwait(false)).View ?? throw NoLeader();

    /// <summary>Returns the queue, if the user may read it.</summary>
    public QueueDefinition Find(IReadView view)
    {
        var rights = QueueRights.Of(view, Caller, new());
        string subject = $"queue {PartRequest.Quote(Name)} in the virtual host {PartRequest.Quote(Host)}";
        return !rights.IsKnown ? throw MessageException.NoLogin()
            : !rights.MayRead(Host, Name) ? throw MessageException.Denied($"The user may not read the {subject}.")
            : QueueQueries.Queue(view, Host, Name) is not { } queue ? throw NotFound($"There is no {subject}.")
            : queue.Owner != 0 ? throw MessageException.Denied($"The {subject} is exclusive to an AMQP connection.")
            : queue;
    }

    /// <summary>Runs one operation, and returns its result unless it has failed.</summary>
    public async ValueTask<OpResult> RunAsync(Action<BatchWriter> add)
    {
        var batch = new BatchWriter(Host, Caller);
        add(batch);
        ProposeResult proposed = await Keyspace.RunAsync(batch.Finish(), Call.Stop).ConfigureAwait(false);
        if (proposed.Outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota)
        {
            throw MessageException.NoSpace();
        }

        if (proposed.Outcome != RequestOutcome.Done) { throw NoLeader(); }
        var reply = new BatchReply(proposed.Reply.Span);
        OpResult result = reply.Status switch
        {
            BatchStatus.Done => reply.Next(),
            BatchStatus.Unauthenticated => throw MessageException.NoLogin(),
            BatchStatus.NoVirtualHost => throw NotFound($"There is no virtual host {PartRequest.Quote(Host)}."),
            _ => throw MessageException.Denied($"The user may not use the virtual host {PartRequest.Quote(Host)}."),
        };
        string refusal = $"The keyspace refused the request: {result.Text}.";
        return result switch
        {
            { Outcome: Outcome.NoSpace } => throw MessageException.NoSpace(),
            { Outcome: not Outcome.Failed } => result,
            { Code: ReplyCode.NotFound } => throw NotFound(refusal),
            { Code: ReplyCode.AccessRefused or ReplyCode.ResourceLocked } => throw MessageException.Denied(refusal),
            _ => throw MessageException.Invalid(refusal),
        };
    }

    private static MessageException NotFound(string message) => new(404, "queue-not-found", message);

    private static MessageException NoLeader() => MessageException.Unavailable("The keyspace has no leader.");
}
