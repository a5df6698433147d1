using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>Knows which compacted partitions of a shard are worth a look. It holds for one Raft term.</summary>
/// <param name="term">The term.</param>
/// <param name="changes">The partitions that change; null if any may have changed.</param>
/// <param name="time">The member's clock.</param>
internal sealed class CompactionQueue(Term term, ShardChanges.Reader? changes, MemberClock time) : IDisposable
{
    private readonly Dictionary<uint, Topic> _topics = [];
    private readonly SortedDictionary<uint, long> _dueAt = []; // By the member's clock.

    /// <summary>The term.</summary>
    public Term Term => term;

    /// <summary>True if a partition belongs to a compacted topic.</summary>
    public bool Has(uint partition) => _topics.ContainsKey(partition);

    /// <summary>Returns the partitions that have changed or whose time has come. They stay due until put off.</summary>
    public List<(uint Partition, Topic Topic)> FindDue(IReadView view)
    {
        uint[]? changed = changes?.Take(view.AppliedIndex);
        if (changed is null || changed.Contains(KafkaMachine.SomeTopic))
        {
            changed = null;
            List<Topic> topics = StreamQueries.CompactedTopics(view);
            _topics.Clear();
            _dueAt.Clear();
            foreach (Topic topic in topics)
            {
                foreach (uint partition in topic.Partitions) { _topics[partition] = topic; }
            }
        }

        foreach (uint partition in changed?.Where(Has) ?? _topics.Keys) { _dueAt[partition] = 0; }
        long now = time.Milliseconds;
        return [.. _dueAt.Where(due => due.Value <= now).Select(due => (due.Key, _topics[due.Key]))];
    }

    /// <summary>Puts a partition off until it changes, and at most for some milliseconds if they are given.</summary>
    public void PutOff(uint partition, long? milliseconds)
    {
        if (milliseconds is { } delay) { _dueAt[partition] = time.Milliseconds + delay; }
        else { _dueAt.Remove(partition); }
    }

    /// <inheritdoc/>
    public void Dispose() => changes?.Dispose();
}
