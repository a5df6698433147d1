using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Changes;

/// <summary>A keyspace whose changes are told, as its consumers on this node share it.</summary>
internal sealed class ChangesFeed(INodeClient node, ShardId shard, MachineKind kind, DoorScheduler? scheduler = null) : IDisposable
{
    private readonly ConcurrentDictionary<KafkaSession, StateReading> _readings = [];

    /// <summary>Who waits for changes.</summary>
    public Arrivals Arrivals { get; } = new(node, scheduler ?? DoorScheduler.Of(node), (view, _) => NextIn(kind, view));

    /// <summary>Its shard.</summary>
    public ShardId Shard => shard;

    /// <summary>The topic as of now, to be disposed of; null if there is no view in time.</summary>
    public async ValueTask<ChangesTopic?> OpenAsync(KafkaSession session, ReadLevel level, ClusterUser? user = null)
    {
        ReadResult read = await node.ReadAsync(shard, level, session.Gone).ConfigureAwait(false);
        if (read.View is not { } view) { return null; }
        ChangesTopic topic =
            kind.Journal is { } journal ? new JournalChanges(this, journal, view) : new KeyChanges(this, session, view);
        try
        {
            topic.IsAllowed = SourceAccess.Allows(view, shard, kind, user);
            return topic;
        }
        catch
        {
            topic.Dispose();
            throw;
        }
    }

    /// <summary>True if this member's replica of the source refuses a user, or for null any other client.</summary>
    public bool Refuses(ClusterUser? user)
    {
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        return view is not null && !SourceAccess.Allows(view, shard, kind, user);
    }

    /// <summary>How far the topic is, as this node knows it; nothing if it has no replica.</summary>
    public PartitionExtent Look()
    {
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // It is there at once.
        if (!read.IsCompletedSuccessfully || read.Result.View is not { } view) { return default; }
        using (view) { return new(Start: 0, NextIn(kind, view), Bytes: 0); }
    }

    /// <summary>What a consumer goes on with who began before the history that is kept; null if he has nothing of the kind.</summary>
    public StateReading? ReadingOf(KafkaSession session) => _readings.GetValueOrDefault(session);

    /// <summary>A consumer begins before the history that is kept.</summary>
    /// <param name="session">The consumer.</param>
    /// <param name="view">The reading's from now on.</param>
    public StateReading Begin(KafkaSession session, IReadView view)
    {
        End(session);
        return _readings[session] =
            new StateReading(view, _readings.Count, session.Keyspace.Memory, node.Time, () => End(session));
    }

    /// <summary>A consumer has all of that, or is gone.</summary>
    public void End(KafkaSession session)
    {
        if (_readings.TryRemove(session, out StateReading? reading)) { reading.Dispose(); }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Arrivals.Dispose();
        foreach (KafkaSession session in _readings.Keys) { End(session); }
    }

    private static long NextIn(MachineKind kind, IReadView view) =>
        kind.Journal is { } journal ? JournalChanges.NextIn(journal, view) : KeyChanges.NextIn(view);
}
