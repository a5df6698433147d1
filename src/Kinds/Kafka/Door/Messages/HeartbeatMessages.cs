using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Keeps a member of the classic protocol in its group.</summary>
internal sealed class HeartbeatRequest : IRequest<HeartbeatResponse>
{
    public string GroupId = "";
    public int Generation;
    public string MemberId = "";
    public string? InstanceId;

    public short ApiKey => 12;

    public void Describe(Fields fields)
    {
        fields.String(ref GroupId);
        fields.Int32(ref Generation);
        fields.String(ref MemberId);
        fields.From(3).NullableString(ref InstanceId);
    }
}

/// <summary>The response to <see cref="HeartbeatRequest"/>.</summary>
internal sealed class HeartbeatResponse : IMessage
{
    public StreamError Error;

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.Error(ref Error);
    }
}
