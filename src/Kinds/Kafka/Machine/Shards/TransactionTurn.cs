using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>One transaction of a producer, as the first shard reports it to the shards of its partitions.</summary>
/// <param name="Producer">The producer id.</param>
/// <param name="Epoch">The lowest epoch that the partitions accept from now on.</param>
/// <param name="Turn">The <see cref="Transaction.Turn"/>.</param>
/// <param name="Partitions">The partitions.</param>
public sealed record TransactionTurn(
    long Producer, short Epoch, long Turn, ImmutableArray<TransactionPartition> Partitions)
{
    /// <summary>True if the transaction has ended with a commit.</summary>
    public bool Commits { get; init; }

    /// <summary>The timestamp of its markers, in milliseconds since 1970.</summary>
    public long Time { get; init; }

    /// <summary>Reads it.</summary>
    internal static TransactionTurn Read(ref ByteReader from)
    {
        var turn = new TransactionTurn(from.VarInt(), from.VarInt16(), from.VarInt(), [])
        {
            Commits = from.Bool(),
            Time = from.VarInt(),
        };
        var partitions = new TransactionPartition[from.ReadCount(from.Remaining)];
        for (int i = 0; i < partitions.Length; i++) { partitions[i] = new(from.Text(), from.VarInt32(), from.U32()); }
        return turn with { Partitions = [.. partitions] };
    }

    /// <summary>Finds a partition's topic in a shard.</summary>
    /// <param name="state">The state of the shard.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="sequence">A position in the topic log at which the partition had been created.</param>
    /// <param name="topic">The topic; null if it has been deleted.</param>
    /// <returns>False if another shard has the partition, or if this one has yet to learn of it.</returns>
    internal static bool TryFind(StreamState state, TransactionPartition partition, ulong sequence, out Topic? topic)
    {
        topic = null;
        if (!state.Holds(partition.Number)) { return false; }
        if (state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(partition.Topic)) is { } found
            && found.Partitions.ElementAtOrDefault(partition.Place) == partition.Number)
        {
            topic = found;
        }

        return topic is not null || state.Sync.Sequence >= sequence;
    }

    /// <summary>Writes it.</summary>
    internal void Write(ByteWriter to)
    {
        to.VarInt(Producer);
        to.VarInt(Epoch);
        to.VarInt(Turn);
        to.Bool(Commits);
        to.VarInt(Time);
        to.VarUInt((ulong)Partitions.Length);
        foreach (TransactionPartition partition in Partitions)
        {
            to.Text(partition.Topic);
            to.VarInt(partition.Place);
            to.U32(partition.Number);
        }
    }
}
