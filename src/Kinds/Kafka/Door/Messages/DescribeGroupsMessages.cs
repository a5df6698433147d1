using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the state and the members of groups, in the terms of the classic protocol.</summary>
internal sealed class DescribeGroupsRequest : IRequest<DescribeGroupsResponse>
{
    public IReadOnlyList<string> Groups = [];
    public bool IncludeAuthorizedOperations;

    public short ApiKey => 15;

    public void Describe(Fields fields)
    {
        fields.List(ref Groups);
        fields.From(3).Bool(ref IncludeAuthorizedOperations);
    }
}

/// <summary>The response to <see cref="DescribeGroupsRequest"/>.</summary>
internal sealed class DescribeGroupsResponse : IMessage
{
    public IReadOnlyList<Group> Groups = [];

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.List(ref Groups);
    }

    internal sealed class Group : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;
        public string GroupId = "";
        public string State = "";
        public string ProtocolType = "";
        public string Protocol = "";
        public IReadOnlyList<Member> Members = [];
        public int AuthorizedOperations = int.MinValue;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.From(6).NullableString(ref ErrorMessage);
            fields.String(ref GroupId);
            fields.String(ref State);
            fields.String(ref ProtocolType);
            fields.String(ref Protocol);
            fields.List(ref Members);
            fields.From(3).Int32(ref AuthorizedOperations);
        }
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public string? InstanceId;
        public string ClientId = "";
        public string ClientHost = "";
        public ReadOnlyMemory<byte> Metadata;
        public ReadOnlyMemory<byte> Assignment;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.From(4).NullableString(ref InstanceId);
            fields.String(ref ClientId);
            fields.String(ref ClientHost);
            fields.Bytes(ref Metadata);
            fields.Bytes(ref Assignment);
        }
    }
}
