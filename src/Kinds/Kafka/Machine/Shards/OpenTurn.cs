using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>
/// Lets a transaction write to partitions of a shard. The first shard has recorded them before, so they will get their
/// markers. sequence varuint | <see cref="TransactionTurn"/>. Reply: error u16.
/// </summary>
public static class OpenTurn
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x53;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="sequence">The <see cref="TopicSync.Sequence"/> of the view that has the transaction.</param>
    /// <param name="turn">The transaction, with the partitions of one shard.</param>
    public static void Write(ByteWriter to, ulong sequence, TransactionTurn turn)
    {
        to.U8(Number);
        to.VarUInt(sequence);
        turn.Write(to);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        (ulong sequence, TransactionTurn turn) = (command.VarUInt(), TransactionTurn.Read(ref command));
        reply.U16((ushort)(!state.IsPartitionShard || !command.AtEnd ? StreamError.UnsupportedVersion
            : state.Sync.IsStale ? StreamError.NotLeaderOrFollower
            : Open(state, turn, sequence)));
    }

    private static StreamError Open(StreamState state, TransactionTurn turn, ulong sequence)
    {
        foreach (TransactionPartition each in turn.Partitions)
        {
            if (!TransactionTurn.TryFind(state, each, sequence, out Topic? topic))
            {
                return StreamError.NotLeaderOrFollower;
            }

            if (topic is null) { continue; }
            Partition partition = state.Partitions.Of(state.Store, each.Number);
            ProducerState producer = ProducerState.FindOrAdd(state, partition, turn.Producer);

            // No marker would follow: a late batch would block consumers, or join the next transaction.
            if (turn.Turn <= producer.EndedTurn) { return StreamError.InvalidTransactionState; }
            if (producer.OpenedTurn != turn.Turn)
            {
                // If a recovery from quorum loss has lost the last marker, those records must not join this turn.
                TransactionEnd.EndIn(state, topic, partition, turn.Producer, commits: false, turn.Epoch, state.Time);
            }

            producer.OpenedTurn = turn.Turn;
            producer.Join(turn.Epoch);
            state.Partitions.Change(partition);
        }

        return StreamError.None;
    }
}
