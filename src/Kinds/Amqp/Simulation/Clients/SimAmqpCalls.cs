using static Quorate.Amqp.Simulation.SimFrames;

namespace Quorate.Amqp.Simulation;

/// <summary>The methods that several kinds of client send.</summary>
internal static class SimAmqpCalls
{
    public const string ConsumerTag = "simulated";

    /// <summary>Declares a durable queue.</summary>
    public static void Declare(this SimAmqpLink link, string queue, SimTable arguments, bool isExclusive = false) =>
        link.Send(SimMethod.DeclareQueue, Ticket, queue, Bits(false, true, isExclusive, false, true), arguments);

    /// <summary>Asks for the number of ready messages, by a passive declare.</summary>
    public static void Count(this SimAmqpLink link, string queue, Action<int> done) =>
        link.Ask(SimMethod.DeclareQueue, [Ticket, queue, Bits(true), NoArguments], answer =>
        {
            answer.Text();
            done((int)answer.Number(4));
        });

    /// <summary>Deletes a queue, and reports how many ready messages it had.</summary>
    public static void Delete(this SimAmqpLink link, string queue, Action<int>? done = null) =>
        link.Ask(SimMethod.DeleteQueue, [Ticket, queue, Bits(false)], answer => done?.Invoke((int)answer.Number(4)));

    public static void Consume(this SimAmqpLink link, string queue, bool isAutoAck = false) =>
        link.Ask(SimMethod.Consume, [Ticket, queue, ConsumerTag, Bits(false, isAutoAck), NoArguments]);

    /// <summary>Gets one message, and reports whether there was one.</summary>
    public static void Get(this SimAmqpLink link, string queue, bool isAutoAck, Action<bool> done) =>
        link.Ask(SimMethod.Get, [Ticket, queue, Bits(isAutoAck)], answer => done(answer.Method == SimMethod.GetOk));

    public static void Ack(this SimAmqpLink link, ulong tag, bool isMultiple = false) =>
        link.Send(SimMethod.Ack, tag, Bits(isMultiple));

    public static void Nack(this SimAmqpLink link, ulong tag, bool requeues) =>
        link.Send(SimMethod.Nack, tag, Bits(false, requeues));
}
