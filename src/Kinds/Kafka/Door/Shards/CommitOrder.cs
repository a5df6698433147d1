using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Makes standby members apply the commit of a transaction after its records. A producer commits only when all its
/// records are acknowledged, so a linearizable read of each shard finds an index that covers them.
/// </summary>
internal static class CommitOrder
{
    /// <summary>The first byte of the question. A slot follows as a u16, and the answer is an index as a u64.</summary>
    public const byte Question = 18;

    /// <summary>Writes what precedes the commit, if anything does. Returns false if the client must retry.</summary>
    public static async ValueTask<bool> BeginAsync(
        KafkaKeyspace keyspace, string id, ByteWriter command, CancellationToken stop)
    {
        if (keyspace.Sharded is not { } sharded || !keyspace.HasStandbyMembers) { return true; }
        ImmutableArray<TransactionPartition> partitions = [];

        // The producer may have added partitions through another member.
        using (IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, stop).ConfigureAwait(false))
        {
            if (view is null) { return false; }
            if (TransactionQueries.Find(view, id) is { } known) { partitions = known.Partitions; }
        }

        (ShardId Shard, LogIndex Index)[] ends = await Task.WhenAll(
            partitions.Select(static each => PartitionSlots.SlotOf(each.Number)).GroupBy(slot => sharded.ShardOf(slot))
                .Select(slots => AskAsync(keyspace.Shards, slots.Key, slots.Max(), stop)))
            .ConfigureAwait(false);
        if (ends.Any(static end => end.Index == LogIndex.Zero)) { return false; }
        OrderedCommand.Begin(command, ends);
        return true;
    }

    /// <summary>Answers with the shard's applied index, or with 0 if a split has taken the slot away.</summary>
    public static async ValueTask<ProposeResult> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        int slot = new ByteReader(question.Span).U16();
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, default); }
        try
        {
            var answer = new ByteWriter(8);
            answer.U64(ShardSlots.Read(view)?.Last < slot ? 0UL : view.AppliedIndex.Value);
            return new(RequestOutcome.Done, answer.WrittenMemory);
        }
        catch (CorruptFileException damage)
        {
            node.Damaged(shard, damage);
            return new(RequestOutcome.NoShard, default);
        }
    }

    // A split takes the last slots, so a shard that has the last one has all. The index is 0 without an answer.
    private static async Task<(ShardId Shard, LogIndex Index)> AskAsync(
        KeyspaceShards shards, ShardId shard, int lastSlot, CancellationToken stop)
    {
        var question = new ByteWriter(2);
        question.U16((ushort)lastSlot);
        ProposeResult? remote = null;
        if (shards.IsAway(shard))
        {
            remote = await shards.AskAsync(Question, shard, question.WrittenMemory, stop).ConfigureAwait(false);
        }

        ProposeResult answer =
            remote ?? await AnswerAsync(shards, shard, question.WrittenMemory, stop).ConfigureAwait(false);
        ulong index = answer.Outcome == RequestOutcome.Done ? new ByteReader(answer.Reply.Span).U64() : 0UL;
        return (shard, new LogIndex(index));
    }
}
