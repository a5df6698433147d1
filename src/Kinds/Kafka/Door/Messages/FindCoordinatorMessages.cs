using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the coordinators of groups (key type 0) or transactional ids (1).</summary>
internal sealed class FindCoordinatorRequest : IRequest<FindCoordinatorResponse>
{
    public string Key = "";
    public sbyte KeyType;
    public IReadOnlyList<string> Keys = [];

    public short ApiKey => 10;

    public void Describe(Fields fields)
    {
        fields.UpTo(3).String(ref Key);
        fields.From(1).Int8(ref KeyType);
        fields.From(4).List(ref Keys);
    }
}

/// <summary>The response to <see cref="FindCoordinatorRequest"/>.</summary>
internal sealed class FindCoordinatorResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public int NodeId;
    public string Host = "";
    public int Port;
    public IReadOnlyList<Coordinator> Coordinators = [];

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.UpTo(3).Error(ref Error);
        fields.From(1).UpTo(3).NullableString(ref ErrorMessage);
        fields.UpTo(3).Int32(ref NodeId);
        fields.UpTo(3).String(ref Host);
        fields.UpTo(3).Int32(ref Port);
        fields.From(4).List(ref Coordinators);
    }

    internal sealed class Coordinator : IMessage
    {
        public string Key = "";
        public int NodeId = -1;
        public string Host = "";
        public int Port = -1;
        public StreamError Error;
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.String(ref Key);
            fields.Int32(ref NodeId);
            fields.String(ref Host);
            fields.Int32(ref Port);
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
        }
    }
}
