using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Names the node that is quickest for a group or a transaction: the one that leads. Any other serves them too.</summary>
internal static class FindCoordinatorApi
{
    private const sbyte OfTransactions = 1; // The greatest of the kinds of keys: 0 is a group's name.

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        FindCoordinatorRequest request = call.Read<FindCoordinatorRequest>();
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        BrokerList brokers = BrokerList.Of(view, keyspace, call.Session.Listener);
        FindCoordinatorResponse.Coordinator single = Find(request.Key);
        call.Reply(new FindCoordinatorResponse
        {
            Error = single.Error,
            NodeId = single.NodeId,
            Host = single.Host,
            Port = single.Port,
            Coordinators = request.Keys.Lazily(Find),
        });

        FindCoordinatorResponse.Coordinator Find(string key)
        {
            AclResource resource = request.KeyType == OfTransactions ? AclResource.TransactionalId : AclResource.Group;
            StreamError error = request.KeyType is < 0 or > OfTransactions ? StreamError.InvalidRequest
                : view is not null && !call.May(view, resource, key) ? AccessBook.RefusalOf(resource)
                : brokers.Leader < 0 ? StreamError.CoordinatorNotAvailable : StreamError.None;
            if (error != StreamError.None) { return new() { Key = key, Error = error }; }
            BrokerPlace place = brokers.All.First(broker => broker.Number == brokers.Leader).Place;
            return new() { Key = key, NodeId = brokers.Leader, Host = place.Host, Port = place.Port };
        }
    }
}
