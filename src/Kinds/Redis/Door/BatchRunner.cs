using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Collects a session's commands into a batch, runs it through the log or over a view, and writes its replies.
/// </summary>
/// <remarks>
/// In a sharded keyspace, <see cref="BatchRouter"/> chooses the route of each batch. Only the first shard knows the
/// users. A shard may be split at any time, so each request names the slots that the shard is believed to have. A shard
/// with other slots does nothing, and the runner routes the remaining commands again without the client noticing.
/// </remarks>
/// <param name="session">The session whose commands it runs.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed partial class BatchRunner(RedisSession session, ReplyWriter reply) : IInlineCaller
{
    /// <summary>The error for a command that has waited in vain for the lock of a transaction.</summary>
    public const string Locked =
        "TRYAGAIN a transaction across shards has locked a key of this command for too long; nothing was done";

    /// <summary>The commands, or the words of one, that any thread may run over a view.</summary>
    public const int MaxBrief = 64;

    private const int UncountedCommands = 256;
    private const int PlannedCommandBytes = 96; // Half of the objects with which a command is routed.

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly ByteWriter _bytes = reply.Bytes;
    private readonly ProposalBuffers _buffers = new() { AdmitsReply = bytes => Admits(session, bytes) };
    private readonly ReplyRoom _room = new(session.Keyspace, session.Output.Client.Replies, reply.Bytes);
    private readonly LogReplyRoom _logRoom = new(session);
    private List<CommandSpec> _specs = [];
    private LocalReceivers? _receivers;
    private (int Reply, long Scratch) _missing; // The memory that the last read over a view has lacked.
    private ulong _usedSlots; // The slots that it has used.
    private CrossSlotRunner? _crossSlot;
    private EarlierCrossSlotRunner? _earlierCrossSlot;
    private bool _hasScripts;
    private bool _hasTransactions;
    private bool _callsUnloadedScript; // Whether only EVAL has sent a script of the batch, so that a shard may lack it.
    private bool _returnsData; // Whether a reply may have any size.
    private bool _crossesSlots; // Whether the next command, or the transaction, has a script that needs another slot.
    private LockWait? _lockWait; // Of the command that has met a lock.
    private int _riding; // Reads among the batch's writes.
    private bool _isBrief = true; // Whether a view answers the batch so quickly that any thread may do it.
    private bool _isPolling; // Whether all writes of the batch are polls.
    private bool _isLinearizable; // Whether the last view is.
    private bool _hasUnseen; // Whether the next read must be linearizable.
    private (ShardId Shard, LogIndex Entry) _seen; // The latest state that the client has read from.
    private ShardId _firstShard; // Where the caller sends the batch's first request.
    private ReadResult? _firstRead; // The node's answer to that request, until RunAsync takes it.
    private ProposeResult? _firstWrite;

    /// <summary>The commands that have not run yet.</summary>
    public CommandBatch Batch { get; private set; } = new();

    /// <summary>The size that <see cref="Batch"/> counts against the memory for requests.</summary>
    public int HeldBytes => Batch.Count > UncountedCommands && _keyspace.Sharded is not null
        ? Batch.Length + ((Batch.Count - UncountedCommands) * PlannedCommandBytes)
        : Batch.Length;

    /// <summary>Chooses the route of <see cref="Batch"/> in a sharded keyspace.</summary>
    public BatchRouter Router { get; } = new(session);

    /// <summary>The specs of all commands that were added since <see cref="Forget"/>.</summary>
    public ReadOnlySpan<CommandSpec> Specs => CollectionsMarshal.AsSpan(_specs);

    /// <summary>True if the batch may write. It goes to the log, unless it only polls and finds nothing.</summary>
    public bool IsWriting { get; private set; }

    /// <summary>True if the last batch has written.</summary>
    public bool HasWritten { get; set; }

    /// <summary>True if the shard asked last has other slots than believed. It has run nothing that is left.</summary>
    public bool IsElsewhere { get; private set; }

    /// <summary>True if the next command, or the transaction, has met a lock and must be sent again.</summary>
    public bool IsLocked { get; private set; }

    /// <summary>Where the last batch spent its time, if it was slow or is traced.</summary>
    public RequestTimes? Times { get; private set; }

    /// <summary>What the client got in place of the last batch's replies.</summary>
    public string? Refusal { get; private set; }

    /// <summary>True if <see cref="RunAsync"/> will continue from the answer to the batch's first request.</summary>
    public bool HasFirstAnswer => _firstRead.HasValue || _firstWrite.HasValue;

    private CrossSlotRunner CrossSlot => _crossSlot ??= new(session);

    private EarlierCrossSlotRunner EarlierCrossSlot => _earlierCrossSlot ??= new(session, reply);

    // A cluster client's batch is scattered, which would take a transaction apart.
    private bool IsScattered => session.IsCluster && _keyspace.Sharded is not null;

    /// <summary>Adds a command. False: the batch must run first.</summary>
    /// <remarks>Short reads ride along with the writes before them. Other reads take a view afterwards.</remarks>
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
        bool ridesAlong = IsWriting && isRead && session.Access.Caller.IsFast(spec) && _riding < budgets.RidingReads
            && !(spec.HasAny(CommandTraits.ListsKeys) && IsScattered);
        if ((!ridesAlong && IsWriting == isRead) || Batch.Length + words.Length > budgets.BatchBytes) { return false; }
        if (_hasTransactions && IsScattered) { return false; }
        if (ridesAlong) { _riding++; }
        Add(spec, words, IsWriting);
        return true;
    }

    /// <summary>True if <see cref="AddTransaction"/> may add commands of this size before the batch runs.</summary>
    public bool HasRoomForTransaction(int bytes) => Batch.Count == 0
        || (IsWriting && Batch.Length + bytes <= _keyspace.Budgets.BatchBytes && (_hasTransactions || !IsScattered));

    /// <summary>Adds a <see cref="PipelinedTransaction"/>.</summary>
    public void AddTransaction(CommandBatch queued)
    {
        _hasTransactions = true;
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
            _callsUnloadedScript |= CrossSlotRunner.Serves(session) && CrossSlotRunner.Drafts(session)
                && _keyspace.RecentScripts.IsUnloaded(words);
        }
        else if (spec.HasAny(CommandTraits.Publishes) && !_isStep && !session.AnswersForCluster)
        {
            bool isSharded = spec.HasAny(CommandTraits.ToShardChannel);
            (_receivers ??= new()).Add(_specs.Count, _keyspace.Channels.CountReceivers(words[1], isSharded));
        }

        _returnsData = _returnsData || ReplyLimit.Concerns(spec, words);
        _isPolling = spec.IsPoll
            ? _isPolling || _specs.Count == 0
            : _isPolling && spec.IsReadOnly && !spec.HasAny(CommandTraits.Scripting);
        Batch.Add(words);
        _specs.Add(spec);
        _isBrief &= _specs.Count <= MaxBrief && IsBrief(spec, words);
        if (spec.HasAny(CommandTraits.ReadsClock) && session.ReadsHere) { _hasUnseen = true; }
    }

    /// <summary>Adds one attempt of a blocking command.</summary>
    public void AddBlocking(CommandSpec spec, Arguments words, bool mayWait, bool expectsWork)
    {
        Add(spec, words, isWriting: !spec.IsReadOnly);
        _isPolling &= !expectsWork;
        _hasUnseen |= mayWait; // A local view may lack the change that woke the client, which nothing repeats.
    }

    /// <summary>Empties the batch.</summary>
    public void Forget()
    {
        ClearBatch();
        (_hasTransactions, _receivers) = (false, null);
    }

    /// <summary>Applies <see cref="LocalReceivers"/> to the replies that are about to be sent.</summary>
    public void CountReceivers() => _receivers?.Rewrite(reply);

    /// <summary>Waits until the blocked clients that the last batch has woken have had their turn.</summary>
    public ValueTask WaitForWokenAsync() =>
        !HasWritten ? default : _crossSlot is null ? _keyspace.Blocked.SettleAsync() : WaitForDraftAndWokenAsync();

    /// <summary>Makes the next read linearizable, because it is unknown what the client has seen.</summary>
    public void ForgetSeen() => _hasUnseen = true;

    /// <summary>
    /// Returns true if the batch begins with one request to the only shard. The caller may then await that request
    /// itself, and pass the answer to <c>Accept</c> before it calls <see cref="RunAsync"/>.
    /// </summary>
    public bool TryPrepare()
    {
        if (_isPolling || _keyspace.Sharded is not null || IsReaderScript) { return false; }
        return _crossSlot is null && _earlierCrossSlot is null
            && TryFindShard(out _firstShard, out Keyspace? sharded, out _) && sharded is null;
    }

    /// <summary>Sends the first request of a prepared batch that only reads.</summary>
    public ValueTask<ReadResult> ReadFirstAsync() => ReadAsync(_firstShard);

    /// <summary>Sends the first request of a prepared batch that writes.</summary>
    public ValueTask<ProposeResult> ProposeFirstAsync()
    {
        WriteCommand(Batch, isTransaction: false);
        return ProposeAsync(_firstShard);
    }

    /// <summary>Takes the result of <see cref="ReadFirstAsync"/>.</summary>
    public void Accept(ReadResult answer) => _firstRead = answer;

    /// <summary>Takes the result of <see cref="ProposeFirstAsync"/>.</summary>
    public void Accept(ProposeResult answer) => _firstWrite = answer;

    /// <summary>Runs the batch and writes its replies.</summary>
    /// <returns>False: the connection ends, since the outcome is unknown, or it moves to another member.</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<bool> RunAsync()
    {
        _bytes.Clear();
        (Times, Refusal) = (null, null);
        if (_crossSlot is not null) { await _crossSlot.WaitForSettleAsync().ConfigureAwait(false); }
        if (_earlierCrossSlot is not null) { await _earlierCrossSlot.WaitForSettleAsync().ConfigureAwait(false); }
        for (int attempt = 0; ; attempt++)
        {
            // An answer counts even if the keyspace has changed since: the commands may have run.
            ShardId shard = _firstShard;
            Keyspace? sharded = null;
            if (!HasFirstAnswer && !TryFindShard(out shard, out sharded, out string objection))
            {
                RefuseAll(objection, Batch.Count);
                return true;
            }

            if (IsReaderScript && !HasFirstAnswer) { return await RunReaderScriptAsync(shard).ConfigureAwait(false); }
            if (sharded is not null)
            {
                string? refusal = await session.Access.ObjectionToUserAsync(shard).ConfigureAwait(false);
                if (_hasScripts || _hasTransactions) { refusal ??= await CopyErrorAsync(Batch).ConfigureAwait(false); }
                if (refusal is not null) { return RefuseUser(refusal); }
                if (_callsUnloadedScript) { await LoadScriptsAsync().ConfigureAwait(false); }
                Keyspace current = _keyspace.Sharded!;
                Route route = Router.Choose(current, Batch, IsWriting, out KeyspaceGroup only);
                if (route != Route.OneShard) { return await DispatchAsync(route, current).ConfigureAwait(false); }
                Batch.MayCrossSlots = ScriptsMayCrossSlots;
                shard = Address(Batch, only, first: shard);
            }

            if (_isPolling && !_isBrief && _keyspace.Scheduler.HasThreads) { await default(PoolThread); }
            bool usesView = !IsWriting || (_isPolling && FindsNothing(shard));
            while (usesView)
            {
                // Reads reach a remote shard as a log command, which the other member answers from a view.
                if (sharded is not null && _keyspace.IsRemote(shard))
                {
                    _room.ReturnScratch();
                    break;
                }

                ReadResult read = _firstRead ?? await ReadAsync(shard).ConfigureAwait(false);
                _firstRead = null;
                Times = read.Times;
                if (read.View is not { } view)
                {
                    _room.ReturnScratch();
                    bool isForwarded = IsWriting || _keyspace.IsRemote(shard);
                    if (isForwarded && read.Outcome == RequestOutcome.NoShard) { break; }
                    return LeaveOrFail(read.Outcome);
                }

                if (_room.NeedsTurn) { await _room.TakeTurnAsync(view, session.Stops).ConfigureAwait(false); }
                if (!_isBrief && _keyspace.Scheduler.HasThreads) { await default(PoolThread); }
                (int asked, int database) = (Batch.Count, session.Database);
                if (!TryReadView(shard, view, read.Clock, out bool isDone, out bool needsLog))
                {
                    return Fail(RequestOutcome.NoShard, Batch.Count);
                }

                if (sharded is not null
                    && !await _keyspace.Messages.TryCompleteReadAsync(shard, _usedSlots).ConfigureAwait(false))
                {
                    _bytes.Clear();
                    session.Select(database);
                    return Fail(RequestOutcome.NoLeader, asked);
                }

                if (isDone) { return true; }
                if (needsLog || IsElsewhere) { break; }
                WriteReplies();
                await session.Output.FlushAsync().ConfigureAwait(false);
                if (session.Output.IsEnded)
                {
                    session.IsClosing = true; // Large replies for a client that is gone would only displace others.
                    return false;
                }

                await _room.GrowAsync(_missing.Reply, session.Stops).ConfigureAwait(false);
                await _room.TakeScratchAsync(_missing.Scratch, session.Stops).ConfigureAwait(false);
            }

            while (!IsElsewhere)
            {
                if (!_firstWrite.HasValue) { WriteCommand(Batch, isTransaction: false); }
                ProposeResult result = _firstWrite ?? await ProposeAsync(shard).ConfigureAwait(false);
                _firstWrite = null;
                if (MayRunWithoutGrowth(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
                if (MayWait(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
                Times = result.Times;
                if (result.Outcome != RequestOutcome.Done) { return LeaveOrFail(result.Outcome); }
                if (!TakeReply(result.Reply.Span, out int part)) { return false; }
                if (IsElsewhere) { break; }
                if (part == 0 && !IsLocked) { return true; }
                if (part > 0)
                {
                    Batch.Skip(part);

                    // These replies go out now: they may be large, and the client needs them even if the rest fails.
                    _keyspace.Deliver();
                    WriteReplies();
                    await session.Output.FlushAsync().ConfigureAwait(false);
                }

                if (_crossesSlots)
                {
                    int count = await RunFirstAcrossAsync(hasCrossed: true).ConfigureAwait(false);
                    if (count == 0 || count == Batch.Count) { return count > 0; }
                    Batch.Skip(count);
                    WriteReplies();
                    await CrossSlot.WaitForSettleAsync().ConfigureAwait(false);
                    continue;
                }

                if (!IsLocked || await WaitForLockAsync(shard).ConfigureAwait(false)) { continue; }
                RefuseAll(Refusal = Locked, Batch.Count);
                return true;
            }

            if (await _keyspace.WaitForSplitAsync(sharded, attempt).ConfigureAwait(false)) { continue; }
            RefuseAll(Refusal = CommandSlot.Elsewhere, Batch.Count);
            return true;
        }
    }

    /// <summary>Sends a command of the door's own through the log, and drops its reply.</summary>
    public async ValueTask RunOwnAsync(Arguments words)
    {
        Batch.Add(words);
        IsWriting = true;
        await RunAsync().ConfigureAwait(false);
        Batch.Clear();
        _bytes.Clear();
        EndLockWait();
    }

    /// <summary>Pauses after a reply with <see cref="IsLocked"/>. False: the command has waited long enough.</summary>
    public async ValueTask<bool> WaitForLockAsync(ShardId shard)
    {
        if (_logRoom.IsLacking)
        {
            EndLockWait();
            await _logRoom.WaitAsync().ConfigureAwait(false);
            ReplyLimit.Change(_buffers.Command, _logRoom.Bytes);
            return true;
        }

        ReplyLimit.Change(_buffers.Command, _logRoom.Bytes);
        _lockWait ??= _keyspace.NewLockWait();
        if (await _lockWait.PauseAsync(shard, session.Stops).ConfigureAwait(false)) { return true; }
        EndLockWait();
        return false;
    }

    /// <summary>Runs a transaction as one command of the log, and writes its reply.</summary>
    /// <returns>False if it must run across slots, because a script needs another slot. Nothing has happened.</returns>
    /// <param name="transaction">Its commands and watched keys.</param>
    /// <param name="slot">The slot of its keys, in a sharded keyspace.</param>
    public async ValueTask<bool> TryRunTransactionAsync(CommandBatch transaction, int slot)
    {
        _crossesSlots = false;
        for (int attempt = 0; await TryRunAsync(transaction, slot).ConfigureAwait(false) is { } believed; attempt++)
        {
            if (await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            reply.Error(CommandSlot.Elsewhere);
            break;
        }

        return !_crossesSlots;
    }

    /// <summary>Runs a transaction whose keys lie in several slots, and writes its reply.</summary>
    public async ValueTask RunAcrossSlotsAsync(CommandBatch transaction, IReadOnlyList<PartStep.Watched> watched)
    {
        if (!_keyspace.TryFind(out ShardId first, out string objection))
        {
            reply.Error(objection);
        }
        else if (await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false) is { } refused)
        {
            reply.Error(refused);
        }
        else
        {
            if (CrossSlotRunner.Drafts(session) || _keyspace.Node.Level >= FeatureLevel.FifthRelease)
            {
                await CrossSlot.RunTransactionAsync(transaction, watched, reply).ConfigureAwait(false);
                session.Tracking.ForgetUnreadScriptKeys();
            }
            else { await EarlierCrossSlot.RunAsync(transaction, watched).ConfigureAwait(false); }

            HasWritten = true;
        }
    }

    /// <summary>Takes the machine's reply. False: the commands ran, but their reply is too large for the log.</summary>
    /// <param name="answer">The reply; see <see cref="CommandBatch"/>.</param>
    /// <param name="part">How many commands ran, if not all did; else 0.</param>
    public bool TakeReply(ReadOnlySpan<byte> answer, out int part)
    {
        (part, IsElsewhere, IsLocked) = (0, false, false);
        _hasUnseen = true;
        _logRoom.End(answer);
        if ((answer[0] & CommandBatch.IsNobody) == 0) { session.Access.Confirm(); }
        if ((answer[0] & CommandBatch.Cut) != 0) { return Fail(RequestOutcome.Unknown, replies: 0); }
        session.Select(answer[0] & CommandBatch.DatabaseBits);
        bool isPart = (answer[0] & CommandBatch.Part) != 0;
        if ((answer[0] & CommandBatch.HasRead) != 0) { session.Tracking.NoteScriptRead(); }
        bool isLocked = false;
        if (isPart) { part = CommandBatch.CountIn(answer, out isLocked); }
        else { ForgetUnreadScriptKeys(); }
        (IsLocked, IsElsewhere) = (isLocked, isPart && part == 0 && !isLocked);
        _crossesSlots = CommandBatch.CrossesSlotsIn(answer);
        if (!isLocked || part > 0 || _crossesSlots) { EndLockWait(); }
        _bytes.Raw(isPart ? answer[1..^4] : answer[1..]);
        _buffers.Reply.Clear(mostKept: session.Output.Client.KeptBytes);
        return true;
    }

    /// <summary>The error for an outcome, with the reason if this member refuses to serve.</summary>
    private string? Explain(RequestOutcome outcome) =>
        outcome == RequestOutcome.NoLeader && _keyspace.HoldReason is { } reason
            ? $"NOREPLICAS {reason}"
            : OutcomeErrors.Of(outcome);

    /// <summary>Answers commands that have failed. False: their outcome is unknown, so the connection ends.</summary>
    public bool Fail(RequestOutcome outcome, int replies)
    {
        if (outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota) { _keyspace.IsShortOfSpace = true; }
        string? error = Explain(outcome);
        Refusal = error ?? "no answer in time, outcome unknown";
        if (error is not null)
        {
            RefuseAll(error, replies);
            return true;
        }

        session.IsClosing = true; // As with a server that dies: the client would take any error for a refusal.
        return false;
    }

    // A command without a reply limit has run by now, so the connection cannot wait for the memory.
    private static bool Admits(RedisSession session, int bytes)
    {
        MemoryClient client = session.Output.Client;
        if (client.TakesJobs) { client.Replies.Overdraw(bytes); }
        if (client.Replies.TryOverdraw(bytes)) { return true; }
        client.Report($"its reply needs {bytes} bytes at once, and other replies have used up the memory");
        return false;
    }

    // Over a view a poll only looks up its keys, but XAUTOCLAIM walks through pending entries.
    private bool IsBrief(CommandSpec spec, Arguments words) =>
        spec.IsPoll ? words.Count <= MaxBrief && spec.Name != "xautoclaim" : session.Access.Caller.IsFast(spec);

    // Begins an attempt. Of several shards, it finds the first.
    private bool TryFindShard(out ShardId shard, out Keyspace? sharded, out string objection)
    {
        sharded = null;
        if (!_keyspace.TryFind(out shard, out objection)) { return false; }
        sharded = _keyspace.Sharded;
        (IsElsewhere, Batch.TellsUser, Batch.LastSlot) = (false, false, null);
        return true;
    }

    private bool FindsNothing(ShardId shard) =>
        _keyspace.PollProbe.FindsNothing(shard, Batch, Specs[^Batch.Count..], session.Database);

    private ValueTask<ReadResult> ReadAsync(ShardId shard)
    {
        // What the client has seen is known for one shard only.
        bool isSession = session.ReadsHere && !_hasUnseen && !session.Access.IsNew && session.Tracking.Mode is null &&
            _keyspace.Sharded is null && !IsWriting;
        _isLinearizable = !isSession;
        ReadLevel level = isSession
            ? ReadLevel.Session(SessionToken.Empty.With(_seen.Shard, _seen.Entry.Value))
            : ReadLevel.Linearizable;
        return _keyspace.ShardClient.OpenAsync(shard, level, _isBrief ? this : null);
    }

    private ValueTask<ProposeResult> ProposeAsync(ShardId shard)
    {
        MarkIfClientLeft(_buffers.Command);
        session.Output.Client.IsWriting = true; // Until the command is released.
        return _keyspace.Sharded is null
            ? _keyspace.ShardClient.ProposeHereAsync(shard, _buffers, this) // This saves a lookup of the shard.
            : _keyspace.ShardClient.ProposeAsync(shard, _buffers, this);
    }

    private void MarkIfClientLeft(ByteWriter command)
    {
        if (!session.HasLeft || _keyspace.Node.Level < FeatureLevel.FifthRelease) { return; }
        CommandBatch.MarkClientLeft(command);
    }

    private void ClearBatch()
    {
        Batch.Clear(session.Output.Client.KeptBytes);
        ReleaseCommand();
        EndLockWait();
        _specs.Clear();
        if (_specs.Capacity > session.Output.Client.KeptBytes / sizeof(long)) { _specs.Capacity = 0; }
        (_riding, _returnsData) = (0, false);
        (_isBrief, _isPolling, _hasScripts) = (true, false, false);
    }

    private async ValueTask WaitForDraftAndWokenAsync()
    {
        await CrossSlot.WaitForSettleAsync().ConfigureAwait(false);
        await _keyspace.Blocked.SettleAsync().ConfigureAwait(false);
    }

    private void EndLockWait()
    {
        _lockWait?.Dispose();
        _lockWait = null;
    }

    private void ReleaseCommand()
    {
        _buffers.Command.Clear(mostKept: session.Output.Client.KeptBytes);
        session.Output.Client.IsWriting = false;
        session.Output.Client.EndUnreserved();
    }

    // Scripts and expiry times can free space, but only the machine sees whether they do.
    private bool TryForbidGrowth(RequestOutcome outcome, ByteWriter command) => outcome == RequestOutcome.OverQuota
        && _keyspace.Node.Level >= FeatureLevel.FifthRelease && CommandBatch.TryForbidGrowth(command);

    private bool MayRunWithoutGrowth(in ProposeResult result)
    {
        if (!TryForbidGrowth(result.Outcome, _buffers.Command)) { return false; }
        _buffers.Order = null; // The refusal has broken it.
        return true;
    }

    // A small command gets an order only when the replica is busy, so that the usual case allocates nothing.
    private bool MayWait(in ProposeResult result)
    {
        if (result.Outcome != RequestOutcome.TooBusy || _buffers.Order is not null) { return false; }
        _buffers.Order = new ProposalOrder();
        return true;
    }

    private void WriteCommand(CommandBatch batch, bool isTransaction)
    {
        SessionAccess access = session.Access;
        _buffers.Command.Clear(mostKept: session.Output.Client.KeptBytes);
        batch.Origin = session.Tracking.Origin;
        batch.MaxReplyBytes = isTransaction || _returnsData ? _logRoom.Begin() : null;
        batch.Write(_buffers.Command, session.Database, session.Protocol, isTransaction, access.Caller, access.IsNew);

        // A busy replica holds an ordered command until it has room, and would refuse any other.
        _buffers.Order = _buffers.Command.Length > RequestMemory.SmallBytes ? new ProposalOrder() : null;
    }

    // False: the view is damaged. The node heals it.
    private bool TryReadView(ShardId shard, IReadView view, long clock, out bool isDone, out bool needsLog)
    {
        (isDone, needsLog) = (false, false);
        try
        {
            SessionAccess access = session.Access;
            long now = _keyspace.UnixMilliseconds;
            ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
            StructureReader? reader = _keyspace.Readers.Take();
            if (reader is null)
            {
                reader = new(view, clock, now, seed, access.Caller, access.IsNew, KindOf(Batch), Batch.LastSlot);
                (reader.Budgets, reader.ConsumerPolls) = (_keyspace.Budgets, _keyspace.ConsumerPolls);
            }
            else { reader.Reopen(view, clock, now, seed, access.Caller, access.IsNew, KindOf(Batch), Batch.LastSlot); }
            reader.Room = _room;
            reader.IsLinearizable = _isLinearizable;
            if (!reader.IsNobody) { access.Confirm(); }
            if (shard != _seen.Shard || view.AppliedIndex > _seen.Entry) { _seen = (shard, view.AppliedIndex); }
            _hasUnseen = false;
            ReadOnlySpan<CommandSpec> specs = Specs[^Batch.Count..];
            int enough = _keyspace.Budgets.UnsentBytes;
            session.Select(reader.Run(Batch, specs, session.Database, reply, enough, out isDone));
            _room.Trim();
            (needsLog, _usedSlots) = (reader.NeedsLog, reader.UsedSlots);
            IsElsewhere = reader.IsElsewhere;
            _missing = (reader.MissingBytes, reader.MissingScratch);
            Report(reader);
            _keyspace.Readers.Return(reader);
            return true;
        }
        catch (CorruptFileException damage)
        {
            _bytes.Clear(); // The whole batch is refused: the client would take an extra reply for the next command's.
            reply.Allow(long.MaxValue);
            _keyspace.Node.Damaged(shard, damage);
            return false;
        }
        finally
        {
            _room.ReturnScratch();
            view.GiveBack();
        }
    }

    private void Report(StructureReader reader)
    {
        _keyspace.Counters.CountLooks(reader.Looks);
        if (reader.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, reader.Denials); }
    }

    // No member has run what is left of the batch if the shard is gone. Then another member may take the connection.
    private bool LeaveOrFail(RequestOutcome outcome)
    {
        if (outcome != RequestOutcome.NoShard || !session.TryLeave()) { return Fail(outcome, Batch.Count); }
        WriteReplies();
        Batch.ForEach(session.Handover.Keep);
        return false;
    }

    private void WriteReplies()
    {
        CountReceivers();
        session.Audit.Take(_bytes.Written);
        if (!session.IsMute) { session.Output.Take(_bytes); }
        _bytes.Clear(mostKept: session.Output.Client.KeptBytes);
    }

    private void RefuseAll(string error, int replies)
    {
        bool isQueued = false;
        for (int left = replies; left > 0; left--)
        {
            string? name = _hasTransactions ? _specs[^left].Name : null;
            isQueued = name == "multi" || (isQueued && name != "exec");
            if (isQueued) { reply.Simple(name == "multi" ? "OK"u8 : "QUEUED"u8); }
            else { reply.Error(error); }
        }
    }

    // Returns the keyspace by which the shard was chosen, if the shard has other slots by now. Then nothing was done.
    private async ValueTask<Keyspace?> TryRunAsync(CommandBatch transaction, int slot)
    {
        if (!_keyspace.TryFind(out ShardId shard, out string objection))
        {
            reply.Error(objection);
            return null;
        }

        Keyspace? sharded = _keyspace.Sharded;
        if (sharded is not null)
        {
            if ((await session.Access.ObjectionToUserAsync(shard).ConfigureAwait(false)
                ?? await CopyErrorAsync(transaction).ConfigureAwait(false)) is { } refused)
            {
                reply.Error(refused);
                return null;
            }

            shard = Address(transaction, sharded.GroupOf(Math.Max(0, slot)), first: shard);
        }

        WriteCommand(transaction, isTransaction: true);
        if (sharded is null) { transaction.Clear(); } // Only a sharded keyspace may need the commands again.
        ProposeResult result;
        do
        {
            result = await ProposeAsync(shard).ConfigureAwait(false);
            if (MayRunWithoutGrowth(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
            if (MayWait(result)) { result = await ProposeAsync(shard).ConfigureAwait(false); }
        }
        while (result.Outcome == RequestOutcome.Done && TakeReply(result.Reply.Span, out _) && IsLocked
            && !_crossesSlots && await WaitForLockAsync(shard).ConfigureAwait(false));

        ReleaseCommand();
        EndLockWait();
        if (result.Outcome != RequestOutcome.Done)
        {
            Fail(result.Outcome, replies: 1);
            return null;
        }

        if (IsLocked && !_crossesSlots) { reply.Error(Locked); }
        if (IsElsewhere) { return sharded; }
        HasWritten = true;
        _keyspace.Access.Log.Take(session);
        return null;
    }

    private GroupKind KindOf(CommandBatch batch) =>
        _keyspace.Sharded is null ? GroupKind.Only : batch.TellsUser ? GroupKind.Other : GroupKind.First;
}
