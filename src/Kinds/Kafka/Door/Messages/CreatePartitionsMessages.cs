using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Raises the number of partitions of topics.</summary>
internal sealed class CreatePartitionsRequest : IRequest<CreatePartitionsResponse>
{
    public IReadOnlyList<Topic> Topics = [];
    public int TimeoutMs;
    public bool ValidatesOnly;

    public short ApiKey => 37;

    public void Describe(Fields fields)
    {
        fields.List(ref Topics);
        fields.Int32(ref TimeoutMs);
        fields.Bool(ref ValidatesOnly);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public int Count;
        public IReadOnlyList<Assignment>? Assignments;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.Int32(ref Count);
            fields.NullableList(ref Assignments);
        }
    }

    internal sealed class Assignment : IMessage
    {
        public IReadOnlyList<int> Brokers = [];

        public void Describe(Fields fields) => fields.List(ref Brokers);
    }
}

/// <summary>The response to <see cref="CreatePartitionsRequest"/>.</summary>
internal sealed class CreatePartitionsResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Topics);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public StreamError Error;
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
        }
    }
}
