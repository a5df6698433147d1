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

        // An open transaction may have lost records, and a fenced producer may know a later epoch of its id.
        state.Access.BeNode();
        foreach ((string id, Transaction known) in TransactionQueries.All(state.Store))
        {
            // ResyncShards replaces the producers of a sharded keyspace, but a commit can arrive before it.
            if (state.IsFirstOfSeveral && known.State != TransactionState.Ongoing) { continue; }
            Transaction ended = TransactionEnd.Fence(state, known, state.Epoch.Milliseconds);
            if (!state.IsFirstOfSeveral) { ended = ended with { Producer = ++head.LastProducer }; }
            TransactionBook.Put(state, id, ended);
        }
    }
}
