using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

// Decides which commands share a batch, and notes what running them will need.
internal sealed partial class BatchRunner
{
    private const int MaxRidingReads = 256; // Of a whole batch, which may be sent again after each of them.

    private LocalReceivers? _receivers;
    private bool _hasScripts;
    private bool _hasTransactions;
    private bool _callsUnloadedScript; // Whether only EVAL has sent a script of the batch, so that a shard may lack it.
    private bool _hasUnnotedScripts; // Whether the keyspace was unsharded when a script was added.
    private bool _returnsData; // Whether a reply may have any size.
    private bool _hasBudgetedReads;
    private (int All, int Consecutive) _riding; // Reads among the batch's writes.
    private bool _isBrief = true; // Whether a view answers the batch so quickly that any thread may do it.
    private bool _isPolling; // Whether all writes of the batch are polls.

    /// <summary>True if the batch has a <see cref="PipelinedTransaction"/>.</summary>
    public bool HasTransactions => _hasTransactions;

    /// <summary>True if the batch has the first attempt of a blocking pop among its commands.</summary>
    public bool HasBlockingPops { get; private set; }

    private bool MayDecline => _keyspace.Node.Level >= FeatureLevel.SixthRelease && !IsScattered;

    /// <summary>Adds a command. False: the batch must run first.</summary>
    /// <remarks>Reads ride with the writes before them. A long run of reads takes a view afterwards.</remarks>
    public bool TryAdd(CommandSpec spec, Arguments words, bool isRead)
    {
        if (Batch.Count == 0)
        {
            Add(spec, words, isWriting: !isRead);
            return true;
        }

        // The node refuses a batch as a whole, and deletions and reads must not fail with a write that takes space.
        if (IsWriting && _keyspace.IsShortOfSpace && spec != _specs[^1]) { return false; }
        RedisBudgets budgets = _keyspace.Budgets;
        bool ridesAlong = IsWriting && isRead && MayRide(spec, words);
        if ((!ridesAlong && IsWriting == isRead) || Batch.Length + words.Length > budgets.BatchBytes) { return false; }
        if (_hasTransactions && IsScattered) { return false; }
        if ((spec.Flags & CommandFlags.Blocking) != 0 && IsWriting && HasWaiters(spec, words)) { return false; }
        _riding = ridesAlong ? (_riding.All + 1, _riding.Consecutive + 1) : (_riding.All, 0);
        Add(spec, words, IsWriting);
        return true;
    }

    /// <summary>Adds the first attempt of a blocking pop. False: the pop must run by itself.</summary>
    public bool TryAddBlockingPop(CommandSpec spec, Arguments words)
    {
        if (!MayDecline || !TryAdd(spec, words, isRead: false)) { return false; }
        return HasBlockingPops = true;
    }

    /// <summary>True if <see cref="AddTransaction"/> may add commands of this size before the batch runs.</summary>
    public bool HasRoomForTransaction(int bytes) => Batch.Count == 0
        || (IsWriting && Batch.Length + bytes <= _keyspace.Budgets.BatchBytes && (_hasTransactions || !IsScattered));

    /// <summary>Adds a <see cref="PipelinedTransaction"/>.</summary>
    public void AddTransaction(CommandBatch queued)
    {
        (_hasTransactions, _riding.Consecutive) = (true, 0);
        AddWrite(PipelinedTransaction.Multi);
        queued.ForEach(AddWrite);
        AddWrite(PipelinedTransaction.Exec);

        void AddWrite(Arguments words) => Add(CommandTable.Resolve(words)!, words, isWriting: true);
    }

    /// <summary>Adds a command, and decides whether the batch goes to the log.</summary>
    public void Add(CommandSpec spec, Arguments words, bool isWriting)
    {
        IsWriting = isWriting;
        if (spec.HasAny(CommandTraits.Scripting))
        {
            _hasScripts = true;
            _hasUnnotedScripts |= _keyspace.Sharded is null;
            _callsUnloadedScript |= CrossSlotRunner.Serves(session) && CrossSlotRunner.Drafts(session)
                && _keyspace.RecentScripts.IsUnloaded(words);
        }
        else if (spec.HasAny(CommandTraits.Publishes) && !_isStep && !session.AnswersForCluster)
        {
            bool isSharded = spec.HasAny(CommandTraits.ToShardChannel);
            (_receivers ??= new()).Add(_specs.Count, _keyspace.Channels.CountReceivers(words[1], isSharded));
        }

        _hasBudgetedReads |= spec.RidesUnderBudget;
        _returnsData = _returnsData || ReplyLimit.Concerns(spec, words);
        _isPolling = spec.IsPoll
            ? _isPolling || _specs.Count == 0
            : _isPolling && spec.IsReadOnly && !spec.HasAny(CommandTraits.Scripting);
        _spare.Grow(Batch.Writer, Batch.Length + words.Length + (sizeof(int) * (words.Count + 1)));
        Batch.Add(words);
        _specs.Add(spec);
        _isBrief &= _specs.Count <= MaxBrief && IsBrief(spec, words);
        if (spec.HasAny(CommandTraits.ReadsClock) && session.ReadsHere) { _hasUnseen = true; }
    }

    /// <summary>Adds one attempt of a blocking command.</summary>
    public void AddBlocking(CommandSpec spec, Arguments words, bool expectsWork)
    {
        Add(spec, words, isWriting: !spec.IsReadOnly);
        _isPolling &= !expectsWork;
        _hasUnseen = true; // A local view may lack the change that woke the client, which nothing repeats.
    }

    /// <summary>Empties the batch.</summary>
    public void Forget()
    {
        ClearBatch();
        (_hasTransactions, _receivers) = (false, null);
    }

    private bool MayRide(CommandSpec spec, Arguments words)
    {
        if (_riding.All >= MaxRidingReads || _riding.Consecutive >= _keyspace.Budgets.RidingReads) { return false; }
        return spec.RidesUnderBudget
            ? MayDecline && !HasWaiters(spec, words)
            : session.Access.Caller.IsFast(spec) && !(spec.HasAny(CommandTraits.ListsKeys) && IsScattered);
    }

    // In Redis, blocked clients take a pushed element before the next command of the pipeline sees it.
    private bool HasWaiters(CommandSpec spec, Arguments words) =>
        _keyspace.Blocked.HasAny && _keyspace.Blocked.WaitsForAny(session.Database, spec, words);

    // Over a view a poll only looks up its keys, but XAUTOCLAIM walks through pending entries.
    private bool IsBrief(CommandSpec spec, Arguments words) =>
        spec.IsPoll ? words.Count <= MaxBrief && spec.Name != "xautoclaim" : session.Access.Caller.IsFast(spec);

    private void ClearBatch()
    {
        if (_crossSlot is null && _earlierCrossSlot is null) { _spare.Release(Batch.Writer); } // A job may outlive it.
        Batch.Clear(session.Output.Client.KeptBytes);
        ReleaseCommand();
        EndLockWait();
        _specs.Clear();
        if (_specs.Capacity > session.Output.Client.KeptBytes / sizeof(long)) { _specs.Capacity = 0; }
        (_riding, _returnsData, _hasBudgetedReads, HasBlockingPops) = (default, false, false, false);
        (_isBrief, _isPolling, _hasScripts, _hasUnnotedScripts) = (true, false, false, false);
    }
}
