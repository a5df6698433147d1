using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>The machines of a sharded keyspace. A test carries the commands between them, as doors do.</summary>
internal sealed class ShardsHarness
{
    public ShardsHarness(int count = 3)
    {
        First = new(count == 1 ? default : SlotRange.Part(0, count));
        Others =
        [
            .. Enumerable.Range(1, count - 1).Select(i => SlotRange.Part(i, count))
                .Select(static slots => (slots, new StreamsHarness(slots))),
        ];
    }

    public StreamsHarness First { get; }

    public List<(SlotRange Slots, StreamsHarness Shard)> Others { get; }

    public ulong Sequence => TopicSync.Read(First.Store).Sequence;

    public static TopicSync Copy(StreamsHarness shard, IEnumerable<TopicChange> changes) =>
        CopyTopics.ReadReply(shard.Do(to => CopyTopics.Write(to, changes)))!.Value.Sync;

    /// <summary>Replaces a shard's state by a dump of it, as a restore into a running cluster does.</summary>
    public static void Restore(StreamsHarness shard)
    {
        Assert.All(
            shard.Store.Records, static row => Assert.True(KafkaKind.Machine.Dumps.IsWellFormed(row.Key, row.Value)));
        Assert.True(shard.Machine.Restore.Complete(default, default, shard.Store));
        shard.Restart();
    }

    public void Create(string topic, int partitions, params (string Name, string Value)[] settings)
    {
        Assert.Equal(StreamError.None, First.Create(topic, partitions, settings));
        CopyAll();
    }

    public void CopyAll()
    {
        List<TopicChange> changes = TopicLog.Read(First.Store);
        Assert.All(Others, other => Assert.Equal(new(Sequence, IsStale: false), Copy(other.Shard, changes)));
        First.Do(to => ConfirmTopics.Write(to, Sequence));
    }

    public StreamsHarness ShardOf(string topic, int partition) => ShardOf(First.PartitionOf(topic, partition));

    public AppendResult Append(string topic, int partition, byte[] batch) =>
        ShardOf(topic, partition).Append(topic, partition, batch);

    public PartitionExtent ExtentOf(string topic, int partition) =>
        StreamQueries.Extent(ShardOf(topic, partition).Store, First.PartitionOf(topic, partition));

    public int AbortedIn(string topic, int partition) => TransactionQueries.AbortedIn(
        ShardOf(topic, partition).Store, First.PartitionOf(topic, partition), 0, long.MaxValue).Count;

    public Transaction Find(string id) => TransactionQueries.Find(First.Store, id)!;

    public void Take(string id) => First.Do(to => TakeTransactionalId.Write(to, id, patience: 60_000));

    /// <summary>Adds partitions of the topic t in the first shard only.</summary>
    public StreamError Enlist(string id, params int[] places) => TransactionReply.Read(First.Do(to =>
        EnlistPartitions.Write(to, id, Find(id).Producer, Find(id).Epoch, [.. places.Select(place => ("t", place))])))
        .Errors[0];

    /// <summary>Adds partitions of the topic t, and returns what opens the transaction there.</summary>
    public TransactionTurn Begin(string id, params int[] places)
    {
        Assert.Equal(StreamError.None, Enlist(id, places));
        Transaction open = Find(id);
        return new(open.Producer, open.Epoch, open.Turn, open.Partitions);
    }

    /// <summary>Decides the open transaction, and returns its markers.</summary>
    public TransactionTurn End(string id, bool commits)
    {
        Transaction open = Find(id);
        byte[] reply = First.Do(to => EndTransaction.Write(to, id, open.Producer, open.Epoch, open.Turn, commits));
        Assert.Equal([StreamError.None], TransactionReply.Read(reply).Errors);
        return Find(id).Markers!;
    }

    public StreamError[] Open(TransactionTurn turn) => Send(turn, OpenTurn.Write);

    public StreamError[] Mark(TransactionTurn turn) => Send(turn, WriteMarkers.Write);

    public void Complete(string id, TransactionTurn markers)
    {
        Assert.All(Mark(markers), static error => Assert.Equal(StreamError.None, error));
        First.Do(to => ConfirmMarkers.Write(to, id, markers));
    }

    /// <summary>Appends a record of a transaction to a partition of the topic t.</summary>
    public StreamError Write(TransactionTurn turn, int place, int sequence = 0)
    {
        var batch = new ByteWriter();
        StreamRecord[] records = [new(null, Encoding.UTF8.GetBytes("value")) { Time = 1000 }];
        RecordBatch.Write(batch, records, turn.Producer, turn.Epoch, sequence, BatchAttributes.Transactional);
        return Append("t", place, batch.ToArray()).Error;
    }

    /// <summary>Splits a shard before a slot, as the host does, and returns the new one.</summary>
    public StreamsHarness Split(StreamsHarness parent, int slot)
    {
        int index = Others.FindIndex(other => other.Shard == parent);
        SlotRange slots = index < 0 ? SlotRange.Part(0, Others.Count + 1) : Others[index].Slots;
        var child = new StreamsHarness(slots with { First = slot }) { Clock = parent.Clock };
        ISlotLayout layout = KafkaKind.Machine.Slots!;
        Assert.True(parent.Machine.IsReadyToSplit(slot));
        foreach ((byte[] key, byte[] value) in parent.Machine.Split(slot, parent.NextEntry(), parent.Store)
            .Concat(parent.Store.Records.Where(row => layout.SlotOf(row.Key) >= slot)))
        {
            child.Store.Put(key, value);
        }

        parent.Restart();
        child.Restart();
        if (index >= 0) { Others[index] = (slots with { Last = slot - 1 }, parent); }
        Others.Add((slots with { First = slot }, child));
        return child;
    }

    private StreamsHarness ShardOf(uint number) =>
        Others.Count == 0 ? First : Others.Single(other => other.Slots.Contains(PartitionSlots.SlotOf(number))).Shard;

    // One command for each partition.
    private StreamError[] Send(TransactionTurn turn, Action<ByteWriter, ulong, TransactionTurn> write) =>
    [
        .. turn.Partitions.Select(each => CreateTopic.ReadReply(
            ShardOf(each.Number).Do(to => write(to, Sequence, turn with { Partitions = [each] })))),
    ];
}
