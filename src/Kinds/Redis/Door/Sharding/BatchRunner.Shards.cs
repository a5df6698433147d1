using System.Diagnostics;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

// The routes of a sharded keyspace. A method that runs commands returns false if their outcome is unknown.
internal sealed partial class BatchRunner
{
    private static readonly TimeSpan OverdrawnPause = TimeSpan.FromMilliseconds(100);

    private bool ScriptsMayCrossSlots => _hasScripts && CrossSlotRunner.Drafts(session);

    // RunAsync takes Route.OneShard itself, with the code that serves a keyspace without shards.
    private ValueTask<bool> DispatchAsync(Route route, Keyspace keyspace) => route switch
    {
        Route.CrossSlot => RunCrossSlotAsync(),
        Route.AllShards => RunInAllShardsAsync(keyspace),
        Route.InOrder => RunInOrderAsync(keyspace),
        Route.Scatter => ScatterAsync(keyspace, redirects: false),
        Route.Redirect => ScatterAsync(keyspace, redirects: true),
        Route.EarlierCrossSlot => EarlierCrossSlot.RunAsync(Batch, watched: null),
        _ => throw new UnreachableException(),
    };

    // Prepares a batch for the shard that runs all of it. Only the first shard knows the users.
    private ShardId Address(CommandBatch batch, in KeyspaceGroup to, ShardId first)
    {
        batch.TellsUser = to.Shard != first;
        batch.LastSlot = KeyRouting.LastSlotOf(_keyspace, to);
        return to.Shard;
    }

    // Answers a batch whose user the first shard has not confirmed.
    private bool RefuseUser(string error)
    {
        if (error == OutcomeErrors.NoShard) { return LeaveOrFail(RequestOutcome.NoShard); }
        RefuseAll(error, Batch.Count);
        return true;
    }

    // A cluster client's script or transaction counts the receivers of its messages in the shard of its keys.
    private async ValueTask<string?> CopyErrorAsync(CommandBatch batch) =>
        session.IsCluster && _keyspace.Subscriptions.LacksCopies && batch.First(batch.Count).Exists(MayCount)
        && !await _keyspace.Subscriptions.TryCopyAsync().ConfigureAwait(false)
            ? Explain(RequestOutcome.NoLeader)
            : null;

    private static bool MayCount(Arguments words) =>
        CommandTable.Resolve(words) is { } spec && (spec.Name == "publish" || ScriptRoutes.Concerns(spec));

    private async ValueTask LoadScriptsAsync()
    {
        if (_hasUnnotedScripts) { _keyspace.RecentScripts.Note(Batch); }
        (_callsUnloadedScript, _hasUnnotedScripts) = (false, false);
        foreach (Arguments words in Batch.First(Batch.Count))
        {
            await _keyspace.RecentScripts.LoadAsync(_keyspace, words, session.Access.Caller).ConfigureAwait(false);
        }
    }

    private async ValueTask<bool> RunCrossSlotAsync()
    {
        if (await RunFirstAcrossAsync(hasCrossed: false).ConfigureAwait(false) == 0) { return false; }
        ForgetUnreadScriptKeys();
        return true;
    }

    // Runs the first command or transaction as a draft. Returns the number of its commands; 0 for an unknown outcome.
    private async ValueTask<int> RunFirstAcrossAsync(bool hasCrossed)
    {
        (var words, int offset) = (new Arguments(), 0);
        Batch.Read(ref offset, words);
        if (!PipelinedTransaction.Begins(words))
        {
            if (hasCrossed) { _keyspace.Scripts.NoteCrossed(words); }
            return await CrossSlot.RunAsync(words, reply).ConfigureAwait(false) && !session.IsClosing ? 1 : 0;
        }

        var queued = new CommandBatch();
        for (Batch.Read(ref offset, words); !PipelinedTransaction.Ends(words); Batch.Read(ref offset, words))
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

    private async ValueTask<bool> RunInAllShardsAsync(Keyspace keyspace)
    {
        // A key that one shard has is a right answer to RANDOMKEY. Only the answer that none exists needs one moment.
        if (_specs[^1].Spread == SpreadForm.Any)
        {
            if (!await ScatterAsync(keyspace, redirects: false).ConfigureAwait(false)) { return false; }
            if (!ScatteredBatch.IsNull(_bytes.Written)) { return true; }
            _bytes.Clear();
        }

        CommitResult result = await CrossSlot.TryRunAsync(Batch.First(1), reply).ConfigureAwait(false);
        if (result.Status == TransactionStatus.Unknown) { return Fail(RequestOutcome.Unknown, replies: 0); }
        if (result.IsAtLimit && result.Status != TransactionStatus.NoSpace)
        {
            return await ScatterAsync(keyspace, redirects: false).ConfigureAwait(false);
        }

        if (result.Status != TransactionStatus.Done) { reply.Error(Refusal = result.Error); }
        return true;
    }

    private async ValueTask<bool> ScatterAsync(Keyspace keyspace, bool redirects)
    {
        bool lists = session.IsCluster && _specs.Exists(static spec => spec.HasAny(CommandTraits.ListsKeys));
        ClusterMap? map = lists ? await ClusterMap.ReadCurrentAsync(session).ConfigureAwait(false)
            : redirects ? await ClusterMap.ReadAsync(session).ConfigureAwait(false)
            : null;
        ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
        var scattered = new ScatteredBatch(keyspace, IsWriting, session.Protocol, seed)
        {
            User = session.Access.Caller,
            Map = redirects ? map : null,
            Listed = lists && map is not null ? map.ListedShards(keyspace) : keyspace.Groups,
            ObjectionToListing = lists && map is not null ? spec => map.ObjectionToListing(session, spec) : null,
            SendsSlots = KeyRouting.SendsSlots(_keyspace),
        };
        Batch.ForEach(scattered.Add);
        if (scattered.Denials.Count > 0) { _keyspace.Access.Log.Hold(session.UserName, scattered.Denials); }
        while (true)
        {
            if (!await RunPartsAsync(scattered).ConfigureAwait(false)) { return Fail(RequestOutcome.Unknown, 0); }
            if (scattered.TryAnswer(reply)) { break; }
            WriteReplies();
            await session.Output.FlushAsync().ConfigureAwait(false);
            if (scattered.IsPartlyApplied) { return Fail(RequestOutcome.Unknown, replies: 0); }
        }

        ForgetUnreadScriptKeys();
        return true;
    }

    private async ValueTask<bool> RunPartsAsync(ScatteredBatch scattered)
    {
        long? limit = IsWriting && _returnsData && _logRoom.NeedsLimit() ? session.Output.SmallBytes : null;
        foreach (ShardBatch part in scattered.Parts) { part.Batch.MaxReplyBytes = limit; }
        Task<bool>[] running = [.. scattered.Parts.Select(RunPartAsync)];
        bool isKnown = true;
        foreach (Task<bool> part in running) { isKnown &= await part.ConfigureAwait(false); }
        return isKnown;
    }

    // Runs one shard's part until it is done or has many replies to send.
    private async Task<bool> RunPartAsync(ShardBatch part)
    {
        if (_isPolling && part.IsWriting && FindsNothing(part)) { part.IsWriting = false; }
        ShardReplyRoom? room = null;
        while (part.Batch.Count > 0 && part.Unsent < _keyspace.Budgets.UnsentBytes)
        {
            part.ForgetSent();
            RequestOutcome outcome;
            if (part.WasSplit)
            {
                if (!await ScatterAgainAsync(part).ConfigureAwait(false)) { return false; }
                continue;
            }

            if (part.IsWriting)
            {
                outcome = await WriteAsync(part).ConfigureAwait(false);
            }
            else if (await OpenAsync(part).ConfigureAwait(false) is { } read)
            {
                if (room is not { NeedsTurn: true })
                {
                    room = new(_keyspace, session.Output.Client.Replies, part.Replies);
                }
                else if (read.View is not null) { await room.TakeTurnAsync().ConfigureAwait(false); }
                ulong slots = 0;
                outcome = read.View is { } view ? Read(part, room, view, read.Clock, ref slots) : read.Outcome;
                if (!await _keyspace.Messages.TryCompleteReadAsync(part.Shard, slots).ConfigureAwait(false))
                {
                    return false;
                }
            }
            else
            {
                part.IsWriting = true; // Reads reach a remote shard as a log command.
                continue;
            }

            if (outcome == RequestOutcome.Done) { continue; }
            if (Explain(outcome) is not { } error) { return false; }
            Refusal = error;
            part.Refuse(error);
        }

        return true;
    }

    // Returns null if the shard is on other members.
    private async ValueTask<ReadResult?> OpenAsync(ShardBatch part)
    {
        if (!part.Specs.Exists(SettledViews.AreNeededBy) || _keyspace.IsRemote(part.Shard))
        {
            return await _keyspace.ShardClient.OpenUnlessAwayAsync(part.Shard).ConfigureAwait(false);
        }

        ReadResult read = await SettledViews.OpenAsync(_keyspace, part.Shard).ConfigureAwait(false);
        return read.Outcome == RequestOutcome.NoShard && _keyspace.IsRemote(part.Shard) ? null : read;
    }

    private bool FindsNothing(ShardBatch part) => _keyspace.PollProbe.FindsNothing(
        part.Shard, part.Batch, CollectionsMarshal.AsSpan(part.Specs)[^part.Batch.Count..], session.Database);

    // Proposes a part's commands until at least one of them has run, or has waited in vain for a lock.
    private async ValueTask<RequestOutcome> WriteAsync(ShardBatch part)
    {
        // The parts wait in parallel, so each has its own share, and only until its reply has arrived.
        using MemoryShare? room = part.Batch.MaxReplyBytes > session.Output.SmallBytes
            ? new(_keyspace.Memory.Replies, session.Output.Client)
            : null;
        if (room is not null)
        {
            // The replies of parts overdraw, and those with jobs do so without a limit.
            while (session.Output.Client is { TakesJobs: true, Replies.Bytes: 0 }
                && _keyspace.Memory.Replies.IsExhaustedBy(_keyspace.Name))
            {
                _keyspace.Memory.Replies.NoteWaiting(session.Output.Client.Scheduler);
                await _keyspace.Scheduler.DelayAsync(OverdrawnPause, session.Stops).ConfigureAwait(false);
            }

            await room.GrowAsync(part.Batch.MaxReplyBytes!.Value, session.Stops).ConfigureAwait(false);
        }

        var command = new ByteWriter();
        part.Batch.Origin = session.Tracking.Origin;
        part.Batch.Write(command, session.Database, session.Protocol, isTransaction: false, session.Access.Caller);
        int count = part.Batch.Count;
        using LockWait wait = _keyspace.NewLockWait();
        do
        {
            MarkIfClientLeft(command);
            ProposeResult result = await _keyspace.ShardClient
                .ProposeOrWaitAsync(part.Shard, command.WrittenMemory).ConfigureAwait(false);
            if (TryForbidGrowth(result.Outcome, command))
            {
                result = await _keyspace.ShardClient
                    .ProposeOrWaitAsync(part.Shard, command.WrittenMemory).ConfigureAwait(false);
            }

            if (result.Outcome != RequestOutcome.Done) { return result.Outcome; }
            if (!part.Take(result.Reply.Span, out bool hasRead)) { return RequestOutcome.Unknown; }
            if (hasRead) { session.Tracking.NoteScriptRead(); }
            if (ReplyLimit.NeededIn(result.Reply.Span) is > 0 and var needed)
            {
                part.Batch.MaxReplyBytes = needed;
                return RequestOutcome.Done;
            }

            if (!part.IsLocked || part.Batch.Count < count) { return RequestOutcome.Done; }
        }
        while (await wait.PauseAsync(part.Shard, session.Stops).ConfigureAwait(false));

        part.Refuse(Refusal = Locked);
        return RequestOutcome.Done;
    }

    // The part's shard was split. The shards that have its slots now run the remaining commands.
    private async Task<bool> ScatterAgainAsync(ShardBatch part)
    {
        Keyspace? now;
        for (int attempt = 0; (now = KeyRouting.PartOf(_keyspace, part.Slots)) is null; attempt++)
        {
            if (_keyspace.Sharded is { } believed &&
                await _keyspace.WaitForSplitAsync(believed, attempt).ConfigureAwait(false)) { continue; }
            part.Refuse(Refusal = CommandSlot.Elsewhere);
            return true;
        }

        ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
        var scattered = new ScatteredBatch(now, part.IsWriting, session.Protocol, seed)
        {
            User = session.Access.Caller,
            SendsSlots = KeyRouting.SendsSlots(_keyspace),
        };
        part.Batch.ForEach(scattered.Add);
        part.Batch.Clear();
        var replies = new ReplyWriter(part.Replies) { Protocol = session.Protocol };
        while (true)
        {
            if (!await RunPartsAsync(scattered).ConfigureAwait(false)) { return false; }
            if (scattered.TryAnswer(replies)) { return true; }
            if (scattered.IsPartlyApplied) { return false; }
        }
    }

    private RequestOutcome Read(ShardBatch part, ShardReplyRoom room, IReadView view, long clock, ref ulong usedSlots)
    {
        using (view)
        {
            int begin = part.Replies.Length;
            try
            {
                CommandBatch batch = part.Batch;
                long now = _keyspace.UnixMilliseconds;
                ulong seed = (ulong)_keyspace.Scheduler.GetTimestamp();
                var reader = new StructureReader(
                    view, clock, now, seed, session.Access.Caller, isNew: false, KindOf(batch), batch.LastSlot);
                var replies = new ReplyWriter(part.Replies) { Protocol = session.Protocol };
                reader.Room = room;
                (reader.IsLinearizable, reader.ConsumerPolls) = (true, _keyspace.ConsumerPolls);
                reader.Budgets = _keyspace.Budgets;
                reader.Run(
                    batch, CollectionsMarshal.AsSpan(part.Specs)[^batch.Count..], session.Database, replies,
                    part.Sent + _keyspace.Budgets.UnsentBytes, out bool isDone);
                if (isDone) { batch.Clear(); }
                if (reader.LacksRoom && !room.NeedsTurn) { part.Refuse(Refusal = ShardReplyRoom.Refusal); }
                part.IsWriting = reader.NeedsLog;
                part.WasSplit = reader.IsElsewhere;
                usedSlots = reader.UsedSlots;
                Report(reader);
                return RequestOutcome.Done;
            }
            catch (CorruptFileException damage)
            {
                part.Replies.Truncate(begin);
                _keyspace.Node.Damaged(part.Shard, damage);
                return RequestOutcome.NoShard;
            }
            finally
            {
                room.ReturnScratch();
            }
        }
    }
}
