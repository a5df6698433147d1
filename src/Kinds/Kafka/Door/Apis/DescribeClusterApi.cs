using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells which nodes there are.</summary>
internal static class DescribeClusterApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        bool wantsOperations = call.Request.Bool();
        call.Request.Tags();
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        BrokerList brokers = BrokerList.Of(view, keyspace, call.Session.Listener);
        WireWriter answer = call.Answer;
        answer.Int32(0);
        Objection.Of(view is null ? StreamError.NotController : StreamError.None).Write(call, answer);
        answer.String(keyspace.ClusterId);
        answer.Int32(brokers.Leader);
        answer.List(brokers.All, static (to, broker) =>
        {
            to.Int32(broker.Number);
            to.String(broker.Place.Host);
            to.Int32(broker.Place.Port);
            to.String(null);
            to.Tags();
        });
        answer.Int32(wantsOperations && view is not null
            ? AuthorizedOperations.OfCluster(call, view) : AuthorizedOperations.Omitted);
        answer.Tags();
    }
}
