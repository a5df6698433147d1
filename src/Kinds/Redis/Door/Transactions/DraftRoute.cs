using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>Runs the first command or transaction of a batch as a draft, with <see cref="CrossSlotRunner"/>.</summary>
/// <remarks>A public method that returns a Boolean returns false if the connection ends.</remarks>
/// <param name="session">The session.</param>
/// <param name="reply">Gets the replies.</param>
internal sealed class DraftRoute(RedisSession session, ReplyWriter reply)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly PendingBatch _batch = session.Batch;
    private readonly BatchReplies _replies = session.Replies;

    private CrossSlotRunner CrossSlot => session.Runner.CrossSlot;

    private ScatterRoute Scatter => session.Runner.Scatter;

    /// <summary><see cref="Route.CrossSlot"/>: runs a batch that has one command or one transaction.</summary>
    public async ValueTask<bool> RunAsync()
    {
        if (await RunFirstAsync(hasCrossed: false).ConfigureAwait(false) == 0) { return false; }
        _batch.ForgetUnreadScriptKeys();
        return true;
    }

    /// <summary><see cref="Route.AllShards"/>: runs a command about every shard, or scatters it at a limit.</summary>
    public async ValueTask<bool> RunInAllShardsAsync(Keyspace keyspace)
    {
        // A key that one shard has is a right answer to RANDOMKEY. Only the answer that none exists needs one moment.
        if (_batch.Specs[^1].Spread == SpreadForm.Any)
        {
            if (!await Scatter.RunAsync(keyspace, redirects: false).ConfigureAwait(false)) { return false; }
            if (!ScatteredBatch.IsNull(reply.Bytes.Written)) { return true; }
            reply.Bytes.Clear();
        }

        CommitResult result = await CrossSlot.TryRunAsync(_batch.Commands.First(1), reply).ConfigureAwait(false);
        if (result.Status == TransactionStatus.Unknown) { return _replies.Fail(RequestOutcome.Unknown, replies: 0); }
        if (result.IsAtLimit && result.Status != TransactionStatus.NoSpace)
        {
            return await Scatter.RunAsync(keyspace, redirects: false).ConfigureAwait(false);
        }

        if (result.Status != TransactionStatus.Done) { reply.Error(_replies.Refusal = result.Error); }
        return true;
    }

    /// <summary>Runs the next command or transaction after <see cref="LogStop.CrossesSlots"/>.</summary>
    public async ValueTask<RouteResult> RunCrossedAsync()
    {
        int count = await RunFirstAsync(hasCrossed: true).ConfigureAwait(false);
        if (count == 0) { return RouteResult.Closed; }
        if (count == _batch.Count) { return RouteResult.Answered; }
        _batch.Commands.Skip(count);
        _replies.PassOn();
        await CrossSlot.WaitForSettleAsync().ConfigureAwait(false);
        return RouteResult.NeedsLog;
    }

    /// <summary>Runs the script of a user who only reads. No log waits for a draft, so it delays no write.</summary>
    /// <param name="first">The first shard, or the only one.</param>
    public async ValueTask<bool> RunReaderScriptAsync(ShardId first)
    {
        (CommandSpec spec, Arguments words) = (_batch.Specs[^1], _batch.Commands.First(1)[0]);
        string? refusal = _batch.IsScattered && CommandSlot.Of(spec, words) == CommandSlot.Several
            ? CommandSlot.Crossed
            : await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false);
        if (refusal is not null) { return _replies.RefuseUser(refusal); }
        session.NeedsLinearizableRead = true;

        // A draft stores no script, but EVALSHA must find it on every member.
        if (spec.Name is "eval" or "eval_ro" && session.Access.Caller.Judge(spec, words) is null
            && LacksScript(first, words[1]))
        {
            await _keyspace.ShardClient.ProposeOrWaitAsync(first, RecentScripts.LoadCommand(words[1]))
                .ConfigureAwait(false);
        }

        return await RunAsync().ConfigureAwait(false);
    }

    // Runs the first command or transaction as a draft. Returns the number of its commands; 0 for an unknown outcome.
    private async ValueTask<int> RunFirstAsync(bool hasCrossed)
    {
        (CommandBatch batch, var words, int offset) = (_batch.Commands, new Arguments(), 0);
        batch.Read(ref offset, words);
        if (!PipelinedTransaction.Begins(words))
        {
            if (hasCrossed) { _keyspace.Scripts.NoteCrossed(words); }
            return await CrossSlot.RunAsync(words, reply).ConfigureAwait(false) && !session.IsClosing ? 1 : 0;
        }

        var queued = new CommandBatch();
        for (batch.Read(ref offset, words); !PipelinedTransaction.Ends(words); batch.Read(ref offset, words))
        {
            if (hasCrossed && ScriptRoutes.Concerns(CommandTable.Resolve(words)!))
            {
                _keyspace.Scripts.NoteCrossed(words);
            }

            queued.Add(words);
        }

        PipelinedTransaction.WriteQueued(reply, queued.Count);
        await CrossSlot.RunTransactionAsync(queued, watched: [], reply).ConfigureAwait(false);
        return session.IsClosing ? 0 : queued.Count + 2;
    }

    private bool LacksScript(ShardId first, ReadOnlySpan<byte> script)
    {
        using IReadView? view = _keyspace.ShardClient.OpenNow(first);
        try
        {
            return view is null || !new StructureReader(view, clock: 0, unixTime: 0, seed: 0).HasScript(script);
        }
        catch (CorruptFileException damage)
        {
            _keyspace.ReportDamage(damage, first);
            return true;
        }
    }
}
