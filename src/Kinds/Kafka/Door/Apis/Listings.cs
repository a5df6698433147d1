using Quorate.Core;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Decides which broker lists the groups and transactions. Clients ask every broker and concatenate the answers, so
/// only the broker that FindCoordinator names may list them.
/// </summary>
internal static class Listings
{
    /// <summary>
    /// The client id of the <c>quorate stream</c> commands and the dashboard. They talk to one member only, and get
    /// whole lists from it.
    /// </summary>
    public const string CommandLineClientId = "quorate";

    /// <summary>The error for the answer, and whether the answer has the list.</summary>
    /// <param name="call">The request.</param>
    /// <param name="view">The state; null if none could be read.</param>
    public static (StreamError Error, bool IsListed) Decide(KafkaCall call, IReadView? view)
    {
        if (view is not null && call.Session.ClientId == CommandLineClientId) { return (StreamError.None, true); }
        BrokerList brokers = BrokerList.Of(view, call.Session.Keyspace, call.Session.Listener);
        return (brokers.Leader < 0 ? StreamError.CoordinatorNotAvailable : StreamError.None, brokers.IsLeaderHere);
    }
}
