namespace Quorate.Replication;

/// <summary>Where a command waits at the leader.</summary>
internal enum CommandLocation
{
    /// <summary>In the queue of small commands.</summary>
    SmallQueue,

    /// <summary>In the queue of large commands.</summary>
    LargeQueue,

    /// <summary>In the log, not yet applied.</summary>
    Log,
}

/// <summary>
/// Enforces the order of each connection's commands at the leader. An ordered command names its predecessor by its
/// sequence number within the session (one incarnation of the member that admitted both commands). The command enters
/// the log only after that predecessor, and never after its member has reported it as timed out (expired). See
/// Order.md.
/// </summary>
/// <param name="applied">The commands that were applied.</param>
internal sealed class OrderGate(AppliedCommands applied)
{
    private readonly Dictionary<(ulong Session, ulong Sequence), CommandLocation> _locations = [];
    private readonly Dictionary<ulong, ulong> _expiredThrough = [];

    /// <summary>True if the command may be queued, as far as its order is concerned.</summary>
    public bool Allows(in QueuedCommand command)
    {
        if (command.Predecessor is not { } predecessor) { return true; }
        if (IsExpired(command)) { return false; }
        return predecessor == 0 || _locations.ContainsKey((command.Session, predecessor))
            || applied.Contains(command.Session, predecessor);
    }

    /// <summary>True if the command is ordered and a copy of it is queued or in the log already.</summary>
    public bool IsDuplicate(in QueuedCommand command) =>
        command.Predecessor is not null && _locations.ContainsKey((command.Session, command.Sequence));

    /// <summary>True if the command has a predecessor that is at this location.</summary>
    public bool HasPredecessorIn(in QueuedCommand command, CommandLocation location) =>
        command.Predecessor is > 0 and var predecessor
        && _locations.TryGetValue((command.Session, predecessor), out CommandLocation found) && found == location;

    /// <summary>Records where a command is now.</summary>
    public void SetLocation(in QueuedCommand command, CommandLocation location)
    {
        if (command.Predecessor is not null) { _locations[(command.Session, command.Sequence)] = location; }
    }

    /// <summary>Stops tracking a command whose entry is being applied.</summary>
    public void RemoveLocation(ulong session, ulong sequence)
    {
        if (_locations.Count > 0) { _locations.Remove((session, sequence)); }
    }

    /// <summary>Clears all locations: the queues were emptied, and another leader may overwrite the log.</summary>
    public void ClearLocations() => _locations.Clear();

    /// <summary>
    /// Records that a member's ordered commands up to a sequence number have timed out at that member.
    /// </summary>
    /// <returns>True if the sequence number is higher than the number recorded before.</returns>
    public bool ExpireThrough(ulong session, ulong sequence)
    {
        if (sequence == 0 || sequence <= _expiredThrough.GetValueOrDefault(session)) { return false; }
        _expiredThrough[session] = sequence;
        return true;
    }

    /// <summary>True if the command is ordered and has timed out at its member.</summary>
    public bool IsExpired(in QueuedCommand command) =>
        command.Predecessor is not null && command.Sequence <= _expiredThrough.GetValueOrDefault(command.Session);
}
