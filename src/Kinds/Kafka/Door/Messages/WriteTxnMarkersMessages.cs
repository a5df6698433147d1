using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Ends transactions without their producers.</summary>
internal sealed class WriteTxnMarkersRequest : IRequest<WriteTxnMarkersResponse>
{
    public IReadOnlyList<Marker> Markers = [];

    public short ApiKey => 27;

    public void Describe(Fields fields) => fields.List(ref Markers);

    internal sealed class Marker : IMessage
    {
        public long ProducerId;
        public short ProducerEpoch;
        public bool Commits;
        public IReadOnlyList<TopicPartitions> Topics = [];
        public int CoordinatorEpoch;

        public void Describe(Fields fields)
        {
            fields.Int64(ref ProducerId);
            fields.Int16(ref ProducerEpoch);
            fields.Bool(ref Commits);
            fields.List(ref Topics);
            fields.Int32(ref CoordinatorEpoch);
        }
    }
}

/// <summary>The response to <see cref="WriteTxnMarkersRequest"/>.</summary>
internal sealed class WriteTxnMarkersResponse : IMessage
{
    public IReadOnlyList<Marker> Markers = [];

    public void Describe(Fields fields) => fields.List(ref Markers);

    internal sealed class Marker : IMessage
    {
        public long ProducerId;
        public IReadOnlyList<TopicOutcome> Topics = [];

        public void Describe(Fields fields)
        {
            fields.Int64(ref ProducerId);
            fields.List(ref Topics);
        }
    }
}
