namespace Quorate.Redis.Machine;

/// <summary>
/// A transaction, a script, or a single command whose reply has no bound. If it reaches one of Quorate's own limits
/// (<see cref="LimitReachedException"/>), all of it is undone. Scopes do not nest: a script in a transaction belongs to
/// the scope of the transaction.
/// </summary>
/// <remarks>
/// As in Redis, a cache evicts keys before and after a scope but never within one, so no key vanishes between two of
/// its commands.
/// </remarks>
internal sealed class AtomicScope
{
    private readonly CommandRunner _runner;
    private readonly bool _isTransaction;
    private readonly bool _isFull;
    private readonly int _database;
    private readonly int _notes;
    private int _growingCommands;

    /// <summary>Begins a scope.</summary>
    /// <param name="runner">Runs the commands.</param>
    /// <param name="isFull">True if the keyspace is over its memory limit and cannot evict anything.</param>
    public AtomicScope(CommandRunner runner, bool isFull)
    {
        (_runner, _isFull, _database, _notes) = (runner, isFull, runner.Data.Database, runner.Denials.Count);
        _isTransaction = runner.Context == CommandContext.Transaction;
        runner.Data.Memory.Clear();
        runner.Data.BeginUndo(isScope: true);
        runner.Scope = this;
    }

    /// <summary>True once a command that writes has run.</summary>
    public bool HasWritten { get; private set; }

    /// <summary>Returns the number of words from which a command needs a scope of its own.</summary>
    public static int ScopeFromWords(string command) => command switch
    {
        "eval" or "evalsha" or "eval_ro" or "evalsha_ro" or "fcall" or "fcall_ro" => 0,
        "hgetdel" or "hgetex" => 0,
        "lmpop" or "blmpop" or "zmpop" or "bzmpop" or "xreadgroup" or "xclaim" or "xautoclaim" => 0,
        "lpop" or "rpop" or "spop" or "zpopmin" or "zpopmax" => 3, // With a count.
        _ => int.MaxValue,
    };

    /// <summary>Notes that a command that writes is about to run.</summary>
    public void NoteWrite() => HasWritten = true;

    /// <summary>
    /// Returns true if a command that needs memory may run. A full keyspace refuses a transaction as a whole, and a
    /// script only until its first write.
    /// </summary>
    public bool HasRoom()
    {
        if (_isFull && _isTransaction) { throw new LimitReachedException(Errors.OutOfMemory); }
        _growingCommands++;
        return !_isFull || HasWritten;
    }

    /// <summary>Keeps all changes, and reports them to the listener.</summary>
    public void Commit()
    {
        _runner.CheckReplyRoom();
        _runner.Scope = null;
        _runner.Data.EndUndo(isKept: true);

        // The scope began with one round of evictions. Each further command is due one as well.
        int rounds = _growingCommands - 1;
        while (rounds > 0 && !_runner.HasRoom()) { rounds--; }
    }

    /// <summary>Undoes all changes.</summary>
    public void Abort()
    {
        _runner.Scope = null;
        _runner.Data.EndUndo(isKept: false);
        _runner.Data.Database = _database;
        _runner.ForgetUndone(_notes);
    }
}
