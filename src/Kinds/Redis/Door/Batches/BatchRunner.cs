using System.Diagnostics;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs a session's <see cref="PendingBatch"/>. It finds the shard, chooses a route, and acts on the route's result.
/// Writes take the <see cref="LogRoute"/>, and reads the <see cref="ViewRoute"/>.
/// </summary>
/// <remarks>
/// In a sharded keyspace, <see cref="BatchRouter"/> chooses among further routes. Only the first shard knows the users.
/// A shard may be split at any time, so each request names the slots that the shard is believed to have. A shard with
/// other slots does nothing, and the runner routes the remaining commands again without the client noticing.
/// </remarks>
/// <param name="session">The session whose commands it runs.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class BatchRunner(RedisSession session, ReplyWriter reply)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PendingBatch _batch = session.Batch;
    private readonly BatchReplies _replies = session.Replies;
    private CrossSlotRunner? _crossSlot;
    private EarlierCrossSlotRunner? _earlierCrossSlot;
    private ShardId _firstShard; // Where the caller sends the batch's first request.
    private ReadResult? _firstRead; // The node's answer to that request, until RunAsync takes it.
    private ProposeResult? _firstWrite;

    /// <summary>Chooses the route of a batch in a sharded keyspace.</summary>
    public BatchRouter Router { get; } = new(session);

    /// <summary>Sends a batch through the log of one shard.</summary>
    public LogRoute Log { get; } = new(session, reply.Bytes);

    /// <summary>Answers a batch from a view of one shard.</summary>
    public ViewRoute Views { get; } = new(session, reply);

    // Most sessions never take the following routes, so each is created when it is first used.

    /// <summary>Runs a command or a transaction of the batch as a draft.</summary>
    public DraftRoute Drafts => field ??= new(session, reply);

    /// <summary>Runs the parts of a batch in several shards in parallel.</summary>
    public ScatterRoute Scatter => field ??= new(session, reply, Log, Views);

    /// <summary>Runs a pipeline over several shards in steps.</summary>
    public InOrderRoute InOrder => field ??= new(session, reply);

    /// <summary>Runs a transaction that has not joined a batch.</summary>
    public ExecRoute Exec => field ??= new(session, reply, Log);

    /// <summary>Runs the session's drafts, for whichever route needs one.</summary>
    public CrossSlotRunner CrossSlot => _crossSlot ??= new(session);

    /// <summary>Takes the place of <see cref="CrossSlot"/> while members of an earlier release remain.</summary>
    public EarlierCrossSlotRunner EarlierCrossSlot => _earlierCrossSlot ??= new(session, reply);

    /// <summary>True if the last batch has written.</summary>
    public bool HasWritten { get; set; }

    /// <summary>True if <see cref="RunAsync"/> will continue from the answer to the batch's first request.</summary>
    public bool HasFirstAnswer => _firstRead.HasValue || _firstWrite.HasValue;

    private bool HasCrossedSlots => _crossSlot is not null || _earlierCrossSlot is not null;

    private bool NeedsPoolThread => !_batch.IsBrief && _keyspace.Scheduler.HasThreads;

    /// <summary>Waits until the blocked clients that the last batch has woken have had their turn.</summary>
    public ValueTask WaitForWokenAsync() =>
        !HasWritten ? default : _crossSlot is null ? _keyspace.Blocked.SettleAsync() : WaitForDraftAndWokenAsync();

    /// <summary>
    /// Returns true if the batch begins with one request to the only shard. The caller may then await that request
    /// itself, and pass the answer to <c>Accept</c> before it calls <see cref="RunAsync"/>.
    /// </summary>
    public bool TryPrepare()
    {
        if (_batch.IsPolling || _keyspace.Sharded is not null || _batch.IsReaderScript) { return false; }
        return !HasCrossedSlots && TryFindShard(out _firstShard, out Keyspace? sharded, out _) && sharded is null;
    }

    /// <summary>Sends the first request of a prepared batch that only reads.</summary>
    public ValueTask<ReadResult> ReadFirstAsync() => Views.OpenAsync(_firstShard);

    /// <summary>Sends the first request of a prepared batch that writes.</summary>
    public ValueTask<ProposeResult> ProposeFirstAsync() => Log.ProposeBatchAsync(_firstShard);

    /// <summary>Takes the result of <see cref="ReadFirstAsync"/>.</summary>
    public void Accept(ReadResult answer) => _firstRead = answer;

    /// <summary>Takes the result of <see cref="ProposeFirstAsync"/>.</summary>
    public void Accept(ProposeResult answer) => _firstWrite = answer;

    /// <summary>Runs the batch and writes its replies.</summary>
    /// <remarks>
    /// This method awaits the requests of the log route and the view route itself. A plain GET or SET therefore enters
    /// no further async method, which would need an object whenever it suspends.
    /// </remarks>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<BatchResult> RunAsync()
    {
        _replies.Begin();
        if (_crossSlot is not null) { await _crossSlot.WaitForSettleAsync().ConfigureAwait(false); }
        if (_earlierCrossSlot is not null) { await _earlierCrossSlot.WaitForSettleAsync().ConfigureAwait(false); }
        for (int attempt = 0; _batch.Count > 0; attempt++)
        {
            // 1. Find the shard. A first answer counts even if the keyspace has changed: the commands may have run.
            ShardId shard = _firstShard;
            Keyspace? sharded = null;
            if (!HasFirstAnswer && !TryFindShard(out shard, out sharded, out string objection))
            {
                _replies.WriteErrors(objection, _batch.Count);
                return BatchResult.Answered;
            }

            // 2. Choose the route. Only a batch that one shard runs as a whole goes on to step 3 or 4.
            if (_batch.IsReaderScript && !HasFirstAnswer)
            {
                return new(await Drafts.RunReaderScriptAsync(shard).ConfigureAwait(false));
            }

            if (sharded is not null)
            {
                string? refusal = await session.Access.ObjectionToUserAsync(shard).ConfigureAwait(false);
                if (_batch.HasScripts || _batch.HasTransactions)
                {
                    refusal ??= await Router.CopySubscriptionsAsync(_batch.Commands).ConfigureAwait(false);
                }

                if (refusal is not null) { return new(_replies.RefuseUser(refusal)); }
                if (_batch.MustLoadScripts) { await _batch.LoadScriptsAsync().ConfigureAwait(false); }
                Keyspace current = _keyspace.Sharded!;
                Route route = Router.Choose(current, _batch.Commands, _batch.IsWriting, out KeyspaceGroup only);
                if (route != Route.OneShard && _batch.TryReturnBlockingPops()) { continue; }
                if (route == Route.InOrder) { return await InOrder.RunAsync(current).ConfigureAwait(false); }
                if (route != Route.OneShard) { return new(await DispatchAsync(route, current).ConfigureAwait(false)); }
                _batch.Commands.MayCrossSlots = _batch.HasScripts && CrossSlotRunner.Drafts(session);
                shard = Router.Address(_batch.Commands, only, first: shard);
            }

            if (_batch.IsPolling && NeedsPoolThread) { await default(PoolThread); }
            bool usesView = !_batch.IsWriting || (_batch.IsPolling && Views.FindsNothing(shard));
            if (usesView && _batch.TryReturnBlockingPops()) { continue; }
            RouteResult result = usesView ? RouteResult.NeedsView : RouteResult.NeedsLog;

            // 3. Read from a view. A GET ends here.
            while (result == RouteResult.NeedsView)
            {
                if (sharded is not null && _keyspace.IsRemote(shard))
                {
                    result = Views.Forward();
                    break;
                }

                ReadResult read = _firstRead ?? await Views.OpenAsync(shard).ConfigureAwait(false);
                (_firstRead, _replies.Times) = (null, read.Times);
                if (read.View is not { } view)
                {
                    result = Views.ForwardOrFail(shard, read.Outcome);
                    break;
                }

                if (Views.NeedsTurn) { await Views.TakeTurnAsync(view).ConfigureAwait(false); }
                if (NeedsPoolThread) { await default(PoolThread); }
                ViewReply seen = Views.Read(shard, view, read.Clock);
                if (seen.Stop == ViewStop.Damaged) { return new(_replies.Fail(RequestOutcome.NoShard, _batch.Count)); }
                if (sharded is not null
                    && !await _keyspace.Messages.TryCompleteReadAsync(shard, seen.UsedSlots).ConfigureAwait(false))
                {
                    return new(Views.Withdraw(seen));
                }

                if (seen.Stop == ViewStop.None) { return BatchResult.Answered; }
                result = await Views.ContinueAsync(seen).ConfigureAwait(false);
            }

            // 4. Propose to the log. A SET ends here.
            while (result == RouteResult.NeedsLog)
            {
                ProposeResult answer = _firstWrite ?? await Log.ProposeBatchAsync(shard).ConfigureAwait(false);
                _firstWrite = null;
                if (LogRoute.MayRetry(answer)) { answer = await Log.RetryAsync(shard, answer).ConfigureAwait(false); }
                _replies.Times = answer.Times;
                if (answer.Outcome != RequestOutcome.Done) { return new(_replies.LeaveOrFail(answer.Outcome)); }
                LogReply applied = Log.Take(answer.Reply.Span);
                if (applied.Stop == LogStop.None) { return BatchResult.Answered; }
                if (applied.Stop == LogStop.Declined) { return _batch.Decline(_batch.Count - applied.Count); }
                result = await Log.ContinueAsync(shard, applied).ConfigureAwait(false);
            }

            // 5. If the shard was split, route the remaining commands again.
            if (result != RouteResult.WrongShard) { return new(result == RouteResult.Answered); }
            if (await _keyspace.WaitForSplitAsync(sharded, attempt).ConfigureAwait(false)) { continue; }
            _replies.Refuse(CommandSlot.Elsewhere);
            return BatchResult.Answered;
        }

        return BatchResult.Answered; // The batch has returned all of its commands.
    }

    /// <summary>Sends a command of the door's own through the log, and drops its reply.</summary>
    /// <returns>The <see cref="BatchReplies.Refusal"/>, if the command was refused.</returns>
    public async ValueTask<string?> RunOwnAsync(Arguments words)
    {
        _batch.AddOwn(words);
        await RunAsync().ConfigureAwait(false);
        _batch.Commands.Clear();
        reply.Bytes.Clear();
        Log.EndLockWait();
        return _replies.Refusal;
    }

    /// <summary>Empties the batch.</summary>
    public void Forget()
    {
        ForgetStep();
        _batch.End();
    }

    /// <summary>Removes the commands, but keeps what all steps of a pipeline share.</summary>
    public void ForgetStep()
    {
        _batch.Clear(sharesBuffer: HasCrossedSlots); // A job across slots may outlive the batch.
        Log.Release();
    }

    // Begins an attempt. Of several shards, it finds the first.
    private bool TryFindShard(out ShardId shard, out Keyspace? sharded, out string objection)
    {
        sharded = null;
        if (!_keyspace.TryFind(out shard, out objection)) { return false; }
        sharded = _keyspace.Sharded;
        (_batch.Commands.TellsUser, _batch.Commands.LastSlot) = (false, null);
        return true;
    }

    // Returns false if the connection ends.
    private ValueTask<bool> DispatchAsync(Route route, Keyspace keyspace) => route switch
    {
        Route.CrossSlot => Drafts.RunAsync(),
        Route.AllShards => Drafts.RunInAllShardsAsync(keyspace),
        Route.Scatter => Scatter.RunAsync(keyspace, redirects: false),
        Route.Redirect => Scatter.RunAsync(keyspace, redirects: true),
        Route.EarlierCrossSlot => EarlierCrossSlot.RunAsync(_batch.Commands, watched: null),
        _ => throw new UnreachableException(),
    };

    private async ValueTask WaitForDraftAndWokenAsync()
    {
        await CrossSlot.WaitForSettleAsync().ConfigureAwait(false);
        await _keyspace.Blocked.SettleAsync().ConfigureAwait(false);
    }
}
