using System.Collections.Concurrent;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Caches facts about the shards of a keyspace, and sends this member's own commands. Thread-safe.</summary>
/// <param name="client">Reaches the shards.</param>
/// <param name="scheduler">The threads and the clock of requests.</param>
/// <param name="changes">What the machines report; null if they report nothing.</param>
internal sealed class KeyspaceShards(ShardClient client, DoorScheduler scheduler, ShardChanges? changes = null)
    : IDisposable
{
    private static readonly TimeSpan ReportLife = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(ShardId Shard, bool IsCommitted), Arrivals> _arrivals = [];
    private volatile KnownTopics? _topics;
    private volatile Report? _report;

    /// <summary>The leader epochs of the shards that this member does not hold.</summary>
    public AwayEpochs AwayEpochs => field ??= new(client, scheduler);

    /// <summary>Proposes a command of this member itself. Returns the reply, or null if there is none.</summary>
    public async Task<ReadOnlyMemory<byte>?> SendAsync(ShardId shard, Action<ByteWriter> write, CancellationToken stop)
    {
        var command = new ByteWriter();
        write(command);
        ProposeResult result =
            await client.ProposeAsync(shard, command.WrittenMemory, stop: stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return null; }
        return result.Reply;
    }

    /// <summary>Proposes a command to the first shard in the name of this member, and ignores the outcome.</summary>
    public Task TellFirstAsync(Keyspace keyspace, Action<ByteWriter> write, CancellationToken stop)
    {
        var command = new ByteWriter();
        write(command);
        return SendAsync(keyspace.Shard, to => SentCommand.Write(to, StreamCaller.Node, command.Written), stop);
    }

    /// <summary>Returns what wakes the consumers of a shard.</summary>
    public Arrivals ArrivalsOf(ShardId shard, bool isCommitted) =>
        _arrivals.GetOrAdd((shard, isCommitted), static (key, shards) => shards.NewArrivals(key.IsCommitted), this);

    /// <summary>Begins to collect the changed partitions of a shard; null if its machine does not report.</summary>
    public ShardChanges.Reader? Follow(ShardId shard) => changes?.Follow(shard);

    /// <summary>Finds a topic in a view of the first shard. Each version of a topic is parsed once.</summary>
    public Topic? FindTopic(ShardId firstShard, IReadView view, ReadOnlySpan<byte> name)
    {
        ulong sequence = TopicSync.Read(view).Sequence;
        KnownTopics? known = _topics;
        if (known is null || known.Shard != firstShard || known.Sequence != sequence)
        {
            _topics = known = new(firstShard, sequence, new(StringComparer.Ordinal));
        }

        string text = Encoding.UTF8.GetString(name);
        if (known.ByName.TryGetValue(text, out Topic? topic)) { return topic; }
        return StreamQueries.FindTopic(view, text) is { } found ? known.ByName[text] = found : null;
    }

    /// <summary>Returns the leaders that the members have reported. They may be a few seconds old.</summary>
    public async ValueTask<IReadOnlyDictionary<ShardId, (NodeId Leader, long Bytes)>> ReportedLeadersAsync()
    {
        if (_report is { } known && scheduler.GetElapsedTime(known.Time) < ReportLife) { return known.Leaders; }
        PlacementReport? report = await client.Node.PlacementsAsync().ConfigureAwait(false);
        return (_report = new(scheduler.GetTimestamp(), report?.LeadersAndSizes() ?? [])).Leaders;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Arrivals arrivals in _arrivals.Values) { arrivals.Dispose(); }
    }

    private Arrivals NewArrivals(bool isCommitted) => new(client.Node, scheduler, (view, partition) =>
    {
        PartitionExtent extent = StreamQueries.Extent(view, partition);
        return isCommitted ? extent.Stable : extent.Next;
    })
    {
        HasBatches = true,
        Follow = Follow,
        FindGone = ShardSlots.FindGone,
    };

    private sealed record KnownTopics(ShardId Shard, ulong Sequence, ConcurrentDictionary<string, Topic> ByName);

    private sealed record Report(long Time, Dictionary<ShardId, (NodeId Leader, long Bytes)> Leaders);
}
