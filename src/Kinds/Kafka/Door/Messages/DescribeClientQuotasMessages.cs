using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the client quotas that match a filter.</summary>
internal sealed class DescribeClientQuotasRequest : IRequest<DescribeClientQuotasResponse>
{
    public IReadOnlyList<Component> Components = [];
    public bool IsStrict;

    public short ApiKey => 48;

    public void Describe(Fields fields)
    {
        fields.List(ref Components);
        fields.Bool(ref IsStrict);
    }

    internal sealed class Component : IMessage
    {
        public string EntityType = "";
        public sbyte MatchType;
        public string? Match;

        public void Describe(Fields fields)
        {
            fields.String(ref EntityType);
            fields.Int8(ref MatchType);
            fields.NullableString(ref Match);
        }
    }
}

/// <summary>The response to <see cref="DescribeClientQuotasRequest"/>.</summary>
internal sealed class DescribeClientQuotasResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public IReadOnlyList<Entry>? Entries;

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.NullableList(ref Entries);
    }

    internal sealed class Entry : IMessage
    {
        public IReadOnlyList<QuotaEntity> Entity = [];
        public IReadOnlyList<Quota> Values = [];

        public void Describe(Fields fields)
        {
            fields.List(ref Entity);
            fields.List(ref Values);
        }
    }

    internal sealed class Quota : IMessage
    {
        public string Key = "";
        public double Value;

        public void Describe(Fields fields)
        {
            fields.String(ref Key);
            fields.Float64(ref Value);
        }
    }
}
