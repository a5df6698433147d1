using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the state and the members of groups of the consumer protocol.</summary>
internal sealed class ConsumerGroupDescribeRequest : IRequest<ConsumerGroupDescribeResponse>
{
    public IReadOnlyList<string> Groups = [];
    public bool IncludeAuthorizedOperations;

    public short ApiKey => 69;

    public void Describe(Fields fields)
    {
        fields.List(ref Groups);
        fields.Bool(ref IncludeAuthorizedOperations);
    }
}

/// <summary>The response to <see cref="ConsumerGroupDescribeRequest"/>.</summary>
internal sealed class ConsumerGroupDescribeResponse : IMessage
{
    public IReadOnlyList<Group> Groups = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Groups);
    }

    internal sealed class Group : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;
        public string GroupId = "";
        public string State = "";
        public int GroupEpoch;
        public int AssignmentEpoch;
        public string Assignor = "";
        public IReadOnlyList<Member> Members = [];
        public int AuthorizedOperations = int.MinValue;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.String(ref GroupId);
            fields.String(ref State);
            fields.Int32(ref GroupEpoch);
            fields.Int32(ref AssignmentEpoch);
            fields.String(ref Assignor);
            fields.List(ref Members);
            fields.Int32(ref AuthorizedOperations);
        }
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public string? InstanceId;
        public string? RackId;
        public int MemberEpoch;
        public string ClientId = "";
        public string ClientHost = "";
        public IReadOnlyList<string> TopicNames = [];
        public string? TopicRegex;
        public Assignment Assigned = new();
        public Assignment Target = new();
        public sbyte MemberType = -1;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.NullableString(ref InstanceId);
            fields.NullableString(ref RackId);
            fields.Int32(ref MemberEpoch);
            fields.String(ref ClientId);
            fields.String(ref ClientHost);
            fields.List(ref TopicNames);
            fields.NullableString(ref TopicRegex);
            fields.Struct(ref Assigned);
            fields.Struct(ref Target);
            fields.From(1).Int8(ref MemberType);
        }
    }

    internal sealed class Assignment : IMessage
    {
        public IReadOnlyList<Topic> Topics = [];

        public void Describe(Fields fields) => fields.List(ref Topics);
    }

    internal sealed class Topic : IMessage
    {
        public Guid TopicId;
        public string Name = "";
        public IReadOnlyList<int> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.Uuid(ref TopicId);
            fields.String(ref Name);
            fields.List(ref Partitions);
        }
    }
}
