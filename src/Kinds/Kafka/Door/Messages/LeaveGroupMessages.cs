using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Removes members from a group.</summary>
internal sealed class LeaveGroupRequest : IRequest<LeaveGroupResponse>
{
    public string GroupId = "";
    public string MemberId = "";
    public IReadOnlyList<Member> Members = [];

    public short ApiKey => 13;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.UpTo(2).String(ref MemberId);
        fields.From(3).List(ref Members);
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public string? InstanceId;
        public string? Reason;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.NullableString(ref InstanceId);
            fields.From(5).NullableString(ref Reason);
        }
    }
}

/// <summary>The response to <see cref="LeaveGroupRequest"/>.</summary>
internal sealed class LeaveGroupResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<Member> Members = [];

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.Error(ref Error);
        fields.From(3).List(ref Members);
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public string? InstanceId;
        public StreamError Error;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.NullableString(ref InstanceId);
            fields.Error(ref Error);
        }
    }
}
