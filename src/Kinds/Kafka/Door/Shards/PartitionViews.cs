using System.Text;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>What a request reads of a partition. Another member has to know this in advance.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's index.</param>
internal readonly record struct PartitionRead(string Topic, int Partition)
{
    /// <summary>The offset of the first batch.</summary>
    public long Offset { get; init; }

    /// <summary>The maximum size of the batches. Default: 0, no batch is read.</summary>
    public int MaxBytes { get; init; }

    /// <summary>The timestamp to search for. Default: null, there is no search.</summary>
    public long? Time { get; init; }
}

/// <summary>Views of the shards that hold the partitions of one request. The caller disposes of it.</summary>
internal sealed class PartitionViews : IDisposable
{
    private const int MaxRemoteBytes = 1024 * 1024; // Of one request, beside its first batch.

    private readonly KafkaSession _session;
    private readonly Keyspace? _keyspace;
    private readonly bool _isCommitted;
    private readonly Dictionary<ShardId, (IReadView View, int LastSlot)> _local = [];
    private readonly Dictionary<uint, RemotePartition> _remote = [];

    private PartitionViews(KafkaSession session, Keyspace? keyspace, bool isCommitted) =>
        (_session, _keyspace, _isCommitted) = (session, keyspace, isCommitted);

    /// <summary>Opens the views. Returns null if the keyspace is not sharded.</summary>
    /// <param name="session">The client.</param>
    /// <param name="firstShard">The view that has the topics.</param>
    /// <param name="reads">What the request reads.</param>
    /// <param name="level">The consistency level.</param>
    /// <param name="isCommitted">Whether batches end at the last stable offset.</param>
    public static async ValueTask<PartitionViews?> OpenAsync(
        KafkaSession session,
        IReadView firstShard,
        IEnumerable<PartitionRead> reads,
        ReadLevel level,
        bool isCommitted = false)
    {
        if (session.Keyspace.Sharded is not { } keyspace)
        {
            // The map has yet to show the shard that took all partitions, so this member serves none.
            return ShardSlots.Read(firstShard) is null ? null : new(session, keyspace: null, isCommitted);
        }

        var views = new PartitionViews(session, keyspace, isCommitted);
        try
        {
            await views.ReadAsync(firstShard, reads, level).ConfigureAwait(false);
            return views;
        }
        catch
        {
            views.Dispose();
            throw;
        }
    }

    /// <summary>Returns this member's view of a partition, given its number; null if it has none.</summary>
    public IReadView? LocalOf(uint number) =>
        _keyspace is not null
        && _local.TryGetValue(PartitionSlots.ShardOf(_keyspace, number), out (IReadView View, int LastSlot) shard)
        && PartitionSlots.SlotOf(number) is > 0 and int slot && slot <= shard.LastSlot
            ? shard.View
            : null;

    /// <summary>Returns the offsets and the size of a partition; null if it was not read.</summary>
    public PartitionExtent? ExtentOf(uint number) =>
        LocalOf(number) is { } view ? StreamQueries.Extent(view, number) : _remote.GetValueOrDefault(number)?.Extent;

    /// <summary>Returns what reads one partition of a topic; null if that partition was not read.</summary>
    public ITopicView? Find(Topic topic, int partition)
    {
        uint number = topic.Partitions[partition];
        return LocalOf(number) is { } view
            ? new RowsTopic(_session.Keyspace, PartitionSlots.ShardOf(_keyspace!, number), view, topic, _isCommitted)
            : _remote.GetValueOrDefault(number);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach ((IReadView view, _) in _local.Values) { view.Dispose(); }
    }

    private async Task ReadAsync(IReadView firstShard, IEnumerable<PartitionRead> reads, ReadLevel level)
    {
        KeyspaceShards shards = _session.Keyspace.Shards;
        ShardClient client = _session.Keyspace.ShardClient;
        IGrouping<ShardId, (uint Number, PartitionRead Read)>[] byShard =
        [
            .. from read in reads
               group read by read.Topic into ofTopic
               let topic = shards.FindTopic(_keyspace!.Shard, firstShard, Encoding.UTF8.GetBytes(ofTopic.Key))
               from read in ofTopic
               where topic is not null && read.Partition >= 0 && read.Partition < topic.Partitions.Length
               let number = topic.Partitions[read.Partition]
               where PartitionSlots.SlotOf(number) > 0 // The view may be from before a conversion.
               group (number, read) by PartitionSlots.ShardOf(_keyspace!, number),
        ];

        ShardId[] here = [.. byShard.Select(static shard => shard.Key).Where(client.Node.CanServe)];
        ReadResult[] results = await Task.WhenAll(
            here.Select(shard => client.OpenAsync(shard, level, stop: _session.Gone).AsTask())).ConfigureAwait(false);
        foreach ((ShardId shard, ReadResult result) in here.Zip(results))
        {
            if (result.View is { } view) { _local[shard] = (view, SlotRange.Count); }
        }

        // A shard keeps the rows of the partitions that a split has taken for a while.
        foreach (ShardId shard in here.Where(_local.ContainsKey))
        {
            if (ShardSlots.Read(_local[shard].View) is { } slots) { _local[shard] = (_local[shard].View, slots.Last); }
        }

        int room = MaxRemoteBytes;
        foreach (IGrouping<ShardId, (uint Number, PartitionRead Read)> shard in byShard)
        {
            if (!_session.UsesOneMember || !client.IsAway(shard.Key)) { continue; }
            bool hasHolds = client.Node.Level >= FeatureLevel.HeldRecords;
            var query = new PartitionQuery(
                level == ReadLevel.Linearizable, _isCommitted, hasHolds, Math.Max(0, room),
                shard.DistinctBy(static each => each.Number)
                    .Select(static each => (each.Number, each.Read.Offset, each.Read.MaxBytes, each.Read.Time ?? -1)));
            QueryResult<ReadOnlyMemory<byte>> answer =
                await client.QueryAsync(shard.Key, query, stop: _session.Gone).ConfigureAwait(false);
            foreach (RemotePartition partition in RemotePartition.ReadAll(answer.Value.Span, hasHolds))
            {
                _remote[partition.Number] = partition;
                room -= partition.Batches.Length;
            }
        }
    }
}
