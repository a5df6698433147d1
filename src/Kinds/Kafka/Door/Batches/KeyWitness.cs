using System.Text;
using Quorate.Core;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Learns by which hash the producer on one connection places its keys. A hash counts only while it explains all keys
/// that the connection has shown for the topic, so a producer that chooses partitions by hand soon proves nothing.
/// Only the reader of the connection calls it, except for <see cref="ReportAsync"/>.
/// </summary>
/// <param name="session">The connection.</param>
internal sealed class KeyWitness(KafkaSession session)
{
    /// <summary>The number of records at the start of a batch whose keys are hashed.</summary>
    public const int RecordsPerBatch = 16;

    private const int MaxTopics = 1000;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Watch> _watches = new(StringComparer.Ordinal);
    private readonly List<(int Partition, HashedKey Key)> _keys = [];

    /// <summary>The partition of the keys that <see cref="See"/> gets next.</summary>
    public int Partition { get; set; }

    /// <summary>Begins a topic's part of a request. Returns false if its keys are of no interest now.</summary>
    public bool Begin(string topic)
    {
        _keys.Clear();
        return session.Keyspace.Node.Level >= FeatureLevel.KeyHashes
            && !(_watches.GetValueOrDefault(topic)?.SettledAt is { } settled
                && session.Keyspace.Scheduler.GetElapsedTime(settled) < Pause);
    }

    /// <summary>Notes a key. librdkafka treats an empty one as none, so it proves nothing.</summary>
    public void See(ReadOnlySpan<byte> key)
    {
        if (!key.IsEmpty && _keys.Count < RecordsPerBatch * RecordsPerBatch) { _keys.Add((Partition, new(key))); }
    }

    /// <summary>Ends the topic's part. Returns what to report once a batch is stored; null if nothing is new.</summary>
    public Watch? End(string name)
    {
        if (_keys.Count == 0) { return null; }
        KafkaKeyspace keyspace = session.Keyspace;
        using IReadView? view = keyspace.ReadNow();
        if (view is null || FindTopic(view, name) is not { } topic) { return null; }
        if (!_watches.TryGetValue(name, out Watch? watch) || watch.Topic.Id != topic.Id)
        {
            if (_watches.Count == MaxTopics) { _watches.Clear(); }
            _watches[name] = watch = new(topic);
        }

        // For minutes after a topic has grown, a producer may still use an earlier number of partitions.
        int count = topic.Partitions.Length;
        watch.Counts.Add(count);
        foreach ((int partition, HashedKey key) in _keys.Where(one => one.Partition < count))
        {
            watch.Fits &= watch.Counts.Aggregate(KeyHashes.None, (fits, each) => fits | key.Fits(partition, each));
        }

        bool isOpen = watch.Fits == KeyHashes.Both && count > 1;
        bool isNew = watch.Fits != KeyHashes.Both && !TopicHash.Of(view, topic).Seen.HasFlag(watch.Fits)
            && TopicSettings.Of(topic, TopicHash.SettingName) == TopicSettings.Automatic;
        watch.SettledAt = isOpen || isNew ? null : keyspace.Scheduler.GetTimestamp();
        return isNew ? watch : null;
    }

    /// <summary>
    /// Reports a hash to the first shard. Only the first report waits, and only briefly, because the other shards take
    /// records without the first. The next request repeats a report that has failed.
    /// </summary>
    public async ValueTask ReportAsync(Watch watch)
    {
        KafkaKeyspace keyspace = session.Keyspace;
        if (watch.Fits == KeyHashes.None || keyspace.Find() is not { } shard) { return; }
        var command = new ByteWriter();
        new TopicHash(watch.Fits, IsSampled: false).WriteCommand(command, watch.Topic, needsHash: false);
        Task? first = watch.Send(() => keyspace.Shards.SendAsync(
            shard, to => SentCommand.Write(to, StreamCaller.Node, command.Written), CancellationToken.None));
        if (first is not null) { await session.WaitAsync(first, Pause).ConfigureAwait(false); }
    }

    private Topic? FindTopic(IReadView view, string name) => session.Keyspace.Sharded is { } sharded
        ? session.Keyspace.Shards.FindTopic(sharded.Shard, view, Encoding.UTF8.GetBytes(name))
        : StreamQueries.FindTopic(view, name);

    /// <summary>What the connection has shown for one topic.</summary>
    /// <param name="topic">The topic.</param>
    internal sealed class Watch(Topic topic)
    {
        private readonly Lock _gate = new();
        private Task? _report;

        /// <summary>The topic, as it was at first.</summary>
        public Topic Topic => topic;

        /// <summary>The numbers of partitions that the topic has had.</summary>
        public HashSet<int> Counts { get; } = [];

        /// <summary>The hashes that explain all keys.</summary>
        public KeyHashes Fits { get; set; } = KeyHashes.Both;

        /// <summary>The timestamp at which there was nothing more to learn; null if there is.</summary>
        public long? SettledAt { get; set; }

        /// <summary>Begins a report, unless one is under way. Returns it if it is the first.</summary>
        public Task? Send(Func<Task> send)
        {
            lock (_gate)
            {
                if (_report is null) { return _report = send(); }
                if (_report.IsCompleted) { _report = send(); }
                return null;
            }
        }
    }
}
