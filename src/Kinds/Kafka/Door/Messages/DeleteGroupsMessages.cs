using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Deletes empty groups with their offsets.</summary>
internal sealed class DeleteGroupsRequest : IRequest<DeleteGroupsResponse>
{
    public IReadOnlyList<string> Groups = [];

    public short ApiKey => 42;

    public void Describe(Fields fields) => fields.List(ref Groups);
}

/// <summary>The response to <see cref="DeleteGroupsRequest"/>.</summary>
internal sealed class DeleteGroupsResponse : IMessage
{
    public IReadOnlyList<Result> Results = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Results);
    }

    internal sealed class Result : IMessage
    {
        public string GroupId = "";
        public StreamError Error;

        public void Describe(Fields fields)
        {
            fields.String(ref GroupId);
            fields.Error(ref Error);
        }
    }
}
