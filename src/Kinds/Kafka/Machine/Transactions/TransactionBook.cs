using System.Text;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>The transactional ids: found, kept, and looked at when their time has come.</summary>
internal static class TransactionBook
{
    /// <summary>On the agenda: the id in UTF-8.</summary>
    public const byte AgendaKind = 20;

    /// <summary>Longest id, in characters: ours, since it is a part of keys.</summary>
    public const int MostIdCharacters = 1000;

    private const long LongestIdle = 7L * 24 * 60 * 60 * 1000; // As Kafka's transactional.id.expiration.ms.

    /// <summary>An id; null if it is not known.</summary>
    public static Transaction? Find(IStoreReader store, string id) =>
        id.Length is > 0 and <= MostIdCharacters && store.TryGet(StreamRows.Transaction(id), out ReadOnlySpan<byte> value) ? Transaction.Read(value) : null;

    /// <summary>What a producer hears that is not, or no longer, the one of the id.</summary>
    public static StreamError Judge(Transaction? transaction, long producer, short epoch) =>
        transaction is null || transaction.Producer != producer ? StreamError.InvalidProducerIdMapping
        : transaction.Epoch != epoch ? StreamError.InvalidProducerEpoch
        : StreamError.None;

    /// <summary>The same for a request that may begin a transaction, which must wait for the last markers.</summary>
    public static StreamError JudgeBegin(Transaction? transaction, long producer, short epoch) =>
        Judge(transaction, producer, epoch) is not StreamError.None and var error ? error
        : transaction!.Markers is null ? StreamError.None
        : StreamError.ConcurrentTransactions;

    /// <summary>Keeps what has become of it. It is looked at when its transaction has taken too long, or nobody has used it for long; a line that is on the agenda before that will do.</summary>
    public static void Put(StreamState state, string id, Transaction transaction)
    {
        long due = transaction.State == TransactionState.Ongoing ? transaction.BegunAt + transaction.Patience : transaction.SeenAt + LongestIdle;
        if (transaction.LookAt <= state.Clock || due < transaction.LookAt)
        {
            byte[] line = Encoding.UTF8.GetBytes(id);
            if (transaction.LookAt > state.Clock) { state.Agenda.Remove(state.Store, transaction.LookAt, AgendaKind, line); } // Else each minute could leave one for days.
            state.Later(due - state.Clock, AgendaKind, line);
            transaction = transaction with { LookAt = due };
        }

        var value = new ByteWriter();
        transaction.Write(value);
        state.Store.Put(StreamRows.Transaction(id), value.Written);
        if (transaction.Markers is not null) { state.Store.Put(StreamRows.PendingMarkers(id), []); }
    }

    /// <summary>Aborts a transaction that takes too long, and shuts its producer out; forgets an id that nobody uses.</summary>
    public static void Look(ReadOnlySpan<byte> rest, StreamState state)
    {
        string id = Encoding.UTF8.GetString(rest);
        if (Find(state.Store, id) is not { } transaction || state.Clock < transaction.LookAt) { return; }
        if (transaction.Markers is not null) { transaction = transaction with { SeenAt = state.Clock }; }
        bool isOpen = transaction.State == TransactionState.Ongoing;
        if (!isOpen && state.Clock - transaction.SeenAt >= LongestIdle)
        {
            state.Store.Delete(StreamRows.Transaction(id));
            return;
        }

        if (isOpen && state.Clock - transaction.BegunAt >= transaction.Patience)
        {
            // The step tells no wall clock, but how much of the shard's has passed since the transaction was begun. Of one that has done nothing the producer may not even know: it
            // was begun by a request that came late.
            long time = transaction.BegunTime + state.Clock - transaction.BegunAt;
            transaction = TransactionEnd.HasContent(state, transaction)
                ? TransactionEnd.Fence(state, transaction, time)
                : TransactionEnd.Do(state, transaction, commits: false, transaction.Epoch, time);
        }

        Put(state, id, transaction);
    }
}
