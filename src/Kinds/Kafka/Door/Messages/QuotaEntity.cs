using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>A user, client id or address to which a quota applies. A null name means the default.</summary>
internal sealed class QuotaEntity : IMessage
{
    public string Type = "";
    public string? Name;

    public void Describe(Fields fields)
    {
        fields.String(ref Type);
        fields.NullableString(ref Name);
    }
}
