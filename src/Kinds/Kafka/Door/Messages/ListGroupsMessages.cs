using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Lists groups. An empty filter matches all of them.</summary>
internal sealed class ListGroupsRequest : IRequest<ListGroupsResponse>
{
    public IReadOnlyList<string> States = [];
    public IReadOnlyList<string> Types = [];

    public short ApiKey => 16;

    public void Describe(Fields fields)
    {
        fields.From(4).List(ref States);
        fields.From(5).List(ref Types);
    }
}

/// <summary>The response to <see cref="ListGroupsRequest"/>.</summary>
internal sealed class ListGroupsResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<Group> Groups = [];

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.Error(ref Error);
        fields.List(ref Groups);
    }

    internal sealed class Group : IMessage
    {
        public string GroupId = "";
        public string ProtocolType = "";
        public string State = "";
        public string Type = "";

        public void Describe(Fields fields)
        {
            fields.String(ref GroupId);
            fields.String(ref ProtocolType);
            fields.From(4).String(ref State);
            fields.From(5).String(ref Type);
        }
    }
}
