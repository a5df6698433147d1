using Quorate.Core;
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
        string name = call.Request.String();
        sbyte kind = call.Version >= 1 ? call.Request.Int8() : (sbyte)0;
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false);
        BrokerList brokers = BrokerList.Of(view, keyspace, call.Session.Listener);
        (int number, BrokerPlace place) = brokers.All.FirstOrDefault(broker => broker.Number == brokers.Leader, (Number: -1, Place: new BrokerPlace("", -1)));
        AclResource resource = kind == OfTransactions ? AclResource.TransactionalId : AclResource.Group;
        StreamError error = kind is < 0 or > OfTransactions ? StreamError.InvalidRequest
            : view is not null && !call.May(view, resource, name) ? AccessBook.RefusalOf(resource)
            : number < 0 ? StreamError.CoordinatorNotAvailable : StreamError.None;
        if (error != StreamError.None) { (number, place) = (-1, new BrokerPlace("", -1)); }
        WireWriter answer = call.Answer;
        if (call.Version >= 1) { answer.Int32(0); }
        call.WriteError(error);
        if (call.Version >= 1) { answer.String(null); }
        answer.Int32(number);
        answer.String(place.Host);
        answer.Int32(place.Port);
    }
}
