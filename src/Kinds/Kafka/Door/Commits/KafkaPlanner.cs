using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Door.Commits;

/// <summary>
/// Plans the part of a Kafka keyspace in a transaction across keyspaces. Offsets are in the first shard, and records go
/// to the shard of their partition. The shard of the first record becomes the coordinator.
/// </summary>
internal sealed class KafkaPlanner : IShardPlanner
{
    // A condition on an earlier topic of the same name expects this offset, so it is false.
    private const long ImpossibleOffset = 1L << 62;

    /// <summary>Plans a part whose "produce" stands for a record, which thus needs no copy as JSON.</summary>
    public static ImmutableArray<ShardPlan> PlanWith(StreamRecord record, IReadView view, PartRequest request)
    {
        (StreamCaller caller, AskedStep[] asked) = Read(view, request);
        return Divide(request, caller, [.. asked.Select(one => one.Step.Record is null
            ? one
            : Place(one with { Step = one.Step with { Record = record } }, Partitioner.Murmur2, request))]);
    }

    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request)
    {
        (StreamCaller caller, AskedStep[] asked) = Read(view, request);
        return Divide(request, caller, [.. asked.Select(one => Place(one, Partitioner.Murmur2, request))]);
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<ShardPlan>> PlanAsync(
        IReadView view, PartRequest request, PlannerShards shards)
    {
        (StreamCaller caller, AskedStep[] asked) = Read(view, request);
        var checks = new TopicChecks(view, request.Keyspace, shards);
        var hashes = new Dictionary<string, Partitioner>(StringComparer.Ordinal);
        foreach (IGrouping<string, AskedStep> keyed in asked.Where(static one => one.Step.Record?.Key is not null)
            .GroupBy(static one => one.Step.Topic, StringComparer.Ordinal))
        {
            bool chooses = keyed.Any(static one => one is { Step.Partition: < 0, Hash: null });
            hashes[keyed.Key] = await checks.HashAsync(keyed.First().Topic!, chooses).ConfigureAwait(false);
        }

        AskedStep[] placed = [.. asked.Select(one => Place(one, hashes.GetValueOrDefault(one.Step.Topic), request))];
        bool isStale = placed.Any(static one => one.Step is { Action: CommitAction.Expect, Offset: ImpossibleOffset });
        foreach ((CommitStep step, Topic? topic, _) in isStale ? [] : placed)
        {
            if (step.Action != CommitAction.Commit || topic is null) { continue; }
            int produced = placed.Count(one => one.Step.Record is not null
                && (one.Step.TopicId, one.Step.Partition) == (topic.Id, step.Partition));
            await checks.CheckOffsetAsync(topic, step.Partition, step.Offset, produced).ConfigureAwait(false);
        }

        return Divide(request, caller, placed);
    }

    /// <inheritdoc/>
    public byte[]? Answer(IReadView shard, ReadOnlySpan<byte> question) => PartitionProbe.Answer(shard, question);

    /// <inheritdoc/>
    public bool OnlyReads(JsonElement operation) => operation[0].ValueEquals("offset");

    /// <inheritdoc/>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results) =>
        CommitResult.ReadAll(results.Span).Select(static JsonNode? (one) => one.Action == CommitAction.Produce
            ? new JsonObject { ["topic"] = one.Topic, ["partition"] = one.Partition, ["offset"] = one.Offset }
            : one.Offset < 0 ? null : JsonValue.Create(one.Offset));

    private static (StreamCaller Caller, AskedStep[] Steps) Read(IReadView view, PartRequest request)
    {
        CommitStep[] steps =
        [
            .. request.Conditions.Select(CommitJson.ReadCondition),
            .. request.Operations.Select(CommitJson.ReadOperation),
        ];
        if (request.Level < FeatureLevel.RecordAttempts
            && steps.Any(static step => step.Action == CommitAction.Attempt))
        {
            throw new PartRefusedException(
                "Not all members have confirmed that they support \"attempt\".", TransactionStatus.Unavailable);
        }

        StreamCaller caller = Authorize(view, request, steps);
        var topics = new Dictionary<string, Topic?>(StringComparer.Ordinal);
        return (caller, [.. steps.Select((step, position) =>
        {
            if (!topics.TryGetValue(step.Topic, out Topic? topic))
            {
                topics[step.Topic] = topic = StreamQueries.FindTopic(view, step.Topic);
            }

            CheckPartition(step, topic);
            if (step.TopicId != 0 && step.TopicId != topic?.Id) { step = step with { Offset = ImpossibleOffset }; }

            // Nobody could act on a refusal of a relayed event, so its keys stay where they have always been.
            Partitioner? hash = step.Record is null ? null
                : request.IsRelayed ? Partitioner.Murmur2
                : CommitJson.PartitionerOf(request.Operations[position - request.Conditions.Length]);
            return new AskedStep(step with { TopicId = topic?.Id ?? 0 }, topic, hash);
        })]);
    }

    // The first shard checks the rights again when it applies its part. The other shards have no users.
    private static StreamCaller Authorize(IReadView view, PartRequest request, CommitStep[] steps)
    {
        var state = AccessState.Read(view);
        if (!state.IsOn) { return StreamCaller.Nobody; }
        if (request.Caller is not { User.Length: > 0 } known)
        {
            throw new PartRefusedException("The keyspace requires a login.", TransactionStatus.Denied)
            {
                IsLoginFailure = true,
            };
        }

        long password = known.IsCertified
            ? StreamCaller.Certificate
            : new KvAccessCache().Find(view, state.Users, known.User, isCertified: false)?.PasswordRevision ?? 0;
        var caller = new StreamCaller(known.User, password, request.ClientHost);
        var book = new AccessBook();
        foreach (CommitStep step in steps)
        {
            if (CommitRights.DenialOf(step, (operation, resource, name) =>
                book.Allows(view, state, caller, operation, resource, name)) is { } denial)
            {
                throw new PartRefusedException(denial, TransactionStatus.Denied);
            }
        }

        return caller;
    }

    private static void CheckPartition(CommitStep step, Topic? topic)
    {
        bool isChanges = step.Topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal);
        if (isChanges && step.Record is not null)
        {
            throw new PartRefusedException($"The topic '{step.Topic}' reports changes, so clients cannot write to it.");
        }

        int count = isChanges ? 1 : topic?.Partitions.Length
            ?? throw new PartRefusedException($"The topic '{step.Topic}' does not exist. Create it first.");
        if (step.Partition >= count)
        {
            throw new PartRefusedException($"The topic '{step.Topic}' has no partition {step.Partition}.");
        }
    }

    private static AskedStep Place(AskedStep asked, Partitioner topicHash, PartRequest request)
    {
        if (asked is not { Step: { Record: { } record } step, Topic: { } topic }) { return asked; }
        int count = topic.Partitions.Length;
        int partition = step.Partition >= 0 ? step.Partition
            : KeyPartitions.Of(record.Key, count, asked.Hash ?? topicHash) ?? (int)(request.Seed % (ulong)count);
        return asked with { Step = step with { Partition = partition, Record = Traced(record, topic, request.Trace) } };
    }

    // A trace must not be the reason why a topic refuses a record.
    private static StreamRecord Traced(StreamRecord record, Topic topic, TraceHeaders? trace)
    {
        if (trace is null || record.Headers.Any(static header => header.Name == TraceHeaders.ParentName))
        {
            return record;
        }

        IEnumerable<(string, ReadOnlyMemory<byte>?)> added = trace.All
            .Where(one => !record.Headers.Any(header => header.Name == one.Name))
            .Select(static one => (one.Name, (ReadOnlyMemory<byte>?)Encoding.ASCII.GetBytes(one.Value)));
        StreamRecord traced = record with { Headers = record.Headers.AddRange(added) };
        return topic.HasRoomFor(traced) ? traced : record;
    }

    private static ImmutableArray<ShardPlan> Divide(PartRequest request, StreamCaller caller, AskedStep[] steps)
    {
        int conditions = request.Conditions.Length;
        return [.. steps.Index().GroupBy(one => request.Keyspace.ShardOf(one.Item.Slot)).Select(shard => new ShardPlan(
            new(shard.Key, new CommitPart(caller, [.. shard.Select(static one => one.Item.Step)]).Encode())
            {
                Rank = shard.Any(static one => one.Item.Step.Record is not null) ? PartRank.Appends : PartRank.Ordinary,

                // After a split, the coordinator still has this slot. An unsharded keyspace keeps outcomes in slot 0.
                Slot = request.Keyspace.IsSharded ? shard.First().Item.Slot : 0,
            },
            [.. shard.Select(static one => one.Index).Where(position => position < conditions)],
            [.. shard.Select(one => one.Index - conditions).Where(static position => position >= 0)]))];
    }

    // The topic is null for a change topic, and the hash is null unless the request names one.
    private readonly record struct AskedStep(CommitStep Step, Topic? Topic, Partitioner? Hash)
    {
        public int Slot =>
            Step.Record is null ? 0 : PartitionSlots.SlotOf(PartitionSlots.Slotted(Topic!.Partitions[Step.Partition]));
    }
}
