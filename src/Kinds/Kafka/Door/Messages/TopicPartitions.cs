using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Partitions of one topic, as many messages name them.</summary>
internal sealed class TopicPartitions : IMessage
{
    public string Name = "";
    public IReadOnlyList<int> Partitions = [];

    public void Describe(Fields fields)
    {
        fields.String(ref Name);
        fields.List(ref Partitions);
    }
}
