using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Serves the requests about client quotas. There are none, and none can be set.</summary>
internal static class ClientQuotasApi
{
    private const string Unsupported = "Quorate does not enforce client quotas. To limit a keyspace, use "
        + "'quorate keyspace update NAME' with --max-bytes-per-second, --max-requests-per-second or --quota-bytes.";

    /// <summary>Serves DescribeClientQuotas.</summary>
    public static async ValueTask DescribeAsync(KafkaCall call)
    {
        call.Read<DescribeClientQuotasRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = Administration.ClusterError(call, view);
        call.Reply(new DescribeClientQuotasResponse { Error = error, Entries = error == StreamError.None ? [] : null });
    }

    /// <summary>Serves AlterClientQuotas. As in Kafka, the removal of a quota that is not set succeeds.</summary>
    public static async ValueTask AlterAsync(KafkaCall call)
    {
        AlterClientQuotasRequest request = call.Read<AlterClientQuotasRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = Administration.ClusterError(call, view);
        call.Reply(new AlterClientQuotasResponse { Entries = request.Entries.Lazily(Alter) });

        AlterClientQuotasResponse.Entry Alter(AlterClientQuotasRequest.Entry entry) =>
            error != StreamError.None || entry.Operations.All(static operation => operation.Removes)
                ? new() { Entity = entry.Entity, Error = error }
                : new() { Entity = entry.Entity, Error = StreamError.InvalidRequest, ErrorMessage = Unsupported };
    }
}
