using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What is served, and in which versions: the first thing that clients ask.</summary>
internal static class ApiVersionsApi
{
    /// <summary>Its number.</summary>
    public const short Key = 18;

    /// <summary>Serves it. Who asks in a version that is not known gets the oldest answer and tries again (KIP-511).</summary>
    public static ValueTask ServeAsync(KafkaCall call)
    {
        WireWriter answer = call.Answer;
        bool isKnown = call.Version <= call.Api.Most;
        answer.IsFlexible = isKnown && call.Version >= call.Api.Flexible;
        call.WriteError(isKnown ? StreamError.None : StreamError.UnsupportedVersion);
        answer.List(isKnown ? KafkaApi.All : [call.Api], static (to, api) =>
        {
            to.Int16(api.Key);
            to.Int16(api.Advertised);
            to.Int16(api.Most);
            to.Tags();
        });
        if (isKnown && call.Version >= 1) { answer.Int32(0); }
        answer.Tags();
        return default;
    }
}
