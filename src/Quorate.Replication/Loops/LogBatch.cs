using System.Collections.Immutable;
using Quorate.Raft;
using Quorate.Storage.Wal;

namespace Quorate.Replication;

/// <summary>A batch of WAL records, and the messages that must wait until the records are durable.</summary>
public sealed class LogBatch
{
    private readonly List<(Replica Replica, ulong Token, ImmutableArray<RaftMessage> Messages)> _pendingMessages = [];
    private readonly List<Action> _actions = [];
    private readonly LogLane _lane;

    internal LogBatch(LogLane lane, int loop, bool isSystem) => (_lane, Loop, IsSystem) = (lane, loop, isSystem);

    /// <summary>The records that the host writes.</summary>
    public WalBatch Records { get; } = new();

    /// <summary>
    /// The index of the event loop that submitted the batch, and that is notified when the batch is durable.
    /// </summary>
    public int Loop { get; }

    /// <summary>
    /// True if the batch holds records of the system shards (cluster metadata and <c>default</c>), which have priority.
    /// </summary>
    public bool IsSystem { get; }

    internal bool HasCallbacks => _pendingMessages.Count + _actions.Count > 0;

    /// <summary>
    /// Marks the batch as durable. The thread that runs the fsync calls this method, so that a slow loop is not
    /// mistaken for a slow disk.
    /// </summary>
    public void MarkSynced() => _lane.Synced++;

    /// <summary>Notifies a replica once the batch is durable, so that the replica can send these messages.</summary>
    internal void OnDurable(Replica replica, ulong token, ImmutableArray<RaftMessage> messages) =>
        _pendingMessages.Add((replica, token, messages));

    /// <summary>Runs the action once the batch is durable.</summary>
    internal void OnDurable(Action action) => _actions.Add(action);

    internal void MoveCallbacksFrom(LogBatch other)
    {
        _pendingMessages.AddRange(other._pendingMessages);
        other._pendingMessages.Clear();
        _actions.AddRange(other._actions);
        other._actions.Clear();
    }

    internal void RunCallbacks()
    {
        foreach ((Replica replica, ulong token, ImmutableArray<RaftMessage> messages) in _pendingMessages)
        {
            replica.Persisted(token, messages);
        }

        _pendingMessages.Clear();
        foreach (Action action in _actions) { action(); }
        _actions.Clear();
    }
}
