using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Sets and removes client quotas.</summary>
internal sealed class AlterClientQuotasRequest : IRequest<AlterClientQuotasResponse>
{
    public IReadOnlyList<Entry> Entries = [];
    public bool ValidatesOnly;

    public short ApiKey => 49;

    public void Describe(Fields fields)
    {
        fields.List(ref Entries);
        fields.Bool(ref ValidatesOnly);
    }

    internal sealed class Entry : IMessage
    {
        public IReadOnlyList<QuotaEntity> Entity = [];
        public IReadOnlyList<Operation> Operations = [];

        public void Describe(Fields fields)
        {
            fields.List(ref Entity);
            fields.List(ref Operations);
        }
    }

    internal sealed class Operation : IMessage
    {
        public string Key = "";
        public double Value;
        public bool Removes;

        public void Describe(Fields fields)
        {
            fields.String(ref Key);
            fields.Float64(ref Value);
            fields.Bool(ref Removes);
        }
    }
}

/// <summary>The response to <see cref="AlterClientQuotasRequest"/>.</summary>
internal sealed class AlterClientQuotasResponse : IMessage
{
    public IReadOnlyList<Entry> Entries = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Entries);
    }

    internal sealed class Entry : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;
        public IReadOnlyList<QuotaEntity> Entity = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.List(ref Entity);
        }
    }
}
