using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Creates topics. The server chooses a number that is -1.</summary>
internal sealed class CreateTopicsRequest : IRequest<CreateTopicsResponse>
{
    public IReadOnlyList<Topic> Topics = [];
    public int TimeoutMs;
    public bool ValidatesOnly;

    public short ApiKey => 19;

    public void Describe(Fields fields)
    {
        fields.List(ref Topics);
        fields.Int32(ref TimeoutMs);
        fields.From(1).Bool(ref ValidatesOnly);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public int Partitions = -1;
        public short ReplicationFactor = -1;
        public IReadOnlyList<Assignment> Assignments = [];
        public IReadOnlyList<ConfigValue> Configs = [];

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.Int32(ref Partitions);
            fields.Int16(ref ReplicationFactor);
            fields.List(ref Assignments);
            fields.List(ref Configs);
        }
    }

    internal sealed class Assignment : IMessage
    {
        public int Partition;
        public IReadOnlyList<int> Brokers = [];

        public void Describe(Fields fields)
        {
            fields.Int32(ref Partition);
            fields.List(ref Brokers);
        }
    }
}

/// <summary>The response to <see cref="CreateTopicsRequest"/>.</summary>
internal sealed class CreateTopicsResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.From(2).ThrottleTime();
        fields.List(ref Topics);
    }

    internal sealed class Topic : ITaggedMessage
    {
        public string Name = "";
        public Guid Id;
        public StreamError Error;
        public string? ErrorMessage;
        public StreamError ConfigError;
        public int Partitions = -1;
        public short ReplicationFactor = -1;
        public IReadOnlyList<Config>? Configs = [];

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.From(7).Uuid(ref Id);
            fields.Error(ref Error);
            fields.From(1).NullableString(ref ErrorMessage);
            fields.From(5).Int32(ref Partitions);
            fields.From(5).Int16(ref ReplicationFactor);
            fields.From(5).NullableList(ref Configs);
        }

        public void DescribeTags(TaggedFields tags) =>
            tags.Tag(0, ConfigError != StreamError.None).Error(ref ConfigError);
    }

    internal sealed class Config : IMessage
    {
        public string Name = "";
        public string? Value;
        public bool IsReadOnly;
        public sbyte Source;
        public bool IsSensitive;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.NullableString(ref Value);
            fields.Bool(ref IsReadOnly);
            fields.Int8(ref Source);
            fields.Bool(ref IsSensitive);
        }
    }
}
