using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;

namespace Quorate.Kafka.Door.Apis;

/// <summary>
/// Stores the batches that <c>quorate migrate from-kafka</c> copies. It may take only the first batches of a request,
/// so the response has the end offset from which the client continues.
/// </summary>
internal static class ImportRecordsApi
{
    /// <summary>Its API key, far above those of Kafka.</summary>
    public const short Key = 10_000;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call) =>
        call.Reply(await ImportAsync(call, call.Read<ImportRecordsRequest>()).ConfigureAwait(false));

    private static async ValueTask<ImportRecordsResponse> ImportAsync(KafkaCall call, ImportRecordsRequest request)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (keyspace.Node.Level < FeatureLevel.Kafka4)
        {
            return new() { Error = StreamError.UnsupportedVersion, ErrorMessage = "Upgrade all members first." };
        }

        (StreamError error, Topic? topic) = await FindAsync(call, request).ConfigureAwait(false);
        if (topic is null) { return new() { Error = error }; }
        if (call.IsRefused) { return new() { Error = StreamError.StorageError, ErrorMessage = AuditLog.Refusal }; }
        (int bytes, long end, string? problem) = await PrepareAsync(call, request.Records).ConfigureAwait(false);
        if (problem is not null)
        {
            return new() { Error = StreamError.CorruptMessage, ErrorMessage = $"The batch {problem}." };
        }

        var command = new ByteWriter();
        if (bytes == request.Records.Length) { end = request.End; }
        var range = new ImportRange(request.ExpectedEnd, request.Start, end);
        ImportBatches.Write(command, topic, request.Partition, range, request.Records.AsSpan(0, bytes));
        (error, ReadOnlyMemory<byte> reply) =
            await ProposeAsync(call, topic.Partitions[request.Partition], command.WrittenMemory).ConfigureAwait(false);
        (error, end) = error == StreamError.None ? ImportBatches.ReadReply(reply.Span) : (error, -1);
        return new() { Error = error, End = end };
    }

    // A shard with partitions has no ACLs, so the door checks them too.
    private static async ValueTask<(StreamError, Topic?)> FindAsync(KafkaCall call, ImportRecordsRequest request)
    {
        string name = call.About(AclResource.Topic, request.Topic);
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        if (view is null) { return (StreamError.NotLeaderOrFollower, null); }
        if (!ImportBatches.Rights.All(right => call.Session.Keyspace.Allows(view, right, AclResource.Topic, name)))
        {
            return (StreamError.TopicAuthorizationFailed, null);
        }

        Topic? topic = StreamQueries.FindTopic(view, name);
        return request.Partition >= 0 && request.Partition < topic?.Partitions.Length
            ? (StreamError.None, topic)
            : (StreamError.UnknownTopicOrPartition, null);
    }

    private static async ValueTask<(int Bytes, long End, string? Problem)> PrepareAsync(KafkaCall call, byte[] batches)
    {
        MemoryClient client = call.Session.Memory;
        using var scratch = new MemoryShare(client.Memory.Scratch, client);
        await scratch.GrowAsync(RecordCodec.MostBytes, call.Session.Gone).ConfigureAwait(false);
        if (client.Scheduler.HasThreads) { await default(PoolThread); }
        return ImportValidator.Prepare(batches);
    }

    private static async ValueTask<(StreamError Error, ReadOnlyMemory<byte> Reply)> ProposeAsync(
        KafkaCall call, uint partition, ReadOnlyMemory<byte> command)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        if (keyspace.Sharded is not { } sharded)
        {
            return await keyspace.ProposeAsync(command, call.Session.Gone).ConfigureAwait(false);
        }

        ProposeResult result = await keyspace.ShardClient
            .ProposeAsync(PartitionSlots.ShardOf(sharded, partition), command, stop: call.Session.Gone)
            .ConfigureAwait(false);
        return (KafkaKeyspace.ErrorOf(result.Outcome), result.Reply);
    }
}
