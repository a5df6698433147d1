using System.Buffers.Binary;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>The aborted transactions that a reader of committed records has to know of. They stand in front of the batches, but depend on how many of these there were room for.</summary>
internal static class AbortedList
{
    private const int EntryBytes = 16;

    /// <summary>Puts them into an answer, which is written up to the end of a partition's batches.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="place">Where their count stands, which is 0 yet.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition's place there.</param>
    /// <param name="from">The offset that was asked for.</param>
    /// <param name="batches">Where the batches begin in the answer.</param>
    public static void Insert(WireWriter answer, int place, ITopicView topic, int partition, long from, int batches)
    {
        List<AbortedTransaction> all = topic.AbortedIn(partition, from, EndOf(answer.Bytes.Written[batches..]));
        if (all.Count == 0) { return; }
        int end = answer.Bytes.Length;
        answer.Bytes.Reserve(all.Count * EntryBytes);
        Span<byte> behind = answer.Bytes.Patch(place + 4, answer.Bytes.Length - place - 4);
        behind[..(end - place - 4)].CopyTo(behind[(all.Count * EntryBytes)..]);
        BinaryPrimitives.WriteInt32BigEndian(answer.Bytes.Patch(place, 4), all.Count);
        foreach (AbortedTransaction aborted in all)
        {
            BinaryPrimitives.WriteInt64BigEndian(behind, aborted.Producer);
            BinaryPrimitives.WriteInt64BigEndian(behind[8..], aborted.First);
            behind = behind[EntryBytes..];
        }
    }

    /// <summary>Returns the offset behind the last of these batches.</summary>
    public static long EndOf(ReadOnlySpan<byte> batches)
    {
        long end = 0;
        for (; BatchHeader.TryRead(batches, out BatchHeader batch); batches = batches[batch.Length..]) { end = batch.FirstOffset + batch.LastDelta + 1; }
        return end;
    }
}
