using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door;

/// <summary>Of which transactions the client at a connection has heard: what arrives there later was sent after they had begun. See <see cref="TransactionReply"/>.</summary>
internal sealed class HeardTransactions
{
    private const int MostProducers = 1000; // Who is forgotten has to ask twice.

    private readonly Dictionary<long, long> _turns = [];

    /// <summary>The last one of a producer; 0 if the client has heard of none.</summary>
    public long Of(long producer) => _turns.GetValueOrDefault(producer);

    /// <summary>The client is about to hear of one.</summary>
    public void Note(long producer, long turn)
    {
        if (_turns.Count >= MostProducers) { _turns.Clear(); }
        _turns[producer] = turn;
    }
}
