using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells which nodes there are.</summary>
internal static class DescribeClusterApi
{
    private const sbyte Brokers = 1;
    private const sbyte Controllers = 2;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DescribeClusterRequest request = call.Read<DescribeClusterRequest>();
        if (request.EndpointType != Brokers)
        {
            call.Reply(new DescribeClusterResponse
            {
                Error = request.EndpointType == Controllers
                    ? StreamError.MismatchedEndpointType
                    : StreamError.UnsupportedEndpointType,
                ErrorMessage = "This endpoint is a broker, and there are no others. Use it as a bootstrap server.",
            });
            return;
        }

        KafkaKeyspace keyspace = call.Session.Keyspace;
        await BrokerList.EnsureNotEmptyAsync(call.Session).ConfigureAwait(false);
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        BrokerList brokers = BrokerList.Of(view, keyspace, call.Session.Listener);
        List<DescribeClusterResponse.Broker> listed =
            [.. brokers.All.Select(static live => Describe(live.Number, live.Place, isFenced: false))];
        if (request.IncludesFenced && view is not null)
        {
            listed.AddRange(StreamQueries.Brokers(view).Where(broker => brokers.Offline.Contains(broker.Number))
                .Select(broker => Describe(broker.Number, broker.Places[call.Session.Listener], isFenced: true)));
        }

        Objection objection = Objection.Of(view is null ? StreamError.NotController : StreamError.None);
        call.Reply(new DescribeClusterResponse
        {
            Error = objection.Error,
            ErrorMessage = objection.Reason,
            ClusterId = keyspace.ClusterId,
            ControllerId = brokers.Controller,
            Brokers = listed,
            Operations = request.IncludesOperations && view is not null
                ? AuthorizedOperations.OfCluster(call, view)
                : AuthorizedOperations.Omitted,
        });
    }

    private static DescribeClusterResponse.Broker Describe(int id, BrokerPlace place, bool isFenced) =>
        new() { Id = id, Host = place.Host, Port = place.Port, IsFenced = isFenced };
}
