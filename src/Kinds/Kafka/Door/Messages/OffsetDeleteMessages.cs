using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Deletes committed offsets of a group.</summary>
internal sealed class OffsetDeleteRequest : IRequest<OffsetDeleteResponse>
{
    public string GroupId = "";
    public IReadOnlyList<TopicPartitions> Topics = [];

    public short ApiKey => 47;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.List(ref Topics);
    }
}

/// <summary>The response to <see cref="OffsetDeleteRequest"/>.</summary>
internal sealed class OffsetDeleteResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<TopicOutcome> Topics = [];

    public void Describe(Fields fields)
    {
        fields.Error(ref Error);
        fields.ThrottleTime();
        fields.List(ref Topics);
    }
}
