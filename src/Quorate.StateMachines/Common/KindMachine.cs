using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>
/// The base of every kind's machine but etcd's. It runs the state that all kinds share (users, tokens, alarms), and
/// merges that state's deadlines with the kind's own.
/// </summary>
/// <remarks>
/// A kind's commands begin with neither 00 nor 01, and its rows with neither 00 nor 07 to 0B. The derived class names
/// <see cref="IStateMachine"/> itself. If this class did, the interface's defaults would silently win over optional
/// members that the derived class declares.
/// </remarks>
public abstract class KindMachine
{
    private readonly CommonState _common = new();

    /// <inheritdoc cref="IStateMachine.NextDeadline"/>
    public long? NextDeadline => Earlier(_common.NextDeadline, OwnDeadline);

    /// <inheritdoc cref="IStateMachine.ReplyBytes"/>
    public long ReplyBytes { get; protected set; }

    /// <summary>When the kind has something to do, by the shard's clock; null if it has nothing.</summary>
    protected virtual long? OwnDeadline => null;

    /// <summary>True while an alarm forbids commands that take more space.</summary>
    protected bool RefusesWrites => _common.RefusalOfWrites != KvRefusal.None;

    /// <summary>The keyspace's users.</summary>
    private protected AuthBook Users => _common.Users;

    /// <inheritdoc cref="IStateMachine.Open"/>
    public void Open(IStoreReader store)
    {
        _common.Open(store);
        OpenOwn(store);
    }

    /// <inheritdoc cref="IStateMachine.Apply"/>
    public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        ReplyBytes = 0;
        if (!_common.TryApply(command, store, reply)) { ApplyOwn(command, store, reply); }
    }

    /// <inheritdoc cref="IStateMachine.ApplyTimer(LogIndex, long, IStoreWriter)"/>
    public void ApplyTimer(LogIndex index, long due, IStoreWriter store)
    {
        _common.EndDue(due, store);
        ApplyOwnTimer(index, due, store);
    }

    /// <inheritdoc cref="IStateMachine.MarkDiverged"/>
    public void MarkDiverged(IStoreWriter store) => _common.MarkDiverged(store);

    /// <summary>Returns the earlier of two deadlines. Null means never.</summary>
    protected static long? Earlier(long? one, long? other) => other is null || one < other ? one : other;

    /// <summary>Reads what the kind keeps in memory. The shared state is open already.</summary>
    protected virtual void OpenOwn(IStoreReader store)
    {
    }

    /// <summary>Applies a command that is not about users or alarms.</summary>
    protected abstract void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply);

    /// <summary>Does the kind's work that is due. There may be none: the timer also fires for tokens.</summary>
    protected virtual void ApplyOwnTimer(LogIndex index, long due, IStoreWriter store)
    {
    }
}
