using System.Diagnostics.CodeAnalysis;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Node;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Appends batches. They are answered when a majority has them on disk, whatever the client would have been content with.</summary>
internal static class ProduceApi
{
    /// <summary>Its number.</summary>
    public const short Key = 0;

    private const int MostCommandBytes = 1024 * 1024; // Of several batches: an entry of the log.

    /// <summary>Serves it.</summary>
    [SuppressMessage("Reliability", "CA2012", Justification = "Each is awaited once.")]
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        ProduceRequest request = call.Read<ProduceRequest>();
        call.HasAnswer = request.Acks != 0;
        call.Answer.Share = null; // Any thread may write this response, and its request bounds its size.
        bool isTransactional = request.TransactionalId is not null;
        var appends = new List<Appending>();
        Signal? hasRead = null;
        ProduceResponse? response =
            Prepare(call, request, new(call.Version, isTransactional) { IsOrdinaryOnly = true }, appends);
        if (response is null)
        {
            hasRead = new Signal(call.Session.Keyspace.Scheduler);
            call.Reading = hasRead.Task;
            appends.Clear();
            response = await PrepareLargeAsync(call, request, new(call.Version, isTransactional), appends)
                .ConfigureAwait(false);
        }

        request.Topics = []; // A request that waits for the log must not keep the connection's old buffer alive.
        RecordErrors? recordErrors = null;

        // All are on their way before the first is waited for.
        foreach (Appending append in appends) { append.Proposal = call.Session.ProposeAsync(append.Buffers, append.Shard); }
        hasRead?.Tell();
        foreach (Appending append in appends)
        {
            (StreamError error, RequestTimes? times) = await append.Proposal.ConfigureAwait(false);
            call.Times = times ?? call.Times;
            Answer(call, append, error, append.Buffers.Reply.Written);
            if (error == StreamError.None && RecordErrors.AreWanted(call))
            {
                await (recordErrors ??= new(call)).FindAsync(append.Buffers, append.Results).ConfigureAwait(false);
            }
            else if (error == StreamError.StorageError && RecordErrors.AreWanted(call))
            {
                (recordErrors ??= new(call)).NoteNoSpace(append.Results);
            }

            foreach ((KeyWitness.Watch watch, ProduceResponse.Partition result) in append.Evidence)
            {
                if (result.Error != StreamError.None) { continue; }
                await call.Session.Keys.ReportAsync(watch).ConfigureAwait(false);
            }

            Appending.GiveBack(append, call.Session.Keyspace.Memory);
        }

        call.Reply(response);

        // There is no other way to tell a client that wants no answers.
        if (!call.HasAnswer && call.Outcome != CallOutcome.Ok) { call.EndsConnection = true; }
    }

    // A request that decompresses to much waits for the memory, and must not hold up a thread that serves sockets.
    private static async ValueTask<ProduceResponse> PrepareLargeAsync(
        KafkaCall call, ProduceRequest request, BatchValidator validator, List<Appending> appends)
    {
        MemoryClient client = call.Session.Memory;
        using var scratch = new MemoryShare(client.Memory.Scratch, client);
        await scratch.GrowAsync(RecordCodec.MostBytes, call.Session.Gone).ConfigureAwait(false);
        if (client.Scheduler.HasThreads) { await default(PoolThread); }
        return Prepare(call, request, validator, appends)!;
    }

    // Copies the valid batches into commands, and proposes nothing yet. Returns null if the validator needs memory.
    private static ProduceResponse? Prepare(
        KafkaCall call, ProduceRequest request, BatchValidator validator, List<Appending> appends)
    {
        // librdkafka compresses only if the old versions are advertised, and never sends them (KAFKA-18659).
        StreamError refusal = call.Version < call.Api.Least ? StreamError.UnsupportedVersion
            : request.Acks is < -1 or > 1 ? StreamError.InvalidRequiredAcks : StreamError.None;
        var topics = new ProduceResponse.Topic[request.Topics.Count];
        for (int i = 0; i < topics.Length && !validator.NeedsMemory; i++)
        {
            topics[i] = PrepareTopic(call, request.Topics[i], refusal, validator, appends);
        }

        return validator.NeedsMemory ? null : new() { Topics = topics };
    }

    private static ProduceResponse.Topic PrepareTopic(
        KafkaCall call, ProduceRequest.Topic topic, StreamError refusal, BatchValidator validator,
        List<Appending> appends)
    {
        byte[] name = Encoding.UTF8.GetBytes(call.About(AclResource.Topic, topic.Name));
        var route = new ProduceRoute(call.Session.Keyspace, name);
        var results = new ProduceResponse.Partition[topic.Partitions.Count];
        KeyWitness keys = call.Session.Keys;
        validator.Witness = keys.Begin(topic.Name) ? keys : null;
        (Appending Append, ProduceResponse.Partition Result)? last = null;
        for (int i = 0; i < results.Length; i++)
        {
            ProduceRequest.Partition sent = topic.Partitions[i];
            keys.Partition = sent.Index;
            ValidatedBatch batch = refusal != StreamError.None ? new(refusal)
                : sent.Index < 0 ? new(StreamError.UnknownTopicOrPartition)
                : validator.Validate(sent.Records).ForLevelOf(call.Session.Keyspace, name);
            if (validator.NeedsMemory) { break; }
            results[i] = new() { Index = sent.Index, Error = batch.Error, ErrorMessage = batch.Reason };
            if (batch.Error != StreamError.None) { continue; }
            (ShardId? shard, uint topicId) = route.Of(sent.Index);
            Appending append = CommandFor(appends, shard, batch.Bytes.Length);
            bool deletesAtQuota = batch.OnlyDeletes && IsOverQuota(call.Session.Keyspace);
            Produce.Add(append.Buffers.Command, name, sent.Index, batch.Bytes, batch.Summary, topicId, deletesAtQuota);
            append.Results.Add(results[i]);
            last = (append, results[i]);
        }

        // Only a producer that may write to the topic is believed, so the report waits for a stored batch.
        if (last is { } batchOf && keys.End(topic.Name) is { } watch)
        {
            batchOf.Append.Evidence.Add((watch, batchOf.Result));
        }

        return new() { Name = topic.Name, Partitions = results };
    }

    // A refusal would break the order of the connection's commands, so the door cannot wait for one.
    private static bool IsOverQuota(KafkaKeyspace keyspace) => keyspace.Node.Level >= FeatureLevel.QuotaTombstones
        && keyspace.Find() is { } first && keyspace.Node.IsOverQuota(first);

    // Returns the last command for the shard, or a new one if that has no room.
    private static Appending CommandFor(List<Appending> appends, ShardId? shard, int bytes)
    {
        int last = appends.Count - 1;
        while (last >= 0 && appends[last].Shard != shard) { last--; }
        if (last >= 0 && appends[last].Buffers.Command.Length + bytes <= MostCommandBytes) { return appends[last]; }
        appends.Add(Appending.Begin(shard));
        return appends[^1];
    }

    private static void Answer(KafkaCall call, Appending append, StreamError error, ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        foreach (ProduceResponse.Partition result in append.Results)
        {
            (result.Error, result.BaseOffset, result.LogStartOffset, result.LogAppendTime) =
                error == StreamError.None ? Produce.ReadReply(ref reader) : new AppendResult(error, -1, -1);
            call.Note(result.Error);
        }
    }

    private sealed class Appending
    {
        private const int MostKeptBytes = 2 * MostCommandBytes;

        private static readonly Spares<Appending> Free = new();

        public static Appending Begin(ShardId? shard)
        {
            Appending append = Free.Take() ?? new Appending();
            append.Buffers.Command.Clear();
            append.Shard = shard;
            Produce.Begin(append.Buffers.Command);
            return append;
        }

        public static void GiveBack(Appending append, RequestMemory memory)
        {
            append.Results.Clear();
            append.Evidence.Clear();
            int bytes = append.Buffers.Command.Capacity;
            if (bytes <= MostKeptBytes) { Free.Add(append, bytes, memory); }
        }

        public ProposalBuffers Buffers { get; } = new();

        /// <summary>The shard of its partitions; null for the first or only shard.</summary>
        public ShardId? Shard { get; private set; }

        public ValueTask<(StreamError Error, RequestTimes? Times)> Proposal { get; set; }

        /// <summary>The part of the response for each batch.</summary>
        public List<ProduceResponse.Partition> Results { get; } = [];

        /// <summary>The hashes to report, each with the batch that must be stored first.</summary>
        public List<(KeyWitness.Watch Watch, ProduceResponse.Partition Result)> Evidence { get; } = [];
    }
}
