using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Lists the APIs and their versions. Clients send this request first.</summary>
internal static class ApiVersionsApi
{
    /// <summary>The API key.</summary>
    public const short Key = 18;

    /// <summary>Serves it. An unknown version gets an error in version 0, and the client retries (KIP-511).</summary>
    public static ValueTask ServeAsync(KafkaCall call)
    {
        if (call.Version >= 0 && call.Version <= call.Api.Most)
        {
            IEnumerable<KafkaApi> served = KafkaApi.All.Where(api => api.Level <= call.Session.Keyspace.Node.Level);
            call.Reply(new ApiVersionsResponse { Apis = [.. served.Select(Describe)] });
            return default;
        }

        var refusal = new ApiVersionsResponse { Error = StreamError.UnsupportedVersion, Apis = [Describe(call.Api)] };
        call.Note(refusal.Error);
        call.Answer.IsFlexible = false;
        call.Answer.Message(refusal, version: 0);
        return default;
    }

    private static ApiVersionsResponse.Api Describe(KafkaApi api) =>
        new() { Key = api.Key, MinVersion = api.Advertised, MaxVersion = api.Most };
}
