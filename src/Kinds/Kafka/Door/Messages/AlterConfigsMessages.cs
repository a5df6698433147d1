using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Replaces all settings of topics and brokers.</summary>
internal sealed class AlterConfigsRequest : IRequest<AlterConfigsResponse>
{
    public IReadOnlyList<Resource> Resources = [];
    public bool ValidatesOnly;

    public short ApiKey => 33;

    public void Describe(Fields fields)
    {
        fields.List(ref Resources);
        fields.Bool(ref ValidatesOnly);
    }

    internal sealed class Resource : IMessage
    {
        public sbyte Type;
        public string Name = "";
        public IReadOnlyList<ConfigValue> Configs = [];

        public void Describe(Fields fields)
        {
            fields.Int8(ref Type);
            fields.String(ref Name);
            fields.List(ref Configs);
        }
    }
}

/// <summary>The response to <see cref="AlterConfigsRequest"/>.</summary>
internal sealed class AlterConfigsResponse : IMessage
{
    public IReadOnlyList<Result> Results = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Results);
    }

    internal sealed class Result : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;
        public sbyte Type;
        public string Name = "";

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.Int8(ref Type);
            fields.String(ref Name);
        }
    }
}
