using System.Collections.Immutable;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Doors.Audit;
using Quorate.Node.Logging;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Records the methods of a connection in the audit log.</summary>
internal static class AuditedSteps
{
    /// <summary>Refuses a change while the log fails. Its channel closes after the earlier requests' answers.</summary>
    /// <exception cref="ProtocolException">The step must not run.</exception>
    public static void Admit(Client client, in Step step)
    {
        QueueKeyspace keyspace = client.Keyspace;
        if (!keyspace.Audit.IsFailing || !keyspace.Audit.Refuses(ClassOf(step), keyspace.Name)) { return; }
        Record(client, step, AuditOutcome.Failed, ErrorCode.PreconditionFailed);
        throw ProtocolException.Precondition(AuditLog.Refusal);
    }

    /// <summary>Records a step, if the log wants it.</summary>
    /// <param name="client">The client.</param>
    /// <param name="step">The step.</param>
    /// <param name="outcome">How it has ended.</param>
    /// <param name="error">What the client gets.</param>
    /// <param name="batch">The batch that holds its message, unless the node still has that batch.</param>
    public static void Record(
        Client client, in Step step, AuditOutcome outcome, ErrorCode error = default, Batch? batch = null)
    {
        QueueKeyspace keyspace = client.Keyspace;
        if (!keyspace.Audit.IsOn) { return; }
        AuditClass sort = ClassOf(step);
        if (!keyspace.Audit.Wants(sort, keyspace.Name, outcome)) { return; }
        ImmutableArray<LogField> names = step.Names.IsDefault ? [] : step.Names;
        if (batch is not null && step is { Method: Method.BasicPublish, Operation: >= 0 })
        {
            Message message = batch.MessageOf(step);
            names =
            [
                new("exchange", AuditTerms.TextOf(message.Exchange)),
                new("routing_key", AuditTerms.TextOf(message.RoutingKey)),
            ];
        }

        AuditReceipt line = keyspace.Audit.Write(new(
            AuditTerms.EventOf(Methods.NameOf(step.Method)), AmqpKind.Machine.Name, keyspace.Name,
            ClusterUser.Shown(client.Caller.User), client.Address, outcome)
        {
            Class = sort,
            Reason = error == ErrorCode.None ? null : ProtocolException.NameOf(error),
            Details = [new("vhost", client.VirtualHost), .. names],
        });
        if (outcome != AuditOutcome.Unknown) { client.Output.HoldFor(line); }
    }

    // A method that reaches the machine and is not listed here is always recorded.
    private static AuditClass ClassOf(in Step step) => step.Method switch
    {
        _ when step.Operation < 0 || step.Has(StepTraits.Internal) => AuditClass.Session,
        Method.BasicPublish or Method.BasicAck or Method.BasicNack or Method.BasicReject or Method.TxCommit =>
            AuditClass.Write,
        Method.BasicGet or Method.BasicConsume => AuditClass.Read,
        Method.ConnectionOpen or Method.ConnectionClose or Method.ChannelClose or Method.BasicQos or Method.BasicCancel
            or Method.BasicRecover or Method.BasicRecoverAsync => AuditClass.Session,
        _ => step.Has(StepTraits.Passive) ? AuditClass.Read : AuditClass.Admin,
    };
}
