using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>The client chooses how to log in.</summary>
internal static class SaslHandshakeApi
{
    /// <summary>Serves it. After version 0 the tokens come without headers.</summary>
    public static ValueTask ServeAsync(KafkaCall call)
    {
        bool isKnown = call.Session.Login.Choose(call.Request.String(), hasBareTokens: call.Version == 0);
        call.WriteError(isKnown ? StreamError.None : StreamError.UnsupportedSaslMechanism);
        call.Answer.List(SaslLogin.Mechanisms, static (to, name) => to.String(name));
        return default;
    }
}
