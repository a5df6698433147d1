using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Translates the methods with which clients take and settle messages into operations.</summary>
internal static class ConsumerMethods
{
    /// <summary>Serves <c>basic.qos</c>, <c>consume</c>, <c>cancel</c> or <c>get</c>.</summary>
    public static void Serve(Session session, Channel channel, Method method, ref FieldReader fields)
    {
        switch (method)
        {
            case Method.BasicQos:
                Limit(session, channel, fields.U32(), fields.U16(), isGlobal: (fields.U8() & 1) != 0);
                break;
            case Method.BasicConsume or Method.BasicGet when session.Client.HasHungUp:
                break;
            case Method.BasicConsume:
                fields.U16();
                Consume(session, channel, fields.Text(), fields.Text(), fields.U8(), fields.Table());
                break;
            case Method.BasicCancel:
                Cancel(session, channel, fields.Text(), noWait: (fields.U8() & 1) != 0);
                break;
            default:
                fields.U16();
                (string queue, bool isAutoAck) = (channel.QueueOf(fields.Text()), (fields.U8() & 1) != 0);
                Enter(session, channel);
                var get = new Step(method, channel, isAutoAck ? StepTraits.AutoAck : default);
                session.Batches.Add(get with { Names = [new("queue", queue)] }).Get(queue);
                break;
        }
    }

    /// <summary>Serves an ack, nack or reject. Returns false if it continues in the next batch.</summary>
    public static bool TrySettle(Session session, Channel channel, Method method, ref FieldReader fields)
    {
        (ulong tag, int bits) = (fields.U64(), fields.U8());
        bool isMultiple = method != Method.BasicReject && (bits & 1) != 0;
        Settlement how = method == Method.BasicAck ? Settlement.Acknowledge
            : (bits & (method == Method.BasicReject ? 1 : 2)) != 0 ? Settlement.Requeue
            : Settlement.Reject;
        var step = new Step(method, channel, StepTraits.Passes);
        if (isMultiple && (tag == 0 || channel.Unacknowledged.Contains(tag)))
        {
            return TrySettleThrough(session, step, how, tag == 0 ? channel.LastTag : tag, channel.Transaction);
        }

        if (!channel.Unacknowledged.TryRemove(tag, out long delivery))
        {
            throw ProtocolException.Precondition($"unknown delivery tag {tag}");
        }

        Settle(session, step, how, (tag, delivery), channel.Transaction);
        return true;
    }

    /// <summary>Returns all unacknowledged messages. Returns false if that continues in the next batch.</summary>
    public static bool TryRecover(Session session, Channel channel, Method method, ref FieldReader fields)
    {
        if ((fields.U8() & 1) == 0) { throw new ProtocolException(ErrorCode.NotImplemented, "requeue=false"); }
        var step = new Step(Method.BasicRecover, channel, StepTraits.Passes | StepTraits.Internal);
        if (!TrySettleThrough(session, step, Settlement.Requeue, channel.LastTag, transaction: null)) { return false; }
        session.Batches.AddLocal(Step.Of(Method.BasicRecover, channel, noWait: method == Method.BasicRecoverAsync));
        return true;
    }

    private static bool TrySettleThrough(
        Session session, in Step step, Settlement how, ulong tag, ChannelTransaction? transaction)
    {
        // A request that is served again must not reach the deliveries since its first part.
        Channel channel = step.Channel!;
        if (channel.SettlingThrough == 0) { channel.SettlingThrough = tag; }
        while (channel.Unacknowledged.FirstTag <= channel.SettlingThrough)
        {
            if (!session.Batches.MaySettle) { return false; }
            ulong first = channel.Unacknowledged.FirstTag;
            channel.Unacknowledged.TryRemove(first, out long delivery);
            Settle(session, step, how, (first, delivery), transaction);
        }

        channel.SettlingThrough = 0;
        return true;
    }

    private static void Settle(
        Session session, in Step step, Settlement how, (ulong Tag, long Delivery) message,
        ChannelTransaction? transaction)
    {
        AuditedSteps.Admit(session.Client, step);
        if (transaction is not null) { transaction.Settle(step, how, message); }
        else { session.Batches.For(step).Settle(step, how, message.Delivery); }
        if (step.Channel!.LacksMemory) { session.Deliveries.MarkDue(step.Channel); }
    }

    private static void Enter(Session session, Channel channel)
    {
        if (!channel.IsInMachine) { session.Lease.Watch(); }
        channel.IsInMachine = true;
    }

    private static void Limit(Session session, Channel channel, uint size, ushort count, bool isGlobal)
    {
        if (size != 0) { throw new ProtocolException(ErrorCode.NotImplemented, $"prefetch_size!=0 ({size})"); }
        var step = new Step(Method.BasicQos, channel);
        if (!isGlobal) { channel.Prefetch = count; }
        if (isGlobal || channel.HasGlobalPrefetch)
        {
            // As in RabbitMQ, a limit for each consumer lifts the shared one.
            Enter(session, channel);
            session.Batches.Add(step).LimitChannel(isGlobal ? count : 0);
            channel.HasGlobalPrefetch = isGlobal && count > 0;
            return;
        }

        session.Batches.AddLocal(step);
    }

    private static void Consume(
        Session session, Channel channel, string queue, string tag, int bits, FieldTable arguments)
    {
        if (channel.ByTag.ContainsKey(tag))
        {
            throw new ProtocolException(ErrorCode.NotAllowed, $"attempt to reuse consumer tag '{tag}'");
        }

        (bool isAutoAck, bool isReply) = ((bits & 2) != 0, queue == Publishing.ReplyTo);
        bool wantsReceipts = arguments[Receipt.Argument]?.Flag == true;
        string? fault = isReply && !isAutoAck ? "reply consumer cannot acknowledge"
            : isReply && channel.ReplyConsumer is not null ? "reply consumer already set"
            : wantsReceipts && isAutoAck ? $"a consumer with {Receipt.Argument} must acknowledge its messages"
            : arguments[Receipt.Argument] is { Flag: null } ? $"{Receipt.Argument} must be a Boolean"
            : null;
        if (fault is not null) { throw ProtocolException.Precondition(fault); }
        queue = isReply ? TopologyMethods.NewName(session, QueueQueries.ReplyPrefix) : channel.QueueOf(queue);
        if (tag.Length == 0) { tag = TopologyMethods.NewName(session, "amq.ctag-"); }
        var consumer = new Subscriber(++channel.LastConsumer, Encoding.UTF8.GetBytes(tag))
        {
            WantsReceipts = wantsReceipts,
            ReplyQueue = isReply ? Encoding.UTF8.GetBytes(queue) : null,
        };
        (channel.ByTag[tag], channel.ByNumber[consumer.Number]) = (consumer, consumer);
        Enter(session, channel);
        if (isReply)
        {
            channel.ReplyConsumer = consumer;
            session.Batches.Add(new(Method.BasicConsume, channel, StepTraits.Internal))
                .DeclareQueue(queue, Traits.Exclusive | Traits.AutoDelete | Traits.ServerNamed);
        }

        var step = Step.Of(Method.BasicConsume, channel, (bits & 8) != 0);
        session.Batches.Add(step with { State = consumer, Names = [new("queue", queue)] }).Consume(
            consumer.Number, tag, queue, channel.Prefetch, isAutoAck, isExclusive: (bits & 4) != 0, arguments);
    }

    private static void Cancel(Session session, Channel channel, string tag, bool noWait)
    {
        var step = Step.Of(Method.BasicCancel, channel, noWait);
        if (!channel.ByTag.Remove(tag, out Subscriber? consumer))
        {
            session.Batches.AddLocal(step with { State = new Subscriber(0, Encoding.UTF8.GetBytes(tag)) });
            return;
        }

        if (channel.ReplyConsumer == consumer) { channel.ReplyConsumer = null; }
        channel.Cancels++;
        session.Batches.Add(step with { State = consumer }).Cancel(consumer.Number, channel.Written);
    }
}
