using Quorate.Core;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine;

/// <summary>Keeps the ids of a lost history from being valid in a new <see cref="HistoryEpoch"/>.</summary>
internal static class NewEpoch
{
    /// <summary>Runs before the first command or timer of the epoch, in the shard that assigns ids.</summary>
    public static void Enter(StreamState state)
    {
        StreamHead head = state.Head;
        head.TopicEpochs = head.TopicEpochs.Add(new(state.Epoch.Number, head.LastTopic + 1L));
        head.LastForgottenProducer = head.LastProducer = Math.Max(head.LastProducer, state.Epoch.FirstId);
        state.IsHeadChanged = true;

        // ResyncShards does the rest there too, but a commit can arrive before it. Older builds leave it all to that.
        if (state.IsFirstOfSeveral && state.Level < FeatureLevel.StandbyMembers) { return; }

        // A transaction may have lost its records or its beginning, and a producer may know a later epoch of its id.
        state.Access.BeNode();
        foreach ((string id, Transaction known) in TransactionQueries.All(state.Store))
        {
            Transaction ended = TransactionEnd.Fence(state, known, state.Epoch.Milliseconds);
            TransactionBook.Put(state, id, ended with { Producer = ++head.LastProducer });
        }
    }
}
