using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Metrics;
using Quorate.FrontDoors.Sockets;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Wire;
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
        WireReader request = call.Request;
        if (call.Version < call.Api.Least)
        {
            RefuseOld(call);
            return;
        }

        bool isTransactional = request.RawString() is not null;
        short acks = request.Int16();
        request.Int32(); // The client's patience.
        call.HasAnswer = acks != 0;
        var appends = new List<Appending>();
        (int remaining, int begin) = (request.Remaining, call.Answer.Bytes.Length);
        Signal? hasRead = null;
        if (!TryRead(call, acks, new(call.Version, isTransactional) { IsOrdinaryOnly = true }, appends))
        {
            hasRead = new Signal(call.Session.Keyspace.Scheduler);
            call.Reading = hasRead.Task;
            request.Rewind(remaining);
            call.Answer.Bytes.Truncate(begin);
            appends.Clear();
            await ReadLargeAsync(call, acks, new(call.Version, isTransactional), appends).ConfigureAwait(false);
        }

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
                await (recordErrors ??= new(call)).FindAsync(append.Buffers, append.Places).ConfigureAwait(false);
            }
            else if (error == StreamError.StorageError && RecordErrors.AreWanted(call))
            {
                (recordErrors ??= new(call)).NoteNoSpace(append.Places);
            }

            Appending.GiveBack(append, call.Session.Keyspace.Memory);
        }

        recordErrors?.Write();

        // There is no other way to tell a client that wants no answers.
        if (!call.HasAnswer && call.Outcome != CallOutcome.Ok) { call.EndsConnection = true; }
    }

    // A request that decompresses to much waits for the memory, and must not hold up a thread that serves sockets.
    private static async ValueTask ReadLargeAsync(
        KafkaCall call, short acks, BatchValidator validator, List<Appending> appends)
    {
        MemoryClient client = call.Session.Memory;
        using var scratch = new MemoryShare(client.Memory.Scratch, client);
        await scratch.GrowAsync(RecordCodec.MostBytes, call.Session.Gone).ConfigureAwait(false);
        if (client.Scheduler.HasThreads) { await default(PoolThread); }
        TryRead(call, acks, validator, appends);
    }

    // Returns false if the validator needs memory. Nothing is proposed yet.
    private static bool TryRead(KafkaCall call, short acks, BatchValidator validator, List<Appending> appends)
    {
        int topics = call.Request.Count();
        call.Answer.Count(topics);
        for (; topics > 0 && !validator.NeedsMemory; topics--) { ReadTopic(call, acks, validator, appends); }
        call.Answer.Int32(0);
        return !validator.NeedsMemory;
    }

    // The answer is written at once, since the request is gone later; what became of each batch comes into its place.
    private static void ReadTopic(KafkaCall call, short acks, BatchValidator validator, List<Appending> appends)
    {
        (WireReader request, WireWriter answer) = (call.Request, call.Answer);
        ReadOnlySpan<byte> topic = (request.RawString() ?? default).Span;
        answer.RawString(topic);
        if (call.Subject.Name is null) { call.About(AclResource.Topic, Encoding.UTF8.GetString(topic)); }
        int partitions = request.Count();
        answer.Count(partitions);
        var route = new ProduceRoute(call.Session.Keyspace, topic);
        for (; partitions > 0; partitions--)
        {
            int partition = request.Int32();
            ReadOnlyMemory<byte> sent = request.Bytes() ?? default;
            ValidatedBatch validated = acks is < -1 or > 1 ? new(StreamError.InvalidRequiredAcks)
                : partition < 0 ? new(StreamError.UnknownTopicOrPartition)
                : validator.Validate(sent).ForLevelOf(call.Session.Keyspace, topic);
            if (validator.NeedsMemory) { return; }
            ReadOnlySpan<byte> batch = validated.Bytes;
            StreamError error = validated.Error;
            answer.Int32(partition);
            int place = answer.Bytes.Length;
            call.WriteError(error);
            answer.Int64(-1);
            answer.Int64(-1); // The time of the append, for topics that use it.
            if (call.Version >= 5) { answer.Int64(-1); }
            if (call.Version >= 8)
            {
                answer.Count(0);
                answer.String(validated.Reason);
            }

            if (error != StreamError.None) { continue; }
            (ShardId? shard, uint topicId) = route.Of(partition);
            Appending append = CommandFor(appends, shard, batch.Length);
            Produce.Add(append.Buffers.Command, topic, partition, batch, validated.Summary, topicId);
            append.Places.Add(place);
        }
    }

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
        foreach (int place in append.Places)
        {
            AppendResult result = error == StreamError.None ? Produce.ReadReply(ref reader) : new(error, -1, -1);
            call.Note(result.Error);
            Span<byte> fields = call.Answer.Bytes.Patch(place, call.Version >= 5 ? 26 : 18);
            BinaryPrimitives.WriteInt16BigEndian(fields, (short)result.Error);
            BinaryPrimitives.WriteInt64BigEndian(fields[2..], result.Offset);
            BinaryPrimitives.WriteInt64BigEndian(fields[10..], result.Time);
            if (call.Version >= 5) { BinaryPrimitives.WriteInt64BigEndian(fields[18..], result.Start); }
        }
    }

    // librdkafka uses compression only where it is told of these versions, and never sends them (KAFKA-18659).
    private static void RefuseOld(KafkaCall call)
    {
        (WireReader request, WireWriter answer) = (call.Request, call.Answer);
        call.HasAnswer = request.Int16() != 0;
        call.EndsConnection = !call.HasAnswer;
        request.Int32();
        List<(string Topic, List<int> Partitions)> topics = request.List(static from => (from.String(), from.List(static part =>
        {
            int partition = part.Int32();
            part.Bytes();
            return partition;
        })));
        answer.List(topics, (to, topic) =>
        {
            to.String(topic.Topic);
            to.List(topic.Partitions, (each, partition) =>
            {
                each.Int32(partition);
                call.WriteError(StreamError.UnsupportedVersion);
                each.Int64(-1);
                if (call.Version >= 2) { each.Int64(-1); }
            });
        });
        if (call.Version >= 1) { answer.Int32(0); }
    }

    private sealed class Appending
    {
        private const int MostKeptBytes = 2 * MostCommandBytes;

        private static readonly Spares<Appending> Free = new();

        public static Appending Begin(ShardId? shard)
        {
            Appending append = Free.Take() ?? new Appending();
            append.Buffers.Command.Clear();
            append.Places.Clear();
            append.Shard = shard;
            Produce.Begin(append.Buffers.Command);
            return append;
        }

        public static void GiveBack(Appending append, RequestMemory memory)
        {
            int bytes = append.Buffers.Command.Capacity;
            if (bytes <= MostKeptBytes) { Free.Add(append, bytes, memory); }
        }

        public ProposalBuffers Buffers { get; } = new();

        /// <summary>The shard of its partitions; null for the first or only shard.</summary>
        public ShardId? Shard { get; private set; }

        public ValueTask<(StreamError Error, RequestTimes? Times)> Proposal { get; set; }

        /// <summary>Where in the answer the outcome of each batch belongs.</summary>
        public List<int> Places { get; } = [];
    }
}
