using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Deletes topics, by name or by id.</summary>
internal sealed class DeleteTopicsRequest : IRequest<DeleteTopicsResponse>
{
    public IReadOnlyList<Topic> Topics = [];
    public IReadOnlyList<string> Names = [];
    public int TimeoutMs;

    public short ApiKey => 20;

    public void Describe(Fields fields)
    {
        fields.From(6).List(ref Topics);
        fields.UpTo(5).List(ref Names);
        fields.Int32(ref TimeoutMs);
    }

    internal sealed class Topic : IMessage
    {
        public string? Name;
        public Guid Id;

        public void Describe(Fields fields)
        {
            fields.NullableString(ref Name);
            fields.Uuid(ref Id);
        }
    }
}

/// <summary>The response to <see cref="DeleteTopicsRequest"/>.</summary>
internal sealed class DeleteTopicsResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.From(1).ThrottleTime();
        fields.List(ref Topics);
    }

    internal sealed class Topic : IMessage
    {
        public string? Name;
        public Guid Id;
        public StreamError Error;
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.NullableString(ref Name);
            fields.From(6).Uuid(ref Id);
            fields.Error(ref Error);
            fields.From(5).NullableString(ref ErrorMessage);
        }
    }
}
