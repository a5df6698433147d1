using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>The partition at which a page of DescribeTopicPartitions starts.</summary>
internal sealed class TopicCursor : IMessage
{
    public string Topic = "";
    public int Partition;

    public void Describe(Fields fields)
    {
        fields.String(ref Topic);
        fields.Int32(ref Partition);
    }
}
