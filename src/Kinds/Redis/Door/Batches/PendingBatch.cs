using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// The commands that a session has collected and not run yet. It decides which commands share a batch, and notes what
/// running them will need.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class PendingBatch(RedisSession session)
{
    /// <summary>The maximum number of commands, or of the words of one, that any thread may run over a view.</summary>
    public const int MaxBrief = 64;

    private const int MaxRidingReads = 256; // Of a whole batch, which may be sent again after each of them.
    private const int UncountedCommands = 256;
    private const int PlannedCommandBytes = 96; // Half of the objects with which a command is routed.

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private List<CommandSpec> _specs = [];
    private CommandBatch? _returned;
    private bool _callsUnloadedScript; // Whether only EVAL has sent a script of the batch, so that a shard may lack it.
    private bool _hasUnnotedScripts; // Whether the keyspace was unsharded when a script was added.
    private bool _hasBudgetedReads;
    private bool _wakesClients; // Whether it pushes to a key for which a client of this member waits.
    private (int All, int Consecutive) _riding; // Reads among the batch's writes.

    /// <summary>The commands that have not run yet.</summary>
    public CommandBatch Commands { get; private set; } = new();

    /// <summary>The number of <see cref="Commands"/>.</summary>
    public int Count => Commands.Count;

    /// <summary>The specs of all commands of the batch, including those that have run.</summary>
    public ReadOnlySpan<CommandSpec> Specs => CollectionsMarshal.AsSpan(_specs);

    /// <summary>The size that the batch counts against the memory for requests.</summary>
    public int HeldBytes => Count > UncountedCommands && _keyspace.Sharded is not null
        ? Commands.Length + ((Count - UncountedCommands) * PlannedCommandBytes)
        : Commands.Length;

    /// <summary>True if the batch may write. It goes to the log, unless it only polls and finds nothing.</summary>
    public bool IsWriting { get; private set; }

    /// <summary>True if all writes of the batch are polls.</summary>
    public bool IsPolling { get; private set; }

    /// <summary>True if a view answers the batch so quickly that any thread may do it.</summary>
    public bool IsBrief { get; private set; } = true;

    /// <summary>True if a reply may have any size.</summary>
    public bool ReturnsData { get; private set; }

    /// <summary>True if the batch has a scripting command.</summary>
    public bool HasScripts { get; private set; }

    /// <summary>True if the batch has a <see cref="PipelinedTransaction"/>.</summary>
    public bool HasTransactions { get; private set; }

    /// <summary>True if the batch has a command for which <see cref="CrossSlotRunner.DraftsAtClusterPort"/>.</summary>
    public bool HasClusterDrafts { get; private set; }

    /// <summary>True if the batch has the first attempt of a blocking pop among its commands.</summary>
    public bool HasBlockingPops { get; private set; }

    /// <summary>True while one step of the <see cref="InOrderRoute"/> takes the place of the whole batch.</summary>
    public bool IsStep { get; private set; }

    /// <summary>This member's subscriber counts for the batch's messages, if the client expects those.</summary>
    public LocalReceivers? Receivers { get; private set; }

    /// <summary>True if the batch is a single script of a user who only reads.</summary>
    public bool IsReaderScript =>
        HasScripts && Count == 1 && session.Access.DraftsScripts && ScriptRoutes.Concerns(_specs[^1]);

    /// <summary>True if <see cref="LoadScriptsAsync"/> must run before the batch goes to a sharded keyspace.</summary>
    public bool MustLoadScripts => _callsUnloadedScript || _hasUnnotedScripts;

    /// <summary>True if the state machine may stop at a large read, or at a blocking pop that finds nothing.</summary>
    public bool MayBeDeclined => HasBlockingPops || (_hasBudgetedReads && IsWriting && CanDecline);

    /// <summary>True for a cluster client of a sharded keyspace. Scattering would take a transaction apart.</summary>
    public bool IsScattered => session.IsCluster && _keyspace.Sharded is not null;

    private bool CanDecline => _keyspace.Node.Level >= FeatureLevel.PartialPipelines && !IsScattered;

    private SpareBuffers Spare => session.Output.Client.Memory.Buffers;

    /// <summary>Adds a command. Returns false if the batch must run first.</summary>
    /// <remarks>Reads join the writes before them. A long run of reads takes a view afterwards.</remarks>
    public bool TryAdd(CommandSpec spec, Arguments words, bool isRead)
    {
        if (Count == 0)
        {
            Add(spec, words, isWriting: !isRead);
            return true;
        }

        // The node refuses a batch as a whole, and deletions and reads must not fail with a write that takes space.
        if (IsWriting && _keyspace.IsShortOfSpace && spec != _specs[^1]) { return false; }
        RedisBudgets budgets = _keyspace.Budgets;
        bool ridesAlong = IsWriting && isRead && MayRide(spec, words);
        if (!ridesAlong && IsWriting == isRead) { return false; }
        if (Commands.Length + words.Length > budgets.BatchBytes) { return false; }
        if (HasTransactions && IsScattered) { return false; }
        bool mayOvertake = (spec.Flags & CommandFlags.Blocking) != 0 || (_wakesClients && !IsPush(spec));
        if (mayOvertake && IsWriting && HasWaiters(spec, words)) { return false; }
        _riding = ridesAlong ? (_riding.All + 1, _riding.Consecutive + 1) : (_riding.All, 0);
        Add(spec, words, IsWriting);
        return true;
    }

    /// <summary>Adds the first attempt of a blocking pop. Returns false if the pop must run by itself.</summary>
    public bool TryAddBlockingPop(CommandSpec spec, Arguments words)
    {
        if (!CanDecline || !TryAdd(spec, words, isRead: false)) { return false; }
        return HasBlockingPops = true;
    }

    /// <summary>True if <see cref="AddTransaction"/> may add commands of this size before the batch runs.</summary>
    public bool HasRoomForTransaction(int bytes) => Count == 0
        || (IsWriting && Commands.Length + bytes <= _keyspace.Budgets.BatchBytes && (HasTransactions || !IsScattered));

    /// <summary>Adds a <see cref="PipelinedTransaction"/>.</summary>
    public void AddTransaction(CommandBatch queued)
    {
        (HasTransactions, _riding.Consecutive) = (true, 0);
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
            HasScripts = true;
            _hasUnnotedScripts |= _keyspace.Sharded is null;
            _callsUnloadedScript |= CrossSlotRunner.Serves(session) && CrossSlotRunner.Drafts(session)
                && _keyspace.RecentScripts.IsUnloaded(words);
        }
        else if (spec.HasAny(CommandTraits.Publishes) && !IsStep && !session.AnswersForCluster)
        {
            bool isSharded = spec.HasAny(CommandTraits.ToShardChannel);
            (Receivers ??= new()).Add(_specs.Count, _keyspace.Channels.CountReceivers(words[1], isSharded));
        }

        _hasBudgetedReads |= spec.RidesUnderBudget;
        HasClusterDrafts = HasClusterDrafts || CrossSlotRunner.DraftsAtClusterPort(session, spec, words);
        _wakesClients = _wakesClients || (_keyspace.Blocked.HasAny && IsPush(spec) && HasWaiters(spec, words));
        ReturnsData = ReturnsData || ReplyLimit.Concerns(spec, words);
        IsPolling = spec.IsPoll
            ? IsPolling || _specs.Count == 0
            : IsPolling && spec.IsReadOnly && !spec.HasAny(CommandTraits.Scripting);
        Spare.Grow(Commands.Writer, Commands.Length + words.Length + (sizeof(int) * (words.Count + 1)));
        Commands.Add(words);
        _specs.Add(spec);
        IsBrief &= _specs.Count <= MaxBrief && IsBriefCommand(spec, words);
        if (spec.HasAny(CommandTraits.ReadsClock) && session.ReadsHere) { session.NeedsLinearizableRead = true; }
    }

    /// <summary>Adds one attempt of a blocking command.</summary>
    public void AddBlocking(CommandSpec spec, Arguments words, bool expectsWork)
    {
        Add(spec, words, isWriting: !spec.IsReadOnly);
        IsPolling &= !expectsWork;

        // A local view may lack the change that woke the client, and the client is not woken again.
        session.NeedsLinearizableRead = true;
    }

    /// <summary>Adds a write of the door's own, which has no spec and does not count as the client's command.</summary>
    public void AddOwn(Arguments words)
    {
        Commands.Add(words);
        IsWriting = true;
    }

    /// <summary>True if any command of the batch has one of the traits.</summary>
    public bool HasAny(CommandTraits traits)
    {
        foreach (CommandSpec spec in _specs)
        {
            if (spec.HasAny(traits)) { return true; }
        }

        return false;
    }

    /// <summary>Loads the batch's scripts into the shards that may lack them.</summary>
    public async ValueTask LoadScriptsAsync()
    {
        if (_hasUnnotedScripts) { _keyspace.RecentScripts.Note(Commands); }
        (_callsUnloadedScript, _hasUnnotedScripts) = (false, false);
        foreach (Arguments words in Commands.First(Count))
        {
            await _keyspace.RecentScripts.LoadAsync(_keyspace, words, session.Access.Caller).ConfigureAwait(false);
        }
    }

    /// <summary>Stops tracking the keys that no script has read, unless a later step may still read them.</summary>
    public void ForgetUnreadScriptKeys()
    {
        if (!IsStep) { session.Tracking.ForgetUnreadScriptKeys(); }
    }

    /// <summary>Takes the commands at the end of the batch that <see cref="ReturnedCommands"/> must run.</summary>
    public CommandBatch? TakeReturned()
    {
        (CommandBatch? returned, _returned) = (_returned, null);
        return returned;
    }

    /// <summary>Ends the batch before its last commands, because the state machine has declined the first.</summary>
    /// <remarks>A step has only a copy of its commands, so it reports their number to the whole batch.</remarks>
    public BatchResult Decline(int count)
    {
        if (IsStep) { return new(IsAnswered: true, Declined: count); }
        ReturnLast(count);
        return BatchResult.Answered;
    }

    /// <summary>Returns the first blocking pop, if there is one, and all later commands to the session.</summary>
    /// <remarks>Only the state machine stops at a pop that finds nothing. A view or a draft would go on.</remarks>
    public bool TryReturnBlockingPops()
    {
        if (!HasBlockingPops) { return false; }
        HasBlockingPops = false;
        bool isQueued = false;
        for (int left = Count; left > 0; left--)
        {
            CommandSpec spec = _specs[^left];
            isQueued = spec.Name == "multi" || (isQueued && spec.Name != "exec");
            if (isQueued || !spec.IsPoll || (spec.Flags & CommandFlags.Blocking) == 0) { continue; }
            ReturnLast(left);
            return true;
        }

        return false;
    }

    /// <summary>Sets the whole batch aside, so that its steps can take its place.</summary>
    public Whole BeginSteps()
    {
        var whole = new Whole(Commands, _specs, IsWriting, IsStep);
        (Commands, _specs, IsStep) = (new(), [], true);
        return whole;
    }

    /// <summary>Fills the empty batch with a step. A draft takes its commands directly, so it only has specs.</summary>
    /// <param name="whole">The whole batch.</param>
    /// <param name="step">The commands of the step.</param>
    /// <param name="done">The number of commands in earlier steps.</param>
    /// <param name="isDraft">True if the step runs as a draft.</param>
    public void AddStep(in Whole whole, List<Arguments> step, int done, bool isDraft)
    {
        IsWriting = false;
        int next = whole.Specs.Count - whole.Commands.Count + done;
        foreach (Arguments words in step)
        {
            CommandSpec spec = whole.Specs[next++];
            bool writes = whole.IsWriting && (!spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting));
            if (isDraft) { _specs.Add(spec); }
            else { Add(spec, words, IsWriting || writes); }
        }
    }

    /// <summary>Puts the whole batch back after its last step.</summary>
    public void EndSteps(in Whole whole) => (Commands, _specs, IsWriting, IsStep) = whole;

    /// <summary>Removes the commands of the batch, or of one step.</summary>
    /// <param name="sharesBuffer">True if something else may still read the buffer, so it must not be reused.</param>
    public void Clear(bool sharesBuffer)
    {
        if (!sharesBuffer) { Spare.Release(Commands.Writer); }
        Commands.Clear(session.Output.Client.KeptBytes);
        _specs.Clear();
        if (_specs.Capacity > session.Output.Client.KeptBytes / sizeof(long)) { _specs.Capacity = 0; }
        (_riding, ReturnsData, _hasBudgetedReads, HasBlockingPops) = (default, false, false, false);
        (IsBrief, IsPolling, HasScripts, _hasUnnotedScripts, _wakesClients) = (true, false, false, false, false);
        HasClusterDrafts = false;
    }

    /// <summary>Forgets what <see cref="Clear"/> keeps from one step to the next.</summary>
    public void End() => (HasTransactions, Receivers) = (false, null);

    private static bool IsPush(CommandSpec spec) => spec.Name is "lpush" or "rpush" or "zadd" or "zincrby";

    private bool MayRide(CommandSpec spec, Arguments words)
    {
        if (_riding.All >= MaxRidingReads || _riding.Consecutive >= _keyspace.Budgets.RidingReads) { return false; }
        return spec.RidesUnderBudget
            ? CanDecline && !HasWaiters(spec, words)
            : session.Access.Caller.IsFast(spec) && !(spec.HasAny(CommandTraits.ListsKeys) && IsScattered);
    }

    // In Redis, blocked clients take a pushed element before the next command of the pipeline sees it.
    private bool HasWaiters(CommandSpec spec, Arguments words) =>
        _keyspace.Blocked.HasAny && _keyspace.Blocked.WaitsForAny(session.Database, spec, words);

    // Over a view a poll only looks up its keys, but XAUTOCLAIM walks through pending entries.
    private bool IsBriefCommand(CommandSpec spec, Arguments words) =>
        spec.IsPoll ? words.Count <= MaxBrief && spec.Name != "xautoclaim" : session.Access.Caller.IsFast(spec);

    private void ReturnLast(int count)
    {
        CommandBatch last = Commands.TakeLast(count);
        _returned?.ForEach(last.Add);
        _returned = last;
        _specs.RemoveRange(_specs.Count - count, count);
        session.Audit.ForgetLast(count);
    }

    /// <summary>A batch that is set aside while its steps run. It is itself a step if a split has divided it.</summary>
    internal readonly record struct Whole(CommandBatch Commands, List<CommandSpec> Specs, bool IsWriting, bool IsStep);
}
