using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Makes standby members apply the commit of a transaction after its records. A producer commits only when all its
/// records are acknowledged, so a linearizable read of each shard finds an index that covers them.
/// </summary>
internal static class CommitOrder
{
    /// <summary>True if a commit needs no order only because this member knows of no conversion yet.</summary>
    public static bool ReliesOnOneShard(KafkaKeyspace keyspace) =>
        keyspace is { HasStandbyMembers: true, Sharded: null, Node.Level: >= FeatureLevel.KeyspaceGrowth };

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
                .Select(slots => AskAsync(keyspace.ShardClient, slots.Key, slots.Max(), stop)))
            .ConfigureAwait(false);
        if (ends.Any(static end => end.Index == LogIndex.Zero)) { return false; }
        OrderedCommand.Begin(command, ends);
        return true;
    }

    // A split takes the last slots, so a shard that has the last one has all. The index is 0 without an answer.
    private static async Task<(ShardId Shard, LogIndex Index)> AskAsync(
        ShardClient shards, ShardId shard, int lastSlot, CancellationToken stop) =>
        (shard, (await shards.QueryAsync(shard, new AppliedQuery(lastSlot), stop: stop).ConfigureAwait(false)).Value);
}

/// <summary>Asks for a shard's applied index. The answer is 0 if a split has taken the slot away.</summary>
internal sealed class AppliedQuery(int slot) : ShardQuery<LogIndex>(Code, ReadLevel.Linearizable)
{
    public const byte Code = 18;

    public override ValueTask<QueryResult<LogIndex>> RunAsync(QuerySource source) =>
        new(Done(ShardSlots.Read(source.View)?.Last < slot ? LogIndex.Zero : source.View.AppliedIndex));

    protected override void Write(ByteWriter to) => to.U16((ushort)slot);

    protected override void WriteAnswer(LogIndex answer, ByteWriter to) => to.U64(answer.Value);

    protected override LogIndex ReadAnswer(ref ByteReader from) => new(from.U64());
}
