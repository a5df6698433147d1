using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Joins, stays in or leaves a group with the consumer protocol. A null means no change.</summary>
internal sealed class ConsumerGroupHeartbeatRequest : IRequest<ConsumerGroupHeartbeatResponse>
{
    public string GroupId = "";
    public string MemberId = "";
    public int MemberEpoch;
    public string? InstanceId;
    public string? RackId;
    public int RebalanceTimeoutMs = -1;
    public IReadOnlyList<string>? TopicNames;
    public string? TopicRegex;
    public string? Assignor;
    public IReadOnlyList<Topic>? Owned;

    public short ApiKey => 68;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.String(ref MemberId);
        fields.Int32(ref MemberEpoch);
        fields.NullableString(ref InstanceId);
        fields.NullableString(ref RackId);
        fields.Int32(ref RebalanceTimeoutMs);
        fields.NullableList(ref TopicNames);
        fields.From(1).NullableString(ref TopicRegex);
        fields.NullableString(ref Assignor);
        fields.NullableList(ref Owned);
    }

    internal sealed class Topic : IMessage
    {
        public Guid TopicId;
        public IReadOnlyList<int> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.Uuid(ref TopicId);
            fields.List(ref Partitions);
        }
    }
}

/// <summary>The response to <see cref="ConsumerGroupHeartbeatRequest"/>.</summary>
internal sealed class ConsumerGroupHeartbeatResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public string? MemberId;
    public int MemberEpoch;
    public int HeartbeatIntervalMs;
    public Assignment? Assigned;

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.NullableString(ref MemberId);
        fields.Int32(ref MemberEpoch);
        fields.Int32(ref HeartbeatIntervalMs);
        fields.NullableStruct(ref Assigned);
    }

    internal sealed class Assignment : IMessage
    {
        public IReadOnlyList<ConsumerGroupHeartbeatRequest.Topic> Topics = [];

        public void Describe(Fields fields) => fields.List(ref Topics);
    }
}
