using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>
/// Ends a transaction in partitions of a shard, as the first shard has decided. A duplicate changes nothing.
/// sequence varuint | <see cref="TransactionTurn"/>. Reply: error u16.
/// </summary>
public static class WriteMarkers
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x54;

    /// <inheritdoc cref="OpenTurn.Write"/>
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
            : !state.Sync.IsStale && End(state, turn, sequence) ? StreamError.None
            : StreamError.NotLeaderOrFollower));
    }

    /// <summary>Ends the turn in the partitions that this shard has. Returns false if it lacks any.</summary>
    internal static bool End(StreamState state, TransactionTurn turn, ulong sequence)
    {
        bool hasAll = true;
        foreach (TransactionPartition each in turn.Partitions)
        {
            hasAll &= TransactionTurn.TryFind(state, each, sequence, out Topic? topic);
            if (topic is null) { continue; }
            Partition partition = state.Partitions.Of(state.Store, each.Number);
            ProducerState producer = ProducerState.FindOrAdd(state, partition, turn.Producer);
            if (turn.Turn <= producer.EndedTurn) { continue; }

            // After a restore or a recovery, the open records may belong to another turn, which has aborted.
            bool commits = turn.Commits && producer.OpenedTurn == turn.Turn;
            TransactionEnd.EndIn(state, topic, partition, turn.Producer, commits, turn.Epoch, turn.Time);

            // The turn ends even if it was never opened here, because that command may still arrive.
            producer.EndTurn(turn.Turn, turn.Epoch, state.Clock);
            state.Partitions.Change(partition);
        }

        return hasAll;
    }
}
