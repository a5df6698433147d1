using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for a member's assignment. The leader's request carries all assignments.</summary>
internal sealed class SyncGroupRequest : IRequest<SyncGroupResponse>
{
    public string GroupId = "";
    public int Generation;
    public string MemberId = "";
    public string? InstanceId;
    public string? ProtocolType;
    public string? ProtocolName;
    public IReadOnlyList<Member> Assignments = [];

    public short ApiKey => 14;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.Int32(ref Generation);
        fields.String(ref MemberId);
        fields.From(3).NullableString(ref InstanceId);
        fields.From(5).NullableString(ref ProtocolType);
        fields.From(5).NullableString(ref ProtocolName);
        fields.List(ref Assignments);
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public ReadOnlyMemory<byte> Assignment;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.Bytes(ref Assignment);
        }
    }
}

/// <summary>The response to <see cref="SyncGroupRequest"/>.</summary>
internal sealed class SyncGroupResponse : IMessage
{
    public StreamError Error;
    public string? ProtocolType;
    public string? ProtocolName;
    public ReadOnlyMemory<byte> Assignment;

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.Error(ref Error);
        fields.From(5).NullableString(ref ProtocolType);
        fields.From(5).NullableString(ref ProtocolName);
        fields.Bytes(ref Assignment);
    }
}
