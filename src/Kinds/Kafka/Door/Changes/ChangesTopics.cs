using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Kafka.Door.Changes;

/// <summary>Topics that are the changes of other keyspaces: those of which an operator has said that they are told.</summary>
internal sealed class ChangesTopics(INodeClient node, Catalog catalog, DoorScheduler? scheduler = null) : IDisposable
{
    private readonly ConcurrentDictionary<ShardId, ChangesFeed> _feeds = []; // A shard is never another keyspace's.

    /// <summary>Their names, in order.</summary>
    public IEnumerable<string> All =>
        node.Keyspaces.CdcKeyspaces.Select(static keyspace => TopicNames.Changes + keyspace);

    /// <summary>What fills a topic; null if there is none of that name.</summary>
    public ChangesFeed? Find(string topic)
    {
        KeyspaceList keyspaces = node.Keyspaces;
        if (!topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal) || !keyspaces.CdcKeyspaces.Contains(topic[TopicNames.Changes.Length..])) { return null; }
        string name = topic[TopicNames.Changes.Length..];
        if (name == KeyspaceRules.DefaultName) { return Feed(ShardId.First, Catalog.KeyValue.Id); }
        return keyspaces.Find(name) is { } keyspace ? Feed(keyspace.Shard, keyspace.Machine) : null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (ChangesFeed feed in _feeds.Values) { feed.Dispose(); }
    }

    private ChangesFeed Feed(ShardId shard, int machine) => _feeds.GetOrAdd(
        shard, static (key, of) => new ChangesFeed(of.node, key, of.catalog.Find(of.machine)!, of.scheduler),
        (node, catalog, machine, scheduler));
}
