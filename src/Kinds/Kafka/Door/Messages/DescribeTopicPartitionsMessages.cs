using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for one page of partitions. An empty list asks for all topics.</summary>
internal sealed class DescribeTopicPartitionsRequest : IRequest<DescribeTopicPartitionsResponse>
{
    public IReadOnlyList<Topic> Topics = [];
    public int MaxPartitions = 2000;
    public TopicCursor? Cursor;

    public short ApiKey => 75;

    public void Describe(Fields fields)
    {
        fields.List(ref Topics);
        fields.Int32(ref MaxPartitions);
        fields.NullableStruct(ref Cursor);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";

        public void Describe(Fields fields) => fields.String(ref Name);
    }
}

/// <summary>The response to <see cref="DescribeTopicPartitionsRequest"/>.</summary>
internal sealed class DescribeTopicPartitionsResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];
    public TopicCursor? NextCursor;

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Topics);
        fields.NullableStruct(ref NextCursor);
    }

    internal sealed class Topic : IMessage
    {
        public StreamError Error;
        public string? Name;
        public Guid Id;
        public bool IsInternal;
        public IReadOnlyList<Partition> Partitions = [];
        public int Operations = int.MinValue;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref Name);
            fields.Uuid(ref Id);
            fields.Bool(ref IsInternal);
            fields.List(ref Partitions);
            fields.Int32(ref Operations);
        }
    }

    internal sealed class Partition : IMessage
    {
        public StreamError Error;
        public int Index;
        public int Leader;
        public int LeaderEpoch;
        public IReadOnlyList<int> Replicas = [];
        public IReadOnlyList<int> InSync = [];
        public IReadOnlyList<int>? EligibleLeaders = [];
        public IReadOnlyList<int>? LastKnownEligibleLeaders = [];
        public IReadOnlyList<int> Offline = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.Int32(ref Index);
            fields.Int32(ref Leader);
            fields.Int32(ref LeaderEpoch);
            fields.List(ref Replicas);
            fields.List(ref InSync);
            fields.NullableList(ref EligibleLeaders);
            fields.NullableList(ref LastKnownEligibleLeaders);
            fields.List(ref Offline);
        }
    }
}
