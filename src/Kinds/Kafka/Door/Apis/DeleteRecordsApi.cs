using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Deletes the first records of partitions.</summary>
internal static class DeleteRecordsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<(string Topic, List<(int Partition, long Offset)> Partitions)> topics =
            call.Request.List(static from => (from.String(), from.List(static part => (part.Int32(), part.Int64()))));
        call.Request.Int32(); // The client's patience.
        var answers = new List<(string Topic, List<(int Partition, long Start, StreamError Error)> Partitions)>();
        foreach ((string topic, List<(int Partition, long Offset)> partitions) in topics)
        {
            var ends = new List<(int, long, StreamError)>();
            foreach ((int partition, long offset) in partitions)
            {
                (StreamError error, long start) = (StreamError.UnknownTopicOrPartition, -1);
                if (partition >= 0)
                {
                    (error, ReadOnlyMemory<byte> reply) = await ProposeAsync(call, topic, partition, offset).ConfigureAwait(false);
                    if (error == StreamError.None) { (error, start) = DeleteRecords.ReadReply(reply.Span); }
                }

                ends.Add((partition, start, error == StreamError.NotController ? StreamError.NotLeaderOrFollower : error)); // Partitions have leaders, not controllers.
            }

            answers.Add((topic, ends));
        }

        call.Answer.Int32(0);
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.Topic);
            to.List(answer.Partitions, (each, partition) =>
            {
                each.Int32(partition.Partition);
                each.Int64(partition.Start);
                call.WriteError(partition.Error);
            });
        });
    }

    // The first shard has the errors for a partition that does not exist or that the client may not change.
    private static async ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(
        KafkaCall call, string topic, int partition, long offset)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        ShardId? shard = null;
        if (keyspace.Sharded is { } sharded)
        {
            using IReadView? view =
                await keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
            if (view is not null && keyspace.Allows(view, AclOperation.Delete, AclResource.Topic, topic))
            {
                shard = PartitionSlots.ShardOf(sharded, view, topic, partition);
            }
        }

        if (shard is null) { return await Administration.ProposeAsync(call, Write).ConfigureAwait(false); }
        return await keyspace.Shards.SendAsync(shard.Value, Write, call.Session.Gone).ConfigureAwait(false) is { } reply
            ? (StreamError.None, reply)
            : (StreamError.RequestTimedOut, default);

        void Write(ByteWriter to) => DeleteRecords.Write(to, topic, partition, offset);
    }
}
