using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Access;

/// <summary>
/// Judges what a keyspace's clients read, by the state that they read it from; commands are judged where they are applied. Any thread.
/// </summary>
internal sealed class AccessGate
{
    private readonly Lock _gate = new();
    private readonly AccessBook _book = new();
    private ShardId _shard; // Whose users the book knows.
    private volatile Known? _known;

    /// <summary>
    /// True if users were not asked for in the last state seen. Good enough for a command: one without a sender is not done if they are.
    /// </summary>
    public bool WasOff => _known is { State.IsOn: false };

    /// <summary>True if they were.</summary>
    public bool WasOn => _known is { State.IsOn: true };

    /// <summary>True if a client still is who he has shown to be, or users are not asked for.</summary>
    public bool Knows(ShardId shard, IReadView view, in StreamCaller caller)
    {
        AccessState state = StateOf(shard, view);
        if (!state.IsOn || caller.IsNode) { return true; }
        lock (_gate) { return BookOf(shard).Knows(view, state, caller); }
    }

    /// <summary>True if a client may do that.</summary>
    public bool Allows(ShardId shard, IReadView view, in StreamCaller caller, AclOperation operation, AclResource resource, string name)
    {
        AccessState state = StateOf(shard, view);
        if (!state.IsOn || caller.IsNode) { return true; }
        lock (_gate) { return BookOf(shard).Allows(view, state, caller, operation, resource, name); }
    }

    // A keyspace that was made anew has users of its own.
    private AccessBook BookOf(ShardId shard)
    {
        if (_shard != shard) { _book.Forget(); }
        _shard = shard;
        return _book;
    }

    private AccessState StateOf(ShardId shard, IReadView view)
    {
        Known? known = _known;
        if (known is not null && known.Shard == shard && known.Index == view.AppliedIndex) { return known.State; }
        AccessState state = AccessState.Read(view);
        if (known is null || known.Shard != shard || known.Index < view.AppliedIndex) { _known = new Known(shard, view.AppliedIndex, state); }
        return state;
    }

    private sealed record Known(ShardId Shard, LogIndex Index, AccessState State);
}
