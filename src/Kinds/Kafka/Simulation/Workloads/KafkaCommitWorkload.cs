using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Replication;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>
/// A producer fills a topic. Transactions then apply its records and produce keys, while their consumer also commits
/// automatically. They must neither skip nor repeat a record, and must follow the producer's hash.
/// </summary>
internal sealed record KafkaCommitWorkload : TransactionWorkload
{
    private const string Topic = SimKafkaParts.Topic;
    private const int PartitionCount = SimKafkaParts.Partitions;
    private const string Group = "billing";
    private const int FirstKeys = 40;

    private readonly HashSet<ShardId> _filled = [];
    private readonly long[] _acknowledged = new long[PartitionCount];
    private readonly long[] _attempted = new long[PartitionCount];
    private int _commits;

    /// <summary>The producer's hash.</summary>
    public required Partitioner Hash { get; init; }

    public string Topics => Keyspaces[0];

    public string Effects => Keyspaces[1];

    public override string Name => "kafka-commits";

    public override void Finish(SimCluster cluster)
    {
        ISimState state = cluster;
        foreach ((int partition, string[] keys) in new SimKafkaParts().EventsIn(state, Topics).Index())
        {
            string? stray = Array.Find(keys, key => PartitionOf(key) != partition);
            cluster.Demand(stray is null, SimCheck.Histories, $"{Hash} does not put {stray} in partition {partition}");
            long committed = state.Read(Topics, slot: 0, view => GroupQueries.Find(view, Group) is { } group
                ? GroupQueries.FindOffset(view, group.Number, Topic, partition)?.Offset ?? 0
                : 0);
            long[] effects = [.. Enumerable.Range(0, (int)Math.Max(committed, _attempted[partition]))
                .Select(offset => ValueIn(state, Effects, EffectOf(partition, offset)).Version)];

            // If an automatic commit came first, every transaction was refused.
            long applied = effects.Sum() == 0 ? 0 : committed;
            bool isRight = _acknowledged[partition] <= applied
                && effects.Index().All(one => one.Item == (one.Index < applied ? 1 : 0));
            cluster.Demand(
                isRight, SimCheck.Histories,
                $"partition {partition} is at {committed}, and its records have {string.Join(", ", effects)} effects");
        }
    }

    protected override void Ask(Session session)
    {
        HistoryOperation operation = Invoke(session.Cluster, "apply");
        if (!Fill(session.Cluster))
        {
            session.Cluster.After(100_000, () => session.End(operation, CommitFate.Refused));
            return;
        }

        int partition = session.Random.Below(PartitionCount);

        // In the first partition, an automatic commit usually precedes the first transaction.
        if (partition == 0) { AutoCommit(session, partition, delayMicros: 0); }
        else if (session.Random.Chance(1, 3)) { AutoCommit(session, partition, session.Random.Between(0, 60_000)); }

        var read = new SimTransaction();
        read.Add(Topics, new("offset", Group, Topic, partition));
        session.Commit(read, found =>
        {
            if (found.Fate == CommitFate.Committed) { Apply(session, operation, partition, found[(0, 0)]); }
            else { session.End(operation, CommitFate.Refused); }
        });
    }

    private static string EffectOf(int partition, long offset) => $"applied/{Text(partition)}/{Text(offset)}";

    private int PartitionOf(string key) => KeyPartitions.Of(Encoding.ASCII.GetBytes(key), PartitionCount, Hash)!.Value;

    // Returns true once all shards have the producer's records. Each shard takes those of its own partitions.
    private bool Fill(SimCluster cluster)
    {
        ShardId[] empty = [.. cluster.Created.Find(Topics)!.Shards.Except(_filled)];
        if (empty.Length == 0) { return true; }
        var command = new ByteWriter();
        Produce.Begin(command);
        foreach (IGrouping<int, string> keys in Enumerable.Range(0, FirstKeys).Select(static number => Text(number))
            .GroupBy(PartitionOf))
        {
            var batch = new ByteWriter();
            RecordBatch.Write(
                batch, [.. keys.Select(Encoding.ASCII.GetBytes).Select(static key => new StreamRecord(key, key))]);
            Produce.Add(command, Encoding.ASCII.GetBytes(Topic), keys.Key, batch.Written);
        }

        foreach (ShardId shard in empty)
        {
            cluster.ProposeAtLeader(shard, command.WrittenMemory, outcome =>
            {
                if (outcome == RequestOutcome.Done) { _filled.Add(shard); }
            });
        }

        return false;
    }

    private void AutoCommit(Session session, int partition, long delayMicros)
    {
        var command = new ByteWriter();
        ToldOffset position = new(Topic, partition, 1 + session.Random.Below(3), Epoch: 0, Metadata: "");
        CommitOffsets.Write(command, Group, new(-1, "", null), keptFor: 0, [position], isConsumer: true);
        ShardId first = session.Cluster.Created.Find(Topics)!.Shard;
        session.Cluster.After(delayMicros, () => session.Cluster.ProposeAtLeader(first, command.WrittenMemory));
    }

    private void Apply(Session session, HistoryOperation operation, int partition, string? stored)
    {
        (long offset, string key) = (Number(stored), $"key-{Text(++_commits)}");
        var request = new SimTransaction
        {
            Id = session.Random.Chance(1, 2) ? key : null,
            Refusal = _acknowledged[partition] == 0 ? "enable.auto.commit=false" : null,
        };
        request.In(Topics).Conditions.Add(new()
        {
            ["group"] = Group,
            ["topic"] = Topic,
            ["partition"] = partition,
            ["offset"] = stored is null ? null : offset,
        });
        request.Add(Topics, new("produce", Topic, key, key));

        // This record keeps the end of the partition ahead of the group.
        request.Add(Topics, new("produce", Topic, null, "next", new JsonObject { ["partition"] = partition }));
        request.Add(Topics, new("commit", Group, Topic, partition, offset + 1));
        request.Add(Effects, new("put", EffectOf(partition, offset), "done"));
        _attempted[partition] = Math.Max(_attempted[partition], offset + 1);
        session.Commit(request, answer =>
        {
            if (answer.Fate == CommitFate.Committed)
            {
                _acknowledged[partition] = Math.Max(_acknowledged[partition], offset + 1);
            }

            session.End(operation, answer.Fate);
        });
    }
}
