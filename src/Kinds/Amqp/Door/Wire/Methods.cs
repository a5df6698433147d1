using System.Collections.Frozen;

namespace Quorate.Amqp.Door.Wire;

/// <summary>The names of the methods that clients call.</summary>
internal static class Methods
{
    /// <summary>The specification's name of each method that has a metric.</summary>
    public static FrozenDictionary<Method, string> Names { get; } = new Dictionary<Method, string>
    {
        [Method.ConnectionOpen] = "connection.open",
        [Method.ConnectionClose] = "connection.close",
        [Method.ConnectionUpdateSecret] = "connection.update-secret",
        [Method.ChannelOpen] = "channel.open",
        [Method.ChannelFlow] = "channel.flow",
        [Method.ChannelClose] = "channel.close",
        [Method.ExchangeDeclare] = "exchange.declare",
        [Method.ExchangeDelete] = "exchange.delete",
        [Method.ExchangeBind] = "exchange.bind",
        [Method.ExchangeUnbind] = "exchange.unbind",
        [Method.QueueDeclare] = "queue.declare",
        [Method.QueueBind] = "queue.bind",
        [Method.QueuePurge] = "queue.purge",
        [Method.QueueDelete] = "queue.delete",
        [Method.QueueUnbind] = "queue.unbind",
        [Method.BasicQos] = "basic.qos",
        [Method.BasicConsume] = "basic.consume",
        [Method.BasicCancel] = "basic.cancel",
        [Method.BasicPublish] = "basic.publish",
        [Method.BasicGet] = "basic.get",
        [Method.BasicAck] = "basic.ack",
        [Method.BasicReject] = "basic.reject",
        [Method.BasicRecover] = "basic.recover",
        [Method.BasicNack] = "basic.nack",
        [Method.ConfirmSelect] = "confirm.select",
        [Method.TxSelect] = "tx.select",
        [Method.TxCommit] = "tx.commit",
        [Method.TxRollback] = "tx.rollback",
    }.ToFrozenDictionary();

    /// <summary>Returns the name of any method, for an error.</summary>
    public static string NameOf(Method method) =>
        Names.GetValueOrDefault(method) ?? $"{(uint)method >> 16}.{(int)method & 0xFFFF}";

    /// <summary>True for the methods of the class <c>connection</c>, which use channel 0.</summary>
    public static bool IsOfConnection(Method method) => (int)method >> 16 == 10;
}
