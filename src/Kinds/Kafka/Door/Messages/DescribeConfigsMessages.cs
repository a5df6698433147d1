using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the settings of topics and brokers.</summary>
internal sealed class DescribeConfigsRequest : IRequest<DescribeConfigsResponse>
{
    public IReadOnlyList<Resource> Resources = [];
    public bool IncludesSynonyms;
    public bool IncludesDocumentation;

    public short ApiKey => 32;

    public void Describe(Fields fields)
    {
        fields.List(ref Resources);
        fields.From(1).Bool(ref IncludesSynonyms);
        fields.From(3).Bool(ref IncludesDocumentation);
    }

    internal sealed class Resource : IMessage
    {
        public sbyte Type;
        public string Name = "";
        public IReadOnlyList<string>? Keys;

        public void Describe(Fields fields)
        {
            fields.Int8(ref Type);
            fields.String(ref Name);
            fields.NullableList(ref Keys);
        }
    }
}

/// <summary>The response to <see cref="DescribeConfigsRequest"/>.</summary>
internal sealed class DescribeConfigsResponse : IMessage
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
        public IReadOnlyList<Config> Configs = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.Int8(ref Type);
            fields.String(ref Name);
            fields.List(ref Configs);
        }
    }

    internal sealed class Config : IMessage
    {
        public string Name = "";
        public string? Value;
        public bool IsReadOnly;
        public bool IsDefault;
        public sbyte Source;
        public bool IsSensitive;
        public IReadOnlyList<Synonym> Synonyms = [];
        public sbyte Type;
        public string? Documentation;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.NullableString(ref Value);
            fields.Bool(ref IsReadOnly);
            fields.UpTo(0).Bool(ref IsDefault);
            fields.From(1).Int8(ref Source);
            fields.Bool(ref IsSensitive);
            fields.From(1).List(ref Synonyms);
            fields.From(3).Int8(ref Type);
            fields.From(3).NullableString(ref Documentation);
        }
    }

    internal sealed class Synonym : IMessage
    {
        public string Name = "";
        public string? Value;
        public sbyte Source;

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.NullableString(ref Value);
            fields.Int8(ref Source);
        }
    }
}
