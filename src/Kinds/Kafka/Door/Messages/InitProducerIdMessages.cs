using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for a producer id, or for its next epoch.</summary>
internal sealed class InitProducerIdRequest : IRequest<InitProducerIdResponse>
{
    public string? TransactionalId;
    public int TransactionTimeoutMs;
    public long ProducerId = -1;
    public short ProducerEpoch = -1;

    public short ApiKey => 22;

    public void Describe(Fields fields)
    {
        fields.NullableString(ref TransactionalId);
        fields.Int32(ref TransactionTimeoutMs);
        fields.From(3).Int64(ref ProducerId);
        fields.From(3).Int16(ref ProducerEpoch);
    }
}

/// <summary>The response to <see cref="InitProducerIdRequest"/>.</summary>
internal sealed class InitProducerIdResponse : IMessage
{
    public StreamError Error;
    public long ProducerId;
    public short ProducerEpoch;

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.Int64(ref ProducerId);
        fields.Int16(ref ProducerEpoch);
    }
}
