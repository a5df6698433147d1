using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>By which operators abort a transaction that hangs (<c>kafka-transactions.sh abort</c>). Here it is aborted everywhere, and its producer shut out.</summary>
internal static class WriteTxnMarkersApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<Marker> markers = call.Request.List(static from =>
        {
            var marker = new Marker(from.Int64(), from.Int16(), from.Bool(), from.List(static topic =>
            {
                (string, List<int>) read = (topic.String(), topic.List(static each => each.Int32()));
                topic.Tags();
                return read;
            }));
            from.Int32(); // The coordinator's epoch.
            from.Tags();
            return marker;
        });
        var errors = new Dictionary<Marker, StreamError>();
        foreach (Marker marker in markers) { errors[marker] = await AbortAsync(call, marker).ConfigureAwait(false); }
        call.Answer.List(markers, (to, marker) =>
        {
            to.Int64(marker.Producer);
            TopicErrors.Write(call, marker.Topics, Enumerable.Repeat(errors[marker], marker.Topics.Sum(static topic => topic.Places.Count)));
            to.Tags();
        });
        call.Answer.Tags();
    }

    private static async ValueTask<StreamError> AbortAsync(KafkaCall call, Marker marker)
    {
        if (marker.Commits) { return StreamError.InvalidRequest; }
        string? id = null;
        using (IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false))
        {
            if (view is null) { return StreamError.NotLeaderOrFollower; }
            id = TransactionQueries.All(view).Find(each => each.Transaction.Producer == marker.Producer).Id;
        }

        if (id is null) { return StreamError.InvalidProducerEpoch; }
        var command = new ByteWriter();
        AbortHung.Write(command, id, marker.Producer, marker.Epoch);
        return (await TransactionCalls.AskAsync(call, marker.Producer, command).ConfigureAwait(false))[0];
    }

    private sealed record Marker(long Producer, short Epoch, bool Commits, List<(string Topic, List<int> Places)> Topics);
}
