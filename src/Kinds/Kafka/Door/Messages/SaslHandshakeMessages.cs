using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Chooses a SASL mechanism.</summary>
internal sealed class SaslHandshakeRequest : IRequest<SaslHandshakeResponse>
{
    public string Mechanism = "";

    public short ApiKey => 17;

    public void Describe(Fields fields) => fields.String(ref Mechanism);
}

/// <summary>The response to <see cref="SaslHandshakeRequest"/>.</summary>
internal sealed class SaslHandshakeResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<string> Mechanisms = [];

    public void Describe(Fields fields)
    {
        fields.Error(ref Error);
        fields.List(ref Mechanisms);
    }
}
