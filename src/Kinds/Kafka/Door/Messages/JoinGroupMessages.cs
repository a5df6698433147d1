using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Joins a group with the classic protocol.</summary>
internal sealed class JoinGroupRequest : IRequest<JoinGroupResponse>
{
    public string GroupId = "";
    public int SessionTimeoutMs;
    public int RebalanceTimeoutMs = -1;
    public string MemberId = "";
    public string? InstanceId;
    public string ProtocolType = "";
    public IReadOnlyList<Protocol> Protocols = [];
    public string? Reason;

    public short ApiKey => 11;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.Int32(ref SessionTimeoutMs);
        fields.From(1).Int32(ref RebalanceTimeoutMs);
        fields.String(ref MemberId);
        fields.From(5).NullableString(ref InstanceId);
        fields.String(ref ProtocolType);
        fields.List(ref Protocols);
        fields.From(8).NullableString(ref Reason);
    }

    internal sealed class Protocol : IMessage
    {
        public string Name = "";
        public ReadOnlyMemory<byte> Metadata;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.Bytes(ref Metadata);
        }
    }
}

/// <summary>The response to <see cref="JoinGroupRequest"/>.</summary>
internal sealed class JoinGroupResponse : IMessage
{
    public StreamError Error;
    public int Generation = -1;
    public string? ProtocolType;
    public string? ProtocolName;
    public string Leader = "";
    public bool SkipAssignment;
    public string MemberId = "";
    public IReadOnlyList<Member> Members = [];

    public void Describe(Fields fields)
    {
        fields.From(2).ThrottleTime();
        fields.Error(ref Error);
        fields.Int32(ref Generation);
        fields.From(7).NullableString(ref ProtocolType);
        fields.NullableString(ref ProtocolName);
        fields.String(ref Leader);
        fields.From(9).Bool(ref SkipAssignment);
        fields.String(ref MemberId);
        fields.List(ref Members);
    }

    internal sealed class Member : IMessage
    {
        public string MemberId = "";
        public string? InstanceId;
        public ReadOnlyMemory<byte> Metadata;

        public void Describe(Fields fields)
        {
            fields.String(ref MemberId);
            fields.From(5).NullableString(ref InstanceId);
            fields.Bytes(ref Metadata);
        }
    }
}
