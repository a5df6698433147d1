using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for a preferred (type 0) or unclean (1) election. A null list means all partitions.</summary>
internal sealed class ElectLeadersRequest : IRequest<ElectLeadersResponse>
{
    public sbyte Type;
    public IReadOnlyList<TopicPartitions>? Topics;
    public int TimeoutMs;

    public short ApiKey => 43;

    public void Describe(Fields fields)
    {
        fields.From(1).Int8(ref Type);
        fields.NullableList(ref Topics);
        fields.Int32(ref TimeoutMs);
    }
}

/// <summary>The response to <see cref="ElectLeadersRequest"/>.</summary>
internal sealed class ElectLeadersResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<ExplainedOutcome> Topics = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.From(1).Error(ref Error);
        fields.List(ref Topics);
    }
}
