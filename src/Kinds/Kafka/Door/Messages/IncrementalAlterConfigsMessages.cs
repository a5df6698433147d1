using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Changes some settings of topics and brokers.</summary>
internal sealed class IncrementalAlterConfigsRequest : IRequest<AlterConfigsResponse>
{
    public IReadOnlyList<Resource> Resources = [];
    public bool ValidatesOnly;

    public short ApiKey => 44;

    public void Describe(Fields fields)
    {
        fields.List(ref Resources);
        fields.Bool(ref ValidatesOnly);
    }

    internal sealed class Resource : IMessage
    {
        public sbyte Type;
        public string Name = "";
        public IReadOnlyList<Config> Configs = [];

        public void Describe(Fields fields)
        {
            fields.Int8(ref Type);
            fields.String(ref Name);
            fields.List(ref Configs);
        }
    }

    internal sealed class Config : IMessage
    {
        public string Name = "";
        public sbyte Operation;
        public string? Value;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.Int8(ref Operation);
            fields.NullableString(ref Value);
        }
    }
}
