using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Messages;

/// <summary>A setting with the value that a client wants it to have.</summary>
internal sealed class ConfigValue : IMessage
{
    public string Name = "";
    public string? Value;

    public void Describe(Fields fields)
    {
        fields.String(ref Name);
        fields.NullableString(ref Value);
    }
}
