using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Common;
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
    private readonly SpareBuffers _spare = session.Output.Client.Memory.Buffers;
    private List<CommandSpec> _specs = [];
    private CrossSlotRunner? _crossSlot;
    private EarlierCrossSlotRunner? _earlierCrossSlot;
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

    /// <summary>Applies <see cref="LocalReceivers"/> to the replies that are about to be sent.</summary>
    public void CountReceivers() => _receivers?.Rewrite(reply);

    /// <summary>Waits until the blocked clients that the last batch has woken have had their turn.</summary>
    public ValueTask WaitForWokenAsync() =>
        !HasWritten ? default : _crossSlot is null ? _keyspace.Blocked.SettleAsync() : WaitForDraftAndWokenAsync();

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
            if (Batch.Count == 0) { return true; } // All commands were returned.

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
                if (_callsUnloadedScript || _hasUnnotedScripts) { await LoadScriptsAsync().ConfigureAwait(false); }
                Keyspace current = _keyspace.Sharded!;
                Route route = Router.Choose(current, Batch, IsWriting, out KeyspaceGroup only);
                if (route != Route.OneShard && TryReturnBlockingPops()) { continue; }
                if (route != Route.OneShard) { return await DispatchAsync(route, current).ConfigureAwait(false); }
                Batch.MayCrossSlots = ScriptsMayCrossSlots;
                shard = Address(Batch, only, first: shard);
            }

            if (_isPolling && !_isBrief && _keyspace.Scheduler.HasThreads) { await default(PoolThread); }
            bool usesView = !IsWriting || (_isPolling && FindsNothing(shard));
            if (usesView && TryReturnBlockingPops()) { continue; }
            if (usesView && IsWriting) { session.Blocking.NoteSeemsEmpty(); }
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
                if (_isDeclined)
                {
                    ReturnDeclined(Batch.Count - part);
                    return true;
                }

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

    // Begins an attempt. Of several shards, it finds the first.
    private bool TryFindShard(out ShardId shard, out Keyspace? sharded, out string objection)
    {
        sharded = null;
        if (!_keyspace.TryFind(out shard, out objection)) { return false; }
        sharded = _keyspace.Sharded;
        (IsElsewhere, Batch.TellsUser, Batch.LastSlot) = (false, false, null);
        return true;
    }

    private async ValueTask WaitForDraftAndWokenAsync()
    {
        await CrossSlot.WaitForSettleAsync().ConfigureAwait(false);
        await _keyspace.Blocked.SettleAsync().ConfigureAwait(false);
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
        session.NoteOmitted();
        bool isQueued = false;
        for (int left = replies; left > 0; left--)
        {
            string? name = _hasTransactions ? _specs[^left].Name : null;
            isQueued = name == "multi" || (isQueued && name != "exec");
            if (isQueued) { reply.Simple(name == "multi" ? "OK"u8 : "QUEUED"u8); }
            else { reply.Error(error); }
        }
    }
}
