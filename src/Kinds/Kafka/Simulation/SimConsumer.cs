using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Reads a partition as Kafka's own consumer does: it drops what lies before the offset that it wants, markers, and records of aborted transactions. src: CompletedFetch.</summary>
internal static class SimConsumer
{
    /// <summary>Asks for what follows an offset.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="client">The connection.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="place">The partition's place there.</param>
    /// <param name="offset">The offset.</param>
    /// <param name="isCommitted">Whether it wants committed records only.</param>
    /// <param name="mostBytes">How much at the most.</param>
    /// <param name="waitMillis">How long the node is to wait for more if there is nothing.</param>
    /// <param name="done">Takes the records and where to go on; null if nobody can tell now.</param>
    public static void Fetch(
        SimCluster cluster, SimKafkaClient client, string topic, int place, long offset, bool isCommitted,
        int mostBytes, int waitMillis, Action<ConsumedRecords?> done)
    {
        var partition = new FetchRequest.Partition { Index = place, Offset = offset, MaxBytes = mostBytes };
        var request = new FetchRequest
        {
            MaxWaitMs = waitMillis,
            MinBytes = 1,
            MaxBytes = mostBytes,
            IsolationLevel = (sbyte)(isCommitted ? 1 : 0),
            Topics = [new() { Name = topic, Partitions = [partition] }],
        };
        short version = (short)(offset % 2 == 0 ? 11 : 12); // The classic and the flexible form.
        client.Ask((topic, place), request.ApiKey, version, to => to.Message(request, version), Take, waitMillis);

        void Take(WireReader? answer)
        {
            ConsumedRecords? read =
                answer is null ? null : Read(cluster, answer.Message<FetchResponse>(version), offset, isCommitted);
            if (answer is not null && read is null) { client.Hear((topic, place), StreamError.NotLeaderOrFollower); }
            done(read);
        }
    }

    /// <summary>All that a member's state has for readers of committed records.</summary>
    public static ConsumedRecords ReadAll(IReadView view, uint partition)
    {
        long end = StreamQueries.Extent(view, partition).Stable;
        var batches = new ByteWriter();
        StreamQueries.CopyBatches(view, partition, 0, end, int.MaxValue, hasOneAtLeast: true, batches);
        return Consume(batches.Written, 0, [.. TransactionQueries.AbortedIn(view, partition, 0, end).Select(static aborted => (aborted.Producer, aborted.First))]);
    }

    private static ConsumedRecords? Read(SimCluster cluster, FetchResponse response, long offset, bool isCommitted)
    {
        FetchResponse.Partition fetched = response.Topics[0].Partitions[0];
        cluster.Demand(
            fetched.Error is StreamError.None or StreamError.NotLeaderOrFollower, SimCheck.Answers,
            $"a consumer at offset {offset} is answered {fetched.Error}");
        cluster.Demand(
            isCommitted || fetched.Aborted is null, SimCheck.Answers,
            "a consumer that wants all records is told what was aborted");
        List<(long, long)> aborted =
            [.. fetched.Aborted?.Select(static one => (one.ProducerId, one.FirstOffset)) ?? []];
        return fetched.Error == StreamError.None ? Consume(fetched.Records.Span, offset, aborted) : null;
    }

    private static ConsumedRecords Consume(ReadOnlySpan<byte> batches, long offset, List<(long Producer, long First)> aborted)
    {
        var records = new List<StreamRecord>();
        var dropped = new HashSet<long>(); // Producers whose transaction was aborted, up to its marker.
        long next = offset;
        int begun = 0;
        for (; BatchHeader.TryRead(batches, out BatchHeader batch); batches = batches[batch.Length..])
        {
            long last = batch.FirstOffset + batch.LastDelta;
            next = last + 1;
            for (; begun < aborted.Count && aborted[begun].First <= last; begun++) { dropped.Add(aborted[begun].Producer); }
            List<StreamRecord> all = RecordBatch.Read(batch, batches[BatchHeader.Bytes..batch.Length])!;
            if ((batch.Attributes & BatchAttributes.Control) != 0)
            {
                if (!EndMarker.Commits(all[0])) { dropped.Remove(batch.Producer); }
                continue;
            }

            bool isDropped = (batch.Attributes & BatchAttributes.Transactional) != 0 && dropped.Contains(batch.Producer);
            if (!isDropped) { records.AddRange(all.Where(record => record.Offset >= offset)); }
        }

        return new ConsumedRecords(records, next);
    }
}

/// <summary>What a consumer got.</summary>
/// <param name="Records">The records, in order.</param>
/// <param name="Next">Where it goes on.</param>
internal sealed record ConsumedRecords(IReadOnlyList<StreamRecord> Records, long Next);
