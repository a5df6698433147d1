using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Finds offsets by timestamp, or the ends of partitions.</summary>
internal sealed class ListOffsetsRequest : IRequest<ListOffsetsResponse>
{
    public int ReplicaId = -1;
    public sbyte IsolationLevel;
    public IReadOnlyList<Topic> Topics = [];
    public int TimeoutMs;

    public short ApiKey => 2;

    public void Describe(Fields fields)
    {
        fields.Int32(ref ReplicaId);
        fields.From(2).Int8(ref IsolationLevel);
        fields.List(ref Topics);
        fields.From(10).Int32(ref TimeoutMs);
    }

    internal sealed class Topic : TopicOf<Partition>;

    internal sealed class Partition : IMessage
    {
        public int Index;
        public int CurrentLeaderEpoch = -1;
        public long Timestamp;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.From(4).Int32(ref CurrentLeaderEpoch);
            fields.Int64(ref Timestamp);
        }
    }
}

/// <summary>The response to <see cref="ListOffsetsRequest"/>.</summary>
internal sealed class ListOffsetsResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.From(2).ThrottleTime();
        fields.List(ref Topics);
    }

    internal sealed class Topic : TopicOf<Partition>;

    internal sealed class Partition : ITaggedMessage
    {
        private const uint HoldTag = 10_000; // Quorate's own, far above those of Kafka. Only its tools get it.

        public int Index;
        public StreamError Error;
        public long Timestamp = -1;
        public long Offset = -1;
        public int LeaderEpoch = -1;
        public long Held;
        public string Holder = "";

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.Error(ref Error);
            fields.Int64(ref Timestamp);
            fields.Int64(ref Offset);
            fields.From(4).Int32(ref LeaderEpoch);
        }

        public void DescribeTags(TaggedFields tags)
        {
            Fields hold = tags.Tag(HoldTag, isSet: Held != 0);
            hold.Int64(ref Held);
            hold.String(ref Holder);
        }
    }
}
