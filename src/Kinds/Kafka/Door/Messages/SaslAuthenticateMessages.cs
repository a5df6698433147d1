using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Carries one SASL token.</summary>
internal sealed class SaslAuthenticateRequest : IRequest<SaslAuthenticateResponse>
{
    public ReadOnlyMemory<byte> Token;

    public short ApiKey => 36;

    public void Describe(Fields fields) => fields.Bytes(ref Token);
}

/// <summary>The response to <see cref="SaslAuthenticateRequest"/>.</summary>
internal sealed class SaslAuthenticateResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public ReadOnlyMemory<byte> Token;
    public long SessionLifetimeMs;

    public void Describe(Fields fields)
    {
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.Bytes(ref Token);
        fields.From(1).Int64(ref SessionLifetimeMs);
    }
}
