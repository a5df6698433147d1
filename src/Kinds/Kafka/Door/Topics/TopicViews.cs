using Quorate.Core;
using Quorate.Kafka.Door.Changes;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Topics;

/// <summary>The topics that a request names, as of now. To be disposed of.</summary>
internal sealed class TopicViews : IDisposable
{
    private readonly KafkaKeyspace _keyspace;
    private readonly ShardId _shard;
    private readonly IReadView _rows;
    private readonly Dictionary<string, ChangesTopic> _changes = [];
    private readonly bool _isCommitted;
    private PartitionViews? _partitions;

    private TopicViews(KafkaKeyspace keyspace, ShardId shard, IReadView rows, bool isCommitted) => (_keyspace, _shard, _rows, _isCommitted) = (keyspace, shard, rows, isCommitted);

    /// <summary>Opens them; null if there is no view in time.</summary>
    /// <param name="session">Who asks.</param>
    /// <param name="reads">What the request reads.</param>
    /// <param name="level">How fresh.</param>
    /// <param name="isCommitted">Whether it wants committed records only.</param>
    /// <param name="resolve">Sees the topics before the reads are enumerated, to turn ids into names.</param>
    public static async ValueTask<TopicViews?> OpenAsync(
        KafkaSession session, IEnumerable<PartitionRead> reads, ReadLevel level, bool isCommitted = false,
        Action<IReadView>? resolve = null)
    {
        if (session.Keyspace.Find() is not { } shard || await session.Keyspace.ReadAsync(level, session.Gone).ConfigureAwait(false) is not { } rows) { return null; }
        var views = new TopicViews(session.Keyspace, shard, rows, isCommitted);
        try
        {
            resolve?.Invoke(rows);
            views._partitions =
                await PartitionViews.OpenAsync(session, rows, reads, level, isCommitted).ConfigureAwait(false);
            foreach ((string name, _) in reads)
            {
                if (!name.StartsWith(TopicNames.Changes, StringComparison.Ordinal) || views._changes.ContainsKey(name) || session.Keyspace.Changes.Find(name) is not { } feed) { continue; }
                ChangesTopic? changes = await feed
                    .OpenAsync(session, level, SourceAccess.UserOf(rows, session.Caller)).ConfigureAwait(false);
                if (changes is not null) { views._changes[name] = changes; }
            }
        }
        catch
        {
            views.Dispose();
            throw;
        }

        return views;
    }

    /// <summary>Returns a topic that the client may read, or the error for all its partitions.</summary>
    public static (ITopicView? Topic, StreamError Error) Find(TopicViews? views, KafkaCall call, string name) =>
        views is null ? (null, StreamError.NotLeaderOrFollower)
        : !views.AreOpenTo(call, name) ? (null, StreamError.TopicAuthorizationFailed)
        : views.Find(name) is { } topic ? (topic, StreamError.None) : (null, StreamError.UnknownTopicOrPartition);

    /// <summary>Returns the UUID of a topic; the empty UUID if there is no such topic.</summary>
    public Guid IdOf(string name) => _keyspace.TopicIds.Of(_rows, name);

    /// <summary>True if a client may do to a topic what he asks for, as of the same moment.</summary>
    /// <remarks>A change topic also needs the right to read its source.</remarks>
    public bool AreOpenTo(KafkaCall call, string topic) => call.May(_rows, AclResource.Topic, topic)
        && _changes.GetValueOrDefault(topic) is not { IsAllowed: false };

    /// <summary>A topic; null if there is none of that name.</summary>
    public ITopicView? Find(string name) =>
        _changes.TryGetValue(name, out ChangesTopic? changes) ? changes : StreamQueries.FindTopic(_rows, name) is not { } topic ? null
        : _partitions is null ? new RowsTopic(_keyspace, _shard, _rows, topic, _isCommitted)
        : new ShardedTopic(topic, _partitions);

    /// <inheritdoc/>
    public void Dispose()
    {
        _rows.Dispose();
        _partitions?.Dispose();
        foreach (ChangesTopic changes in _changes.Values) { changes.Dispose(); }
    }
}
