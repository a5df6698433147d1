using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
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
            call.Session.IsLibrdkafka = NamesLibrdkafka(call);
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

    private static bool NamesLibrdkafka(KafkaCall call)
    {
        try
        {
            string software = call.Read<ApiVersionsRequest>().SoftwareName;
            return software.Contains("rdkafka", StringComparison.Ordinal)
                || software.StartsWith("confluent-kafka", StringComparison.Ordinal);
        }
        catch (MalformedRequestException)
        {
            return false; // The response does not depend on the body, so a client may leave it out.
        }
    }

    private static ApiVersionsResponse.Api Describe(KafkaApi api) =>
        new() { Key = api.Key, MinVersion = api.Advertised, MaxVersion = api.Most };
}
