namespace Quorate.Replication;

/// <summary>Where a command waits at the leader.</summary>
internal enum CommandPlace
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
/// sequence number within the session (one run of the member that admitted both). It enters the log only after that
/// predecessor, and not once its member has reported it as timed out (expired). See Order.md.
/// </summary>
/// <param name="applied">The commands that were applied.</param>
internal sealed class OrderGate(AppliedCommands applied)
{
    private readonly Dictionary<(ulong Session, ulong Sequence), CommandPlace> _places = [];
    private readonly Dictionary<ulong, ulong> _givenUp = [];

    /// <summary>True if the command may be queued, as far as its order is concerned.</summary>
    public bool Allows(in QueuedCommand command)
    {
        if (command.After is not { } after) { return true; }
        if (IsGivenUp(command)) { return false; }
        return after == 0 || _places.ContainsKey((command.Session, after)) || applied.Contains(command.Session, after);
    }

    /// <summary>True if the command is ordered and a copy of it is queued or in the log already.</summary>
    public bool Has(in QueuedCommand command) =>
        command.After is not null && _places.ContainsKey((command.Session, command.Sequence));

    /// <summary>True if the command has a predecessor that is at this location.</summary>
    public bool Follows(in QueuedCommand command, CommandPlace place) =>
        command.After is > 0 and var after
        && _places.TryGetValue((command.Session, after), out CommandPlace found) && found == place;

    /// <summary>Records where a command is now.</summary>
    public void Place(in QueuedCommand command, CommandPlace place)
    {
        if (command.After is not null) { _places[(command.Session, command.Sequence)] = place; }
    }

    /// <summary>Stops tracking a command whose entry is being applied.</summary>
    public void Forget(ulong session, ulong sequence)
    {
        if (_places.Count > 0) { _places.Remove((session, sequence)); }
    }

    /// <summary>Clears all locations: the queues were emptied, and another leader may overwrite the log.</summary>
    public void ForgetPlaces() => _places.Clear();

    /// <summary>Records that a member's ordered commands up to a sequence number have timed out there.</summary>
    /// <returns>True if the number is higher than the one known before.</returns>
    public bool GiveUp(ulong session, ulong sequence)
    {
        if (sequence == 0 || sequence <= _givenUp.GetValueOrDefault(session)) { return false; }
        _givenUp[session] = sequence;
        return true;
    }

    /// <summary>True if the command is ordered and has timed out at its member.</summary>
    public bool IsGivenUp(in QueuedCommand command) =>
        command.After is not null && command.Sequence <= _givenUp.GetValueOrDefault(command.Session);
}
