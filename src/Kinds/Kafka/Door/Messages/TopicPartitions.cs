using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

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

    /// <summary>Returns these partitions with error codes. The function is called once for each, in order.</summary>
    public TopicOutcome Outcome(Func<StreamError> error) => new()
    {
        Name = Name,
        Partitions = [.. Partitions.Select(index => new TopicOutcome.Partition { Index = index, Error = error() })],
    };
}
