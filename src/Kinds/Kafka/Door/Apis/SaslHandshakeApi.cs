using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>The client chooses how to log in.</summary>
internal static class SaslHandshakeApi
{
    /// <summary>Serves it. After version 0 the tokens come without headers.</summary>
    public static ValueTask ServeAsync(KafkaCall call)
    {
        string mechanism = call.Read<SaslHandshakeRequest>().Mechanism;
        bool isKnown = call.Session.Login.Choose(mechanism, hasBareTokens: call.Version == 0);
        call.Reply(new SaslHandshakeResponse
        {
            Error = isKnown ? StreamError.None : StreamError.UnsupportedSaslMechanism,
            Mechanisms = [.. SaslLogin.Mechanisms],
        });
        return default;
    }
}
