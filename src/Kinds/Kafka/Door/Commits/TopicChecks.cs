using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Door.Commits;

/// <summary>The rules of a Kafka part that depend on records, which may lie in other shards.</summary>
/// <param name="view">The first shard.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="shards">Reaches all shards.</param>
internal sealed class TopicChecks(IReadView view, Keyspace keyspace, PlannerShards shards)
{
    /// <summary>Returns the hash for the keys that a transaction produces to a topic.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="choosesPartition">False if the request names a partition or a hash for all its keys.</param>
    /// <exception cref="PartRefusedException">The hash is needed, and the topic's producers disagree.</exception>
    public async ValueTask<Partitioner> HashAsync(Topic topic, bool choosesPartition)
    {
        var known = TopicHash.Of(view, topic);
        bool needsHash = choosesPartition && topic.Partitions.Length > 1;

        // The sample comes before any keyed record of a transaction, so a partition that it names is no evidence.
        if (!known.IsSampled || (needsHash && known.Seen == KeyHashes.None))
        {
            KeyHashes stored = known.IsSampled || topic.Partitions.Length == 1
                ? KeyHashes.None
                : await PartitionProbe.SampleAsync(shards, keyspace, topic).ConfigureAwait(false);
            known = await AddAsync(topic, new(stored, IsSampled: true), needsHash).ConfigureAwait(false);
        }

        if (needsHash && known.Seen == KeyHashes.Both)
        {
            throw new PartRefusedException(
                $"The topic '{topic.Name}' has keys that were placed by the hash murmur2 (Java clients, and "
                + "transactions by default) and by crc32 (librdkafka and Confluent.Kafka), so a key can be in two "
                + "partitions. Give all producers the same partitioner, and then run 'quorate stream update "
                + $"{topic.Name} --config partitioner=HASH'. Or give the record a \"partition\" or a \"partitioner\".");
        }

        return known.Seen == KeyHashes.Crc32 ? Partitioner.Crc32 : Partitioner.Murmur2;
    }

    /// <summary>Refuses to commit an offset that would skip records which do not exist yet.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition's index.</param>
    /// <param name="offset">The offset.</param>
    /// <param name="produced">The number of records that the transaction itself appends to the partition.</param>
    public async ValueTask CheckOffsetAsync(Topic topic, int partition, long offset, int produced)
    {
        uint number = topic.Partitions[partition];
        long end = await PartitionProbe.EndAsync(shards, keyspace, number, isLinearizable: false).ConfigureAwait(false);
        if (offset <= end + produced) { return; }
        end = await PartitionProbe.EndAsync(shards, keyspace, number, isLinearizable: true).ConfigureAwait(false);
        if (offset > end + produced)
        {
            throw new PartRefusedException(
                $"The offset {offset} is beyond the end offset {end + produced} of partition {partition} of the topic "
                + $"'{topic.Name}'. Commit the offset of the last applied record plus 1.");
        }
    }

    private async ValueTask<TopicHash> AddAsync(Topic topic, TopicHash added, bool needsHash)
    {
        (ByteWriter command, ByteWriter sent) = (new(), new());
        added.WriteCommand(command, topic, needsHash);
        SentCommand.Write(sent, StreamCaller.Node, command.Written);
        (StreamError error, ReadOnlyMemory<byte> reply) =
            SentCommand.ReadReply(await shards.ProposeAsync(keyspace.Shard, sent.WrittenMemory).ConfigureAwait(false));
        return error == StreamError.None && TopicHash.ReadReply(reply.Span) is { } known
            ? known
            : throw new PartRefusedException($"The topic '{topic.Name}' has changed.", TransactionStatus.Unavailable);
    }
}
